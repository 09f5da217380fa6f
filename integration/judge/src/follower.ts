// A program that keeps a copy of a room from its change stream, as docs/api.md describes.
import { materializeFields } from '@woven-ecs/canvas-store'
import type { Backend } from './backend'
import type { Patch } from './view'

export class Follower {
  state: Patch = {}
  /** Whether it is meant to follow. If the stream ends meanwhile, it must be opened again. */
  following = false
  /** The HTTP status of the stream, once the stream has ended. */
  ended?: number
  #lastId = ''
  #close?: () => void

  /** Opens the stream, after the last event that it got. */
  async follow({ site, node, room }: Backend): Promise<void> {
    let event: Record<string, string> = {}
    this.following = true
    this.ended = undefined
    this.#close = await site.follow(node, `/v1/rooms/${room}/changes`, this.#lastId, {
      text: (line) => {
        const [, name, value] = /^(\w+): ?(.*)/.exec(line) ?? []
        if (name) event[name] = value
        if (line !== '') return
        if (event.event) this.#handle(event)
        event = {}
      },
      end: (status) => (this.ended = status),
    })
  }

  #handle({ event, id, data }: Record<string, string>) {
    this.#lastId = id ?? this.#lastId
    if (event === 'reset') this.state = {}
    if (event !== 'patch') return
    for (const [key, fields] of (JSON.parse(data) as { documentPatches: Patch[] }).documentPatches.flatMap((patch) => Object.entries(patch))) {
      if (fields._exists === false) delete this.state[key]
      else if (fields._exists || this.state[key] || key.startsWith('SINGLETON/')) this.state[key] = materializeFields(fields._exists ? {} : this.state[key], fields)
    }
  }

  stop() {
    if (this.following && !this.ended) this.#close?.()
    this.following = false
  }
}
