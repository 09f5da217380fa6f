// The moves that ban a page's user, or grant that user other rights.
import { roles } from '../app'
import type { Grant } from '../backend'
import { Socket } from '../browser/network'
import type { Page } from '../browser/page'
import { Failure, need } from '../failure'
import { token } from '../site/site'
import type { Story } from '../story'
import { json } from '../view'
import { move } from './move'
import { store } from './storing'

/** Makes a backend's call while all is at rest. One node stores the room before it answers. Redis is made to, since the model takes no measure back. */
async function moderate(story: Story, page: Page, call: () => Promise<void>): Promise<void> {
  need(!page.hidden, `the tab of ${page.name} is hidden`)
  await story.settle()
  await call()
  await store(story)
}

async function give(story: Story, page: Page, grant: Grant): Promise<void> {
  await moderate(story, page, () => story.backend.impose('grant', page.name, grant))
  page.grant = grant
  story.oracle.marks.note(page)
}

function ended(story: Story, page: Page): void {
  page.grant = undefined
  story.oracle.marks.note(page)
}

export const grantRole = move('the backend grants {page} the role {word}', (story, page, role) => {
  need(story.mode.roles && roles[role], `this mode has no role ${role}`)
  return give(story, page, { role })
})

export const mute = move('the backend lets {page} only read', (story, page) => give(story, page, { permissions: 'readonly' }))

export const liftGrant = move('the backend lifts the grant of {page}', async (story, page) => {
  need(page.grant, `${page.name} has no grant`)
  await moderate(story, page, () => story.backend.lift('grant', page.name))
  ended(story, page)
})

export const grantRunsOut = move('the grant of {page} runs out', async (story, page) => {
  need(page.grant && story.mode.site === 'simulated', 'that needs a grant, and a simulated clock')
  await moderate(story, page, () => story.backend.impose('grant', page.name, page.grant, '1s'))
  await story.wait(1000)
  ended(story, page)
})

/** Throws unless a banned user is refused in another tab too. */
async function knock(story: Story, { name }: Page): Promise<void> {
  const { room, node } = story.backend
  const received = (frame: unknown) => {
    throw new Failure('bans hold', `${name} is banned, and was sent ${json(frame)}`)
  }
  story.network.clients.set('knock', { name, clientId: 'knock', role: 'teacher', writes: false, banned: true, route: { node, delay: 0, spacing: 0 }, received })
  const query = new URLSearchParams({ roomId: room, clientId: 'knock', token: token(room, true, name, 'teacher') })
  const socket = new Socket(`ws://127.0.0.1/?${query.toString()}`)
  await story.settle()
  socket.close()
}

export const ban = move('the backend bans {page}', async (story, page) => {
  const { backend, network, site } = story
  need(!page.banned, `${page.name} is banned`)
  await moderate(story, page, () => backend.impose('ban', page.name))
  page.banned = true
  const isClosed = async () => {
    await site.drain()
    await story.runUntil(() => network.idle)
    return network.expelled.delete(page)
  }
  if (page.online && !(await site.eventually(isClosed))) throw new Failure('bans hold', `${page.name} is banned, and stays connected`)
  page.disconnect()
  await knock(story, page)
})

export const liftBan = move('the backend lifts the ban of {page}', async (story, page) => {
  need(page.banned, `${page.name} is not banned`)
  await knock(story, page)
  await moderate(story, page, () => story.backend.lift('ban', page.name))
  page.banned = false
})
