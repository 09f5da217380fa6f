// Acts on a person: on their subject where there is one, and otherwise on their one tab.
import { h, isolated, set } from '../dom.js'
import { messageOf, unlessMissing } from '../server.js'

/** @import { RoomClient } from './client.js' */
/** @typedef {{ subject: string | null, clientId: string }} Target */

/**
 * Returns the sessions that a person has now, which a reload may have replaced since they were listed.
 * @param {RoomClient} room
 * @param {Target} target
 */
async function sessionsOf(room, { subject, clientId }) {
  /** @type {Session[]} */
  const sessions = await unlessMissing(room.view.all(room.path('sessions')), [])
  return sessions.filter((session) => session.subject === subject && (subject !== null || session.clientId === clientId))
}

/**
 * @param {RoomClient} room
 * @param {Target} target
 * @param {object} change
 */
async function changeTab(room, target, change) {
  const sessions = await sessionsOf(room, target)
  if (sessions.length === 0) throw new Error('That tab has left, so nothing was changed.')
  for (const { id } of sessions) await room.view.send('PATCH', room.path('sessions', id), { body: change })
}

/**
 * Changes a person's permissions for a day. A grant that only says the opposite is lifted, if that is enough.
 * @param {RoomClient} room
 * @param {Target} target
 * @param {Rights} permissions
 */
export async function setPermissions(room, target, permissions) {
  if (target.subject === null) return changeTab(room, target, { permissions })
  const path = room.path('subjects', target.subject, 'grant')
  /** @type {Moderated} */
  const { grant } = await room.view.json(room.path('subjects', target.subject))
  if (grant?.permissions && grant.permissions !== permissions && grant.role === undefined) {
    await room.view.send('DELETE', path)
    const sessions = await sessionsOf(room, target)
    if (sessions.length > 0 && sessions.every((session) => session.permissions === permissions)) return
  }
  // A role that was granted for ten minutes must not last for a day.
  const ttl = grant?.role === undefined ? '24h' : `${Math.max(60, Math.ceil((Date.parse(grant.until) - Date.now()) / 1000))}s`
  await room.view.send('PUT', path, { body: { ttl, permissions, role: grant?.role } })
}

/**
 * Returns the known subject that a text means, if any: the subject itself, or a name as the page shows it. It throws if
 * the text is a name that leads to no single subject.
 * @param {RoomClient} room
 * @param {string} text
 */
function knownSubject(room, text) {
  if (room.subjects.has(text)) return text
  /** @param {string} name */
  const isMeant = (name) => name.trim().localeCompare(text, undefined, { sensitivity: 'accent' }) === 0
  const subjects = [...room.names].flatMap(([subject, name]) => ([name, room.label(subject), `${name} ${subject}`].some(isMeant) ? subject : []))
  if ([...room.guests].some(isMeant)) throw new Error(`Someone here is called “${text}”, and has no subject. Use “Moderate…” beside the name.`)
  if (subjects.length > 1) throw new Error(`Several people are called “${text}”. Enter one of their subjects: ${subjects.join(', ')}.`)
  return subjects[0]
}

/**
 * Opens the dialog.
 * @param {RoomClient} room
 * @param {(Target & { name: string }) | null} person null to ask for a subject
 * @param {() => void} [done] is called after the action has succeeded
 */
export function askToModerate(room, person, done) {
  const dialog = room.view.dialog('moderate')
  /** @param {string} name */
  const field = (name) => dialog.field(`moderate-${name}`)
  const failure = dialog.get('moderate-failed')
  const isTab = person?.subject === null
  set(dialog.get('moderate-title'), 'Moderate ', person ? isolated(person.name) : 'a person')
  set(dialog.get('moderate-reach'), ...(isTab
    ? ['This covers only this tab, because its token names no subject. After a reload, the person is back as before. A change of rights ends with the tab’s next token.']
    : ['This holds in all tabs of ', person?.subject ? isolated(person.subject) : 'the subject', ', also after a reload. A ban replaces an earlier ban, and a change of rights an earlier change.']))

  const showFields = () => {
    const kind = field('kind').value
    const shown = {
      subject: !person, reason: kind !== 'grant', ttl: kind === 'ban' || (kind === 'grant' && !isTab),
      permissions: kind === 'grant', role: kind === 'grant' && field('role').children.length > 1,
    }
    for (const [name, isShown] of Object.entries(shown)) {
      field(name).disabled = !isShown
      field(name).parentElement?.toggleAttribute('hidden', !isShown)
    }
  }
  field('kind').addEventListener('change', showFields)
  showFields()
  field(person ? 'kind' : 'subject').focus()

  /** @type {Promise<Rules>} */
  const rules = dialog.json('/v1/rules')
  rules.then(({ roles = [] }) => {
    field('role').append(...roles.map((role) => Object.assign(h('option', '', role), { value: role })))
    showFields()
  }, (error) => set(failure, `The roles are not known: ${messageOf(error)}`))

  const known = person ? [] : [...room.subjects].sort((a, b) => room.label(a).localeCompare(room.label(b)))
  dialog.get('moderate-known').append(...known.map((subject) => Object.assign(h('option', '', room.label(subject)), { value: subject })))
  /** Whether the operator has been told that the typed subject is unknown. Someone may be banned before they come. */
  let isWarned = false
  field('subject').addEventListener('input', () => {
    isWarned = false
    set(field('go'), 'Apply')
    set(failure)
  })
  const typedSubject = () => {
    const { value } = field('subject')
    const typed = room.subjects.has(value) ? value : value.trim() // a pasted subject often has a space at its end
    if (typed === '') throw new Error('Enter a subject.')
    const subject = knownSubject(room, typed)
    if (subject !== undefined || isWarned) return subject ?? typed
    isWarned = true
    set(field('go'), 'Apply anyway')
    throw new Error(`“${typed}” is an unknown subject: nobody here or in the listed history has it. This would hold only for someone who comes with exactly that subject.`)
  }

  room.view.onSubmit(dialog.get('moderate-form'), failure, async () => {
    const target = person ?? { subject: typedSubject(), clientId: '' }
    await apply(room, target, (name) => (field(name).disabled ? undefined : field(name).value || undefined))
    done?.()
    dialog.close()
  })
}

/**
 * @param {RoomClient} room
 * @param {Target} target
 * @param {(field: string) => string | undefined} chosen
 */
async function apply(room, target, chosen) {
  const { subject, clientId } = target
  const [kind, ttl, reason, permissions, role] = ['kind', 'ttl', 'reason', 'permissions', 'role'].map(chosen)
  if (kind === 'grant') {
    if (!permissions && !role) throw new Error('Choose permissions or a role.')
    if (subject === null) return changeTab(room, target, { permissions, role })
    return room.view.send('PUT', room.path('subjects', subject, 'grant'), { body: { ttl, permissions, role } })
  }
  if (kind === 'ban') await room.view.send('PUT', subject === null ? room.path('bans', clientId) : room.path('subjects', subject, 'ban'), { body: { ttl, reason } })
  const sessions = await sessionsOf(room, target)
  if (kind === 'kick' && sessions.length === 0) throw new Error('They are not here, so nothing was done.')
  for (const { id } of sessions) await unlessMissing(room.view.send('DELETE', room.path('sessions', id), { query: { reason } }), undefined)
}
