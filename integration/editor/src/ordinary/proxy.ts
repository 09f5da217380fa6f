import { once } from 'node:events'
import { createServer, request } from 'node:http'
import { type AddressInfo, connect } from 'node:net'
import { pipeline } from 'node:stream'
import type { TestContext } from 'node:test'
import type { User } from './user'

const filesOff = { 'Weft-Reason': 'files_off', 'Access-Control-Allow-Origin': '*', 'Access-Control-Expose-Headers': 'Weft-Reason' }

/** A reverse proxy at the end of a user's line, which sees the requests for files. */
export class Proxy {
  /** The ids of the files that were asked for, in order. */
  readonly downloads: string[] = []
  /** A longer body gets the proxy's own 413, without CORS headers. */
  maxBytes = Infinity
  /** Whether it answers for files as a Weft does that has them off. */
  hasFilesOff = false
  private gate = Promise.resolve()

  /** Takes the user's new connections until the test ends. */
  static async before(t: TestContext, { line }: User): Promise<Proxy> {
    const proxy = new Proxy()
    const { nextPort } = line
    const server = createServer((incoming, outgoing) => {
      const { method, url: path, headers } = incoming
      if (Number(headers['content-length']) > proxy.maxBytes) return void incoming.resume().on('end', () => outgoing.writeHead(413).end())
      if (proxy.hasFilesOff && method !== 'OPTIONS') return void incoming.resume().on('end', () => outgoing.writeHead(404, filesOff).end('files are off'))
      if (method === 'GET') proxy.downloads.push(new URL(path!, 'http://127.0.0.1').searchParams.get('file')!)
      void Promise.resolve(method === 'OPTIONS' || proxy.gate).then(() => {
        const forwarded = request({ host: '127.0.0.1', port: nextPort(), method, path, headers }, (answer) => answer.pipe(outgoing.writeHead(answer.statusCode!, answer.headers)))
        pipeline(incoming, forwarded, () => {})
      })
    })
    server.on('upgrade', ({ url, headers }, page) => {
      const node = connect({ host: '127.0.0.1', port: nextPort() })
      node.write([`GET ${url} HTTP/1.1`, ...Object.entries(headers).map(([name, value]) => `${name}: ${String(value)}`), '', ''].join('\r\n'))
      pipeline(page, node, page, () => {})
    })
    await once(server.listen(0, '127.0.0.1'), 'listening')
    function switchTo(port: () => number) {
      line.nextPort = port
      line.cut()
      line.isCut = false
    }
    switchTo(() => (server.address() as AddressInfo).port)
    t.after(() => {
      switchTo(nextPort)
      server.close()
    })
    return proxy
  }

  /** Holds the requests for files back, until the result is called. */
  hold(): () => void {
    let release!: () => void
    this.gate = new Promise((resolve) => (release = resolve))
    return release
  }
}
