// Pages of both kinds edit one room in real time, while each node of a cluster is restarted in turn. The waits are only reported.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { CanvasStore } from '@woven-ecs/canvas-store'
import WebSocket from 'ws'
import { connect } from '../../../npm/src/browser'
import { Board, Cursor, components } from './app'
import { Canvas } from './browser/canvas'
import type { Ids } from './browser/canvas'
import { modeNamed } from './modes'
import { ProcessSite } from './site/processes'
import { token } from './site/site'
import type { Frame } from './site/site'
import { until } from './site/wait'
import type { Patch } from './view'

const site = new ProcessSite(modeNamed('cluster'), process.env.WEFT_BIN!)
const pages = new Map<string, Awaited<ReturnType<typeof openPage>>>()
/** The node to which the load balancer sends new sockets. */
let target = 0

/** Tells its page how many edits the room has answered. The published client sends offline edits with its reconnect. */
class BalancedSocket extends WebSocket {
  readonly #editsIn = new Map<string, number>()
  readonly #name: string

  constructor(url: string, protocols?: string[]) {
    super(new URL(new URL(url).search, site.socketURL(target)), protocols)
    this.#name = new URL(url).searchParams.get('clientId')!
    this.on('message', (text: Buffer) => {
      const { type, messageId = type } = JSON.parse(text.toString()) as Frame
      pages.get(this.#name)?.answered(this.#editsIn.get(messageId) ?? 0)
    })
  }

  override send(text: string) {
    const { messageId = 'synced', documentPatches } = JSON.parse(text) as Frame
    this.#editsIn.set(messageId, Number(documentPatches?.at(-1)?.[`${this.#name}/Note`]?.x ?? 0))
    super.send(text)
  }
}
Object.assign(globalThis, { WebSocket: BalancedSocket })

/** Each frame of a page sets the x of the page's note to the number of its edits. */
async function openPage(clientId: string) {
  const [url, key, isModule] = ['ws://127.0.0.1/', `${clientId}/Note`, clientId.startsWith('module')]
  const store = new CanvasStore(isModule ? {} : { websocket: { url, documentId: 'board', clientId, token: token('board', true) } })
  await store.initialize({ components: [...Object.values(components), Cursor], singletons: [Board] })
  const canvas = new Canvas(components, (store as unknown as { ecsAdapter: Ids }).ecsAdapter)
  const [statuses, madeAt, waits] = [new Set<string>(), [] as number[], [] as number[]]
  if (isModule) connect(store, { url, room: 'board', clientId, getToken: () => token('board', true) }).subscribe(({ status }) => statuses.add(status))
  canvas.add({ [key]: {} })
  store.sync(canvas.ctx)
  return {
    key, isModule, store, statuses, madeAt, waits,
    frame(edits: boolean) {
      if (edits) canvas.set(key, { x: madeAt.push(performance.now()) })
      store.sync(canvas.ctx)
    },
    answered: (edits: number) => waits.push(...madeAt.slice(waits.length, edits).map((at) => performance.now() - at)),
  }
}

async function allAnswered(more: number) {
  const due = [...pages.values()].map(({ waits, madeAt }) => ({ waits, edits: madeAt.length + more }))
  await until('the room has answered the edits', () => due.every(({ waits, edits }) => waits.length >= edits))
}

await test('in a rolling restart, the module loses nothing and never says offline', async (t) => {
  let editing = true
  const frames = setInterval(() => pages.forEach((page) => page.frame(editing)), 16)
  t.after(() => {
    clearInterval(frames)
    pages.forEach(({ store }) => store.close())
    site.close()
  })
  await site.start()
  for (const name of ['module-1', 'published-1', 'module-2', 'published-2']) pages.set(name, await openPage(name))
  await allAnswered(30)
  pages.forEach(({ waits }) => waits.fill(0)) // the first join is no part of the restart

  for (const [i, node] of site.nodes.entries()) {
    target = i + 1
    await site.stop('SIGTERM', [node])
    await site.start()
    await allAnswered(60)
  }
  editing = false
  await allAnswered(0)

  const { state } = JSON.parse((await site.call(0, 'GET', '/v1/rooms/board/document')).text) as { state: Patch }
  const [modules, published] = [true, false].map((wanted) => [...pages.values()].filter(({ isModule }) => isModule === wanted))
  for (const { key, madeAt, statuses } of modules) assert.deepEqual([state[key].x, [...statuses].sort()], [madeAt.length, ['connecting', 'saved', 'saving']])
  const [ours, theirs] = [modules, published].map((group) => Math.max(...group.flatMap(({ waits }) => waits)))
  t.diagnostic(`longest wait from an edit to its ack: module ${ours.toFixed()} ms, published client ${theirs.toFixed()} ms, ratio ${(ours / theirs).toFixed(2)}`)
})
