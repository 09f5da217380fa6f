import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { pipeline, Transform } from 'node:stream'

/** One user's network, which ends in a load balancer. */
export class Line {
  /** In each direction. */
  bytesPerSecond = Infinity
  isCut = false
  /** Until the line is cut, it loses all that is sent, and closes nothing. */
  isSilent = false
  /** The bytes that it has lost so. */
  swallowed = 0
  connections = 0
  /** What has passed, in both directions. */
  bytes = 0
  /** The line is slow once so many bytes have passed. */
  crawlsFrom = Infinity
  private readonly sockets = new Set<Socket>()
  private readonly server = createServer({ noDelay: true }, (page) => this.forward(page))

  private constructor(public nextPort: () => number) {}

  static async to(nextPort: () => number): Promise<Line> {
    const line = new Line(nextPort)
    await once(line.server.listen(0, '127.0.0.1'), 'listening')
    return line
  }

  get port(): number {
    return (this.server.address() as AddressInfo).port
  }

  cut() {
    this.isCut = true
    this.isSilent = false
    for (const socket of this.sockets) socket.destroy()
  }

  close() {
    this.cut()
    this.server.close()
  }

  private forward(page: Socket) {
    if (this.isCut) return void page.destroy()
    this.connections++
    this.sockets.add(page.on('close', () => this.sockets.delete(page)))
    const node = connect({ host: '127.0.0.1', port: this.nextPort(), noDelay: true })
    pipeline(page, this.throttle(), node, this.throttle(), page, () => {})
  }

  private throttle(): Transform {
    const stream = new Transform({ transform: (data: Buffer, _, done) => pass(data, done) })
    const pass = (data: Buffer, done: () => void) => {
      if (this.isSilent) this.swallowed += data.length
      if (this.isSilent || data.length === 0 || stream.destroyed) return done()
      const speed = this.bytes < this.crawlsFrom ? this.bytesPerSecond : 10_000
      const packet = data.subarray(0, speed / 20)
      this.bytes += packet.length
      function arrive() {
        stream.push(packet)
        pass(data.subarray(packet.length), done)
      }
      if (speed === Infinity) arrive()
      else setTimeout(arrive, (1000 * packet.length) / speed)
    }
    return stream
  }
}
