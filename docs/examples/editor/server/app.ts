// The backend's routes. Everything but the webhook and the page's files passes authorize() first.

import { randomBytes } from 'node:crypto'
import { serveStatic } from '@hono/node-server/serve-static'
import { createClient, type Credentials, mintToken, verifyWebhook, WebhookError, WeftError } from '@weftsync/weft'
import { type Context, Hono } from 'hono'
import { bodyLimit } from 'hono/body-limit'
import { csrf } from 'hono/csrf'
import { HTTPException } from 'hono/http-exception'
import { secureHeaders } from 'hono/secure-headers'
import { authorize, maySee } from './access'
import { type Board, Boards } from './boards'
import { asUser, history } from './history'
import { identify, login, type User } from './login'
import { Names } from './names'
import { findBoard, isErased, rooms, titleIn } from './rooms'

export interface Config {
  /** Where browsers reach Weft. */
  socketUrl: string
  /** Where this backend reaches Weft's HTTP API. */
  apiUrl: string
  apiKey: string
  jwtSecret: string
  webhookSecret: string
  tokenSeconds: number
  boardsFile: string
}

/** What the routes below /api/rooms/:room can rely on. */
export interface InRoom {
  Variables: { room: string; user: User; board: Board }
}

/** The answer to a request for a token. A deleted board has none. */
export interface TokenResponse {
  url: string
  credentials?: Credentials
  seconds: number
  user: User
  board: Board
}

export interface BoardList {
  url: string
  user: User
  boards: Board[]
}

/** Which of the boards that a browser has asked about are erased. */
export interface Erasures {
  user: User
  erased: string[]
}

const roomName = /^[a-z0-9_-]{1,64}$/

const noSuchBoard = () => new HTTPException(404, { message: 'This board does not exist, or has been deleted.' })

/** Passes on what Weft says about a request. A problem with the key or with Weft is not the user's fault. */
function errorResponse(error: Error, c: Context) {
  if (error instanceof HTTPException) return error.getResponse()
  if (error instanceof WebhookError) return c.text(error.message, 401)
  if (error instanceof SyntaxError) return c.text('The request is not JSON.', 400)
  if (error instanceof WeftError && [400, 404, 409, 410, 422].includes(error.status)) return c.text(error.message, error.status as 400)
  console.error(error)
  return c.text('That does not work just now. Try again later.', error instanceof WeftError ? 502 : 500)
}

export function createApp(config: Config) {
  const weft = createClient({ url: config.apiUrl, key: config.apiKey, retries: 2 })
  const boards = new Boards(config.boardsFile)
  const names = new Names(`${config.boardsFile}.names`)

  const app = new Hono<InRoom>().onError(errorResponse)
  app.use(secureHeaders({ referrerPolicy: 'same-origin' }))
  app.use(bodyLimit({ maxSize: 1 << 20, onError: (c) => c.text('The limit is 1 MiB.', 413) }))
  app.post('/webhook', async (c) => {
    const event = verifyWebhook({ secret: config.webhookSecret, headers: c.req.raw.headers, body: await c.req.text() })
    console.log(`Webhook: ${event.type} in room ${event.data.room}`)
    if (roomName.test(event.data.room)) boards.apply(event)
    return c.body(null, 204)
  })
  app.use(csrf())
  app.route('/', login)
  app.use('/api/*', async (c, next) => {
    await next()
    c.header('Cache-Control', 'no-store')
  })

  app.get('/api/boards', async (c) => {
    const user = await authorize(weft, c)
    const visible: Board[] = []
    for (const board of boards.list()) {
      if (maySee(await identify(c.req.raw, board.room), board)) visible.push({ ...board, editedBy: names.of(board.editedBy) })
    }
    return c.json({ url: config.socketUrl, user, boards: visible } satisfies BoardList)
  })
  // A room's id has words of its title, so this lists no erased board that the browser does not know already.
  app.get('/api/erasures', async (c) => {
    const user = await authorize(weft, c)
    const erased: string[] = []
    for (const room of new Set(c.req.queries('room')?.slice(0, 50))) if (await isErased(weft, boards.get(room))) erased.push(room)
    return c.json({ user, erased } satisfies Erasures)
  })
  app.post('/api/boards', async (c) => {
    const user = await authorize(weft, c)
    const title = await titleIn(c)
    const room = [...(title.toLowerCase().match(/[a-z0-9]{1,12}/g) ?? []).slice(0, 4), randomBytes(3).toString('hex')].join('-')
    await weft.createRoom(asUser({ room, user }))
    return c.json(boards.update(room, { title, editedAt: new Date().toISOString() }))
  })

  // A token for an unknown room would create that room, and a deleted room still has its history.
  app.use('/api/rooms/:room/*', async (c, next) => {
    const room = c.req.param('room')
    if (!roomName.test(room)) throw noSuchBoard()
    const user = await authorize(weft, c, room)
    const board = await findBoard(weft, boards, room)
    if (!board || !maySee(user, board)) throw noSuchBoard()
    c.set('room', room)
    c.set('user', user)
    c.set('board', board)
    names.record(user)
    await next()
  })
  app.get('/api/rooms/:room/token', (c) => {
    const { room, user, board } = c.var
    const seconds = config.tokenSeconds
    const who = { subject: user.id, canWrite: user.canWrite, role: user.role, claims: { name: user.name } }
    const credentials = board.deleted ? undefined : mintToken({ secret: config.jwtSecret, room, ...who, ttlSeconds: seconds })
    return c.json({ url: config.socketUrl, credentials, seconds, user, board } satisfies TokenResponse)
  })
  for (const routes of [rooms(weft, boards), history(weft, names)]) app.route('/api/rooms/:room', routes)
  app.use(serveStatic({ root: 'dist/page' }))
  return app
}
