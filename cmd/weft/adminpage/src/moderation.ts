// The bans and grants of subjects on a room's page, and the dialog that imposes them.
import { messageOf, Room } from './api'
import { button, byId, when } from './parts'

type Kind = 'ban' | 'grant'

interface Measure {
  until: string
  reason?: string
  permissions?: 'readonly' | 'readwrite'
  role?: string
}

interface Subjects {
  items: ({ subject: string } & Partial<Record<Kind, Measure>>)[]
  next: string | null
}

let shown: Room | null = null

const dialog = byId<HTMLDialogElement>('moderate')
const field = (name: string) => byId<HTMLInputElement | HTMLSelectElement>(`moderate-${name}`)
const routeOf = (subject: string, kind: string) => `subjects/${encodeURIComponent(subject)}/${kind}`
const showFailure = (error: unknown) => set(byId('moderate-failed'), messageOf(error))

function described(kind: Kind, { reason, permissions, role }: Measure): Child[] {
  if (kind === 'ban') return reason ? ['banned: ', isolated(reason)] : ['banned']
  const may = permissions ? [permissions === 'readonly' ? 'read-only ' : 'read-write '] : []
  if (role === undefined) return may
  return role ? [...may, 'as ', isolated(role)] : [...may, 'in the default role']
}

async function refresh(room: Room) {
  const subjects: Subjects['items'] = []
  let after: string | undefined
  do {
    const page = await room.get<Subjects>('subjects', { limit: 1000, after })
    subjects.push(...page.items)
    after = page.next ?? undefined
  } while (after)
  if (room !== shown) return
  const measures = subjects.flatMap((item) => (['ban', 'grant'] as const).flatMap((kind) => (item[kind] ? { subject: item.subject, kind, ...item[kind] } : [])))
  byId('moderated').hidden = false
  byId('unmoderated').hidden = measures.length > 0
  list(byId('measure-list'), measures, (measure) => JSON.stringify(measure), (measure) => h('tr', '',
    h('td', 'name', isolated(measure.subject)),
    h('td', '', ...described(measure.kind, measure)),
    h('td', 'quiet', `until ${when(measure.until)}`),
    h('td', 'do', press(`Lift ${measure.kind}`, () => room.send(routeOf(measure.subject, measure.kind), { method: 'DELETE' }))),
  ))
}

function showFields() {
  const bans = field('kind').value === 'ban'
  const hidden = { reason: !bans, permissions: bans, role: bans || field('role').children.length < 2 }
  for (const [name, hide] of Object.entries(hidden)) field(name).parentElement?.toggleAttribute('hidden', hide)
}

async function open(subject: string) {
  byId<HTMLFormElement>('moderate-form').reset()
  field('subject').value = subject
  set(byId('moderate-failed'), '')
  showFields()
  dialog.showModal()
  const { roles = [] } = (await (await ask('/v1/rules')).json()) as { roles?: string[] }
  list(field('role'), ['', ...roles], String, (role) => new Option(role || 'as in the token', role))
  showFields()
}

async function impose() {
  const kind = field('kind').value
  const members = kind === 'ban' ? ['ttl', 'reason'] : ['ttl', 'permissions', 'role']
  const body = JSON.stringify(Object.fromEntries(members.map((name) => [name, field(name).value || undefined])))
  await shown?.send(routeOf(field('subject').value, kind), { method: 'PUT', body })
  dialog.close()
  await look()
}

// A pasted subject often has a space at its end. A subject from the list of sessions stays as it is.
field('subject').addEventListener('change', () => (field('subject').value = field('subject').value.trim()))
field('kind').addEventListener('change', showFields)
byId('moderate-anyone').addEventListener('click', () => void open('').catch(showFailure))
byId('moderate-cancel').addEventListener('click', () => dialog.close())
byId('moderate-form').addEventListener('submit', (event) => {
  event.preventDefault()
  impose().catch(showFailure)
})

window.moderation = {
  show(room) {
    const id = may('sessions') ? room : null
    if (id !== (shown?.id ?? null)) {
      shown = id === null ? null : new Room(id)
      byId('moderated').hidden = true
      byId('measure-list').replaceChildren()
      dialog.close()
    }
    // The page itself reports a node that does not answer.
    if (shown) refresh(shown).catch(() => undefined)
  },
  button: (subject) => button('Moderate…', () => void open(subject).catch(showFailure)),
}
