// The app's backend and a browser, beside the cluster that TestOrdinaryUse has started.

import assert from 'node:assert/strict'
import { hash } from 'node:crypto'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import type { TestContext } from 'node:test'
import { type Browser, type BrowserContext, launch } from 'puppeteer-core'
import { createClient, mintToken } from '../../../../npm/dist'
import { Board, type NewShape } from '../../../../npm/dist/editor'
import { type Components, installPassiveProbe, installProbe } from '../probe'
import { startDisplay } from './display'
import { Line } from './line'
import { User } from './user'

const setup = JSON.parse(process.env.WEFT_SETUP!) as { ports: number[]; api: string; secret: string; control: string }
const pageWith = (probe: () => void) => `<!doctype html><meta charset=utf-8><link rel=stylesheet href=/page.css><div id=editor style="position:fixed;inset:0"></div>
<output style="position:fixed"></output><script>(${String(probe)})()</script><script type=module src=/page.js></script>`

const pages: Record<string, string> = { '/': pageWith(installProbe), '/own-frames': pageWith(installPassiveProbe), '/blank': '<!doctype html>' }

/** The policy of the manual, for a Weft on loopback and with the page's inline script. */
function manualPolicy(): string {
  const manual = readFileSync(new URL('../../../../docs/woven-canvas.md', import.meta.url), 'utf8')
  const policy = /default-src[^`]+/.exec(manual)![0].replaceAll('\n', ' ').replaceAll('s://weft.example.com', '://127.0.0.1:*')
  return `${policy}; script-src 'self' 'sha256-${hash('sha256', `(${String(installProbe)})()`, 'base64')}'`
}

const defaultViewport = { width: 1000, height: 700 }

export const api = createClient({ url: setup.api })

/** Chromium takes this name for loopback, but a page from it is no secure context. */
export const plainHost = 'lan.test'

/** These keep Chromium off the network and let it run in a container. None changes how it treats tabs. */
const chromiumArgs = [
  ...['--disable-gpu', '--disable-component-update', '--disable-background-networking', '--no-proxy-server'],
  `--host-resolver-rules=MAP ${plainHost} 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1`,
  ...(process.getuid?.() === 0 ? ['--no-sandbox'] : []),
]

function launchChromium() {
  return launch({ executablePath: process.env.CHROMIUM, pipe: true, args: chromiumArgs, defaultViewport })
}

/** It has a window, and none of the driver's flags, which stop the throttling of hidden tabs. */
async function launchPlainChromium(t: TestContext) {
  const args = [...chromiumArgs, '--no-first-run', '--password-store=basic', '--disable-popup-blocking', '--ozone-platform=x11', 'about:blank']
  const env = { ...process.env, DISPLAY: await startDisplay(t) }
  return launch({ executablePath: process.env.CHROMIUM, pipe: true, headless: false, ignoreDefaultArgs: true, args, env, defaultViewport })
}

/** Whatever is not for loopback goes to a proxy that hangs up. */
async function launchFirefox(t: TestContext) {
  const deadEnd = await Line.to(() => 0)
  deadEnd.cut()
  t.after(() => deadEnd.close())
  const proxy = { type: 1, http: '127.0.0.1', http_port: deadEnd.port, ssl: '127.0.0.1', ssl_port: deadEnd.port, failover_direct: false, allow_bypass: false }
  const extraPrefsFirefox = { 'network.dns.disabled': true, ...Object.fromEntries(Object.entries(proxy).map(([name, value]) => [`network.proxy.${name}`, value])) }
  return launch({ browser: 'firefox', executablePath: process.env.FIREFOX, extraPrefsFirefox, defaultViewport, timeout: 120_000 })
}

const launchers: Record<string, (t: TestContext) => Promise<Browser>> = { chromium: launchChromium, 'plain chromium': launchPlainChromium, firefox: launchFirefox }

let turn = 0

/** Returns the nodes' ports in turn, as a load balancer would. */
export const nextNode = () => setup.ports[turn++ % setup.ports.length]

const patch = (room: string, components: Components) => api.patchDocument({ room, body: { documentPatches: [components] } })

export async function createBoard(room: string, shapes: NewShape[] = []) {
  const board = new Board()
  for (const shape of shapes) board.add(shape)
  await api.createRoom({ room })
  if (shapes.length > 0) await patch(room, board.takePatch())
}

/** Serves the page and its tokens until a test ends, and returns the port. */
export async function startBackend(t: TestContext): Promise<number> {
  const backend = createServer((request, response) => {
    const { pathname, searchParams } = new URL(request.url!, 'http://127.0.0.1')
    const { room, user } = Object.fromEntries(searchParams)
    if (pathname === '/token') return response.end(mintToken({ secret: setup.secret, room, subject: user, role: user === 'student' ? user : undefined, canWrite: !user.startsWith('viewer'), ttlSeconds: 3600 }).token)
    const type = { '/page.js': 'javascript', '/page.css': 'css' }[pathname]
    const noWebFonts = "default-src 'self' 'unsafe-inline' 'unsafe-eval' data: blob: ws://127.0.0.1:* http://127.0.0.1:*"
    response.writeHead(200, { 'Content-Type': `text/${type ?? 'html'}`, 'Content-Security-Policy': pathname === '/strict' ? manualPolicy() : noWebFonts, 'Cache-Control': 'max-age=3600' })
    response.end(type ? readFileSync(new URL(`.${pathname}`, import.meta.url)) : (pages[pathname] ?? pages['/']))
  })
  await once(backend.listen(0, '127.0.0.1'), 'listening')
  t.after(() => backend.close())
  return (backend.address() as AddressInfo).port
}

export type Site = Awaited<ReturnType<typeof startSite>>

export async function startSite(t: TestContext, browserName = 'chromium') {
  const backendPort = await startBackend(t)
  const browser = await launchers[browserName](t)
  t.after(() => browser.close())

  return {
    api,
    apiUrl: setup.api,
    ports: setup.ports,
    patch,
    createBoard,

    /** The browser's profile on the disk. The others are like private windows. */
    diskProfile: browser.defaultBrowserContext(),

    /** Opens a tab until a test ends, by default in a browser profile of its own. A line has its own address, so tabs share a board's storage only on one line. */
    async open(t: TestContext, name: string, { profile, host = '127.0.0.1', line: shared }: { profile?: BrowserContext; host?: string; line?: Line } = {}): Promise<User> {
      const line = shared ?? (await Line.to(nextNode))
      const context = profile ?? (await browser.createBrowserContext())
      // A tab in the background is not painted.
      const user = new User(name, await context.newPage({ type: 'window' }), line)
      if (!shared) t.after(() => line.close())
      if (!profile) t.after(() => browser.connected && context.close())
      await user.page.goto(`http://${host}:${backendPort}/${browserName === 'plain chromium' ? 'own-frames' : ''}`)
      return user
    },

    async restartNode(node: number, how: 'kill' | 'stop') {
      for (const step of [how, 'restart']) {
        const response = await fetch(`${setup.control}/${node}/${step}`, { method: 'POST' })
        assert.ok(response.ok, await response.text())
      }
    },
  }
}
