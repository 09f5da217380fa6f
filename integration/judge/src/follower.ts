// A program that keeps a copy of a room from its change stream, as docs/api.md describes.
import { once } from 'node:events'
import http from 'node:http'
import readline from 'node:readline'
import { materializeFields } from '@woven-ecs/canvas-store'
import type { Patch } from './app'

export class Follower {
  state: Patch = {}
  #lastId = ''
  #stream?: http.IncomingMessage

  constructor(readonly trace: (line: string) => void) {}

  get following(): boolean {
    return this.#stream?.closed === false
  }

  /** Opens the stream, after the last event that it got. */
  async follow(url: string) {
    const headers = { accept: 'text/event-stream', ...(this.#lastId && { 'last-event-id': this.#lastId }) }
    const [stream] = (await once(http.get(url, { agent: false, headers }), 'response')) as [http.IncomingMessage]
    if (stream.statusCode !== 200) {
      stream.destroy()
      throw new Error(`GET ${url}: ${stream.statusCode}`)
    }
    this.#stream = stream
    let event: Record<string, string> = {}
    const lines = readline.createInterface(stream).on('error', () => {}) // a killed node cuts the stream
    lines.on('line', (line) => {
      const [, name, value] = /^(\w+): ?(.*)/.exec(line) ?? []
      if (name) event[name] = value
      if (line !== '') return
      if (event.event) this.#handle(event)
      event = {}
    })
  }

  #handle({ event, id, data }: Record<string, string>) {
    this.trace(`the follower gets ${event} ${id} ${data}`)
    this.#lastId = id ?? this.#lastId
    if (event === 'reset') this.state = {}
    if (event !== 'patch') return
    for (const [key, fields] of (JSON.parse(data) as { documentPatches: Patch[] }).documentPatches.flatMap((patch) => Object.entries(patch))) {
      if (fields._exists === false) delete this.state[key]
      else if (fields._exists || this.state[key]) this.state[key] = materializeFields(this.state[key], fields)
    }
  }

  stop() {
    this.#stream?.destroy()
    this.#stream = undefined
  }
}
