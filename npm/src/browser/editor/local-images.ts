// The editor's local provider, which keeps images in one browser. It has those of builds that had no other provider.
import { withoutLocation } from '../files/location.js'
import { resultWithin } from '../timers.js'
import type { Provider } from './manager.js'

/** In milliseconds. A storage that hangs delays a download by at most this long. */
const readTimeout = 3000

/** Neither method rejects. */
export class LocalImages {
  constructor(readonly provider: Provider) {}

  /** The image has no location, since a paste uploads it. */
  async get(id: string): Promise<Blob | undefined> {
    const read = async () => (await this.provider.getStore?.())?.get(id)
    const stored = await resultWithin(
      readTimeout,
      read().catch(() => undefined),
    )
    return stored && withoutLocation(stored.blob)
  }

  async put(id: string, blob: Blob): Promise<void> {
    await this.provider.upload(blob, id).catch(() => {})
  }
}
