// The backend's routes. Everything about a room passes identify() first.

import { serveStatic } from '@hono/node-server/serve-static'
import { Hono } from 'hono'
import { bodyLimit } from 'hono/body-limit'
import { csrf } from 'hono/csrf'
import { HTTPException } from 'hono/http-exception'
import { sign } from 'hono/jwt'
import { secureHeaders } from 'hono/secure-headers'
import { history } from './history'
import { images, maxImageBytes } from './images'
import { identify, login, type User } from './login'
import { webhook } from './webhook'

export interface Config {
  /** Where browsers reach Weft. */
  socketUrl: string
  /** Where this backend reaches Weft's HTTP API. */
  apiUrl: string
  apiKey: string
  jwtSecret: string
  webhookSecret: string
  tokenSeconds: number
  imageDir: string
}

/** What the routes below /api/rooms/:room can rely on. */
export interface InRoom {
  Variables: { room: string; user: User }
}

/** The answer to a request for a token. */
export interface Ticket {
  url: string
  token: string
  seconds: number
  user: User
}

export function createApp(config: Config) {
  const app = new Hono<InRoom>()
  app.use(secureHeaders({ referrerPolicy: 'same-origin' }))
  app.use(bodyLimit({ maxSize: maxImageBytes, onError: (c) => c.text(`The limit is ${maxImageBytes >> 20} MiB.`, 413) }))
  app.route('/', webhook(config.webhookSecret))
  app.use(csrf())
  app.route('/', login)

  app.use('/api/rooms/:room/*', async (c, next) => {
    const room = c.req.param('room')
    // A room's name is also that of its folder of images.
    if (!/^[a-z0-9_-]{1,64}$/.test(room)) throw new HTTPException(400, { message: 'A room name has 1 to 64 of a-z, 0-9, - and _.' })
    const user = await identify(c.req.raw, room)
    if (!user) throw new HTTPException(401, { message: 'Log in first.' })
    if (c.req.method !== 'GET' && !user.canWrite) throw new HTTPException(403, { message: 'Only writers may do this.' })
    c.set('room', room)
    c.set('user', user)
    c.header('Cache-Control', 'no-store')
    await next()
  })

  app.get('/api/rooms/:room/token', async (c) => {
    const { room, user } = c.var
    const exp = Math.floor(Date.now() / 1000) + config.tokenSeconds
    const token = await sign({ sub: user.id, roomId: room, canWrite: user.canWrite, exp }, config.jwtSecret, 'HS256')
    return c.json({ url: config.socketUrl, token, seconds: config.tokenSeconds, user } satisfies Ticket)
  })
  app.route('/api/rooms/:room', images(config.imageDir))
  app.route('/api/rooms/:room', history(config.apiUrl, config.apiKey))
  app.use(serveStatic({ root: 'dist/page' }))
  return app
}
