// The browser module after `no-access`, when the identity provider may still come up with a token.
import assert from 'node:assert/strict'
import { beforeEach, test } from 'node:test'
import { openClients } from '../open-clients'
import type { Options } from '../types'
import { sendUnsent } from '../unsent'
import { joinedTab, openTab, pass } from './bench'
import { clock } from '../../../../integration/judge/src/browser/clock'
import { token } from '../../../../integration/judge/src/site/site'

const note = 'title/Note'
const minute = 60_000
const tokenOf = (user: string, serial: number) => token('board', true, user, String(serial))

/** Returns a tab that has joined with `first`, has an unsent edit, and has just been given null. */
async function deniedTab(options: Partial<Options> = {}, first = tokenOf('ada', 0)) {
  const provider = { token: first as string | null, askedAt: [] as number[] }
  function getToken() {
    provider.askedAt.push(clock.now)
    return provider.token
  }
  const tab = await openTab({}, { getToken, ...options })
  await tab.join(undefined, 1, { subject: 'ada' })
  provider.token = null
  await tab.client.connection.renewToken()
  await tab.set(note, { x: 5 })
  assert.equal(tab.client.state.reason, 'no-access')
  const statuses: string[] = []
  tab.client.on('state', ({ status }) => status !== statuses.at(-1) && statuses.push(status))
  provider.askedAt.length = 0
  tab.patches()
  return { ...tab, provider, statuses }
}

beforeEach(() => {
  clock.reset()
  openClients.clear()
})

await test('the pauses grow for five minutes, and then each return of the tab or the network starts a short round', async () => {
  const { provider, happen, sockets } = await deniedTab()
  await pass(20 * minute)
  const pauses = provider.askedAt.slice(1).map((time, i) => (time - provider.askedAt[i]) / 1000)
  assert.deepEqual(pauses, [2, 4, 8, 16, ...Array<number>(8).fill(30)])
  for (const [event, requests] of [
    ['offline', 0],
    ['online', 6],
    ['hidden', 0],
    ['shown', 6],
    ['frozen', 0],
    ['resumed', 6],
  ] as const) {
    provider.askedAt.length = 0
    happen(event)
    await pass(5 * minute)
    assert.equal(provider.askedAt.length, requests, event)
  }
  assert.equal(sockets.length, 1)
})

await test('the page stays closed until a new token has joined, and then sends its work and renews that token', async () => {
  const tab = await deniedTab()
  tab.provider.token = tokenOf('ada', 1)
  await pass(1000)
  tab.end(1006)
  await pass(1000)
  tab.hear({ type: 'long', bytes: 10, deflated: false })
  tab.end(1006)
  await pass(1000)
  assert.deepEqual([tab.statuses.filter((status) => status !== 'closed'), tab.provider.askedAt.length], [[], 1])
  await tab.join({})
  assert.deepEqual([tab.patches(), tab.client.state.status, tab.client.state.canWrite], [[{ [note]: { x: 5 } }], 'saving', true])
  tab.provider.token = tokenOf('ada', 2)
  clock.advance(2 ** 30)
  await pass(0)
  assert.equal(tab.provider.askedAt.length, 2)
})

await test('a refused token is not dialed again, and further refusals do not prolong the five minutes', async () => {
  const tab = await deniedTab()
  for (const serial of [1, 2]) {
    tab.provider.token = tokenOf('ada', serial)
    while (tab.openSockets() === 0) await pass(500)
    tab.end(4000, 'bad_token: it has expired')
    await pass(2 * minute)
    assert.deepEqual([tab.sockets.length, tab.client.state.reason], [1 + serial, 'no-access'])
  }
  await pass(10 * minute)
  assert.ok(tab.provider.askedAt.at(-1)! < 5 * minute + 1000)
})

for (const options of [{}, { user: 'ada' }, { user: 'guest', anySubject: true }]) {
  await test(`only the same subject brings the page back, with the options ${JSON.stringify(options)}`, async () => {
    const tab = await deniedTab(options)
    for (const other of [tokenOf('bob', 1), tokenOf('guest', 1), 'opaque']) {
      tab.provider.token = other
      await pass(minute)
    }
    assert.deepEqual([tab.sockets.length, tab.client.state.reason], [1, 'no-access'])
    tab.provider.token = tokenOf('ada', 1)
    tab.happen('online')
    await pass(0)
    assert.equal(tab.openSockets(), 1)
  })
}

await test('an opaque token for which the server names another subject sends nothing', async () => {
  const tab = await deniedTab({ user: 'ada', anySubject: true }, 'first')
  tab.provider.token = 'of bob'
  await pass(1000)
  tab.fire('open')
  tab.hear({ type: 'session', canWrite: true, subject: 'bob' })
  tab.hear({ type: 'synced', timestamp: 1 })
  await pass(minute)
  assert.deepEqual([tab.patches(), tab.sockets.length, tab.openSockets(), tab.client.state.reason], [[], 2, 0, 'no-access'])
  tab.provider.token = 'of ada'
  tab.happen('shown')
  await pass(0)
  await tab.join({}, 1, { subject: 'ada' })
  assert.deepEqual(tab.patches(), [{ [note]: { x: 5 } }])
})

type DeniedTab = Awaited<ReturnType<typeof deniedTab>>
const endings: Record<string, (tab: DeniedTab) => unknown> = {
  close: ({ client }) => client.close(),
  disconnect: ({ client }) => client.connection.stop(),
  clearStorage: ({ clear }) => clear('users/ada/'),
  async 'a ban'(tab) {
    tab.provider.token = tokenOf('ada', 1)
    await pass(1000)
    tab.end(4000, 'banned: spam')
  },
}
for (const [name, end] of Object.entries(endings)) {
  await test(`getToken is not called after ${name}`, async () => {
    const tab = await deniedTab({ user: 'ada' })
    if (name !== 'a ban') tab.happen('online') // this request waits for the storage
    await end(tab)
    tab.provider.askedAt.length = 0
    for (const event of ['online', 'shown'] as const) tab.happen(event)
    await pass(minute)
    assert.deepEqual(tab.provider.askedAt, [])
  })
}

await test('reconnect tries at once, with any token', async () => {
  const tab = await deniedTab({ user: 'guest', anySubject: true })
  tab.provider.token = tokenOf('bob', 1)
  tab.client.connection.start()
  await pass(0)
  assert.deepEqual([tab.openSockets(), tab.client.state.status], [1, 'connecting'])
})

await test('sendUnsentWork asks only once', async () => {
  const tab = await joinedTab()
  await tab.set(note, { x: 5 })
  await tab.client.close()
  let requests = 0
  const left = await sendUnsent(tab.client.persistence.platform, {
    url: 'ws://127.0.0.1/',
    user: 'ada',
    getToken: () => (requests++, null),
  })
  tab.happen('online')
  await pass(minute)
  assert.deepEqual([left.map(({ problem }) => problem), requests], [['no-access: getToken has returned null'], 1])
})

await test('the token travels as a subprotocol, and in the URL only by option', async () => {
  const jwt = tokenOf('ada', 0)
  const cases = [
    [jwt, false, ['weft', `weft.token.${jwt}`], null],
    ['ü, "x"?>~', false, ['weft', `weft.base64url.${Buffer.from('ü, "x"?>~').toString('base64url')}`], null],
    ['a b', true, [], 'a b'],
  ] as const
  for (const [text, tokenInUrl, protocols, inUrl] of cases) {
    const tab = await openTab({}, { getToken: () => text, tokenInUrl })
    tab.end(1006) // a failure does not make the page try the other way
    await pass(1000)
    assert.equal(tab.sockets.length, 2)
    for (const socket of tab.sockets)
      assert.deepEqual([socket.protocols, new URL(socket.url).searchParams.get('token')], [protocols, inUrl])
  }
})
