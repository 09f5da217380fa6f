// The signs by which the table knows the cause of a wrong outcome. Most are in the frames that a page has exchanged since the last check.
import { isBufferDelta } from '@woven-ecs/canvas-store'
import { boardKey } from './app'
import { isAnswer } from './browser/page'
import type { Logged, Page } from './browser/page'
import type { RoomFinding } from './oracle/room'
import type { ScreenFinding } from './oracle/screen'
import type { Moment } from './oracle/timeline'
import { equal, hasEntity, idOf, isEmpty, isLink, valueIn } from './view'

/** Returns the frames that name the wrong field, each with its value. */
function mentions({ page, key, field }: ScreenFinding): (Logged & { value: unknown })[] {
  return page.log.flatMap((frame) => (frame.documentPatches ?? []).flatMap((patch) => (patch[key] && field in patch[key] ? [{ ...frame, value: patch[key][field] }] : [])))
}

const isFromPage = ({ sent, clientId }: Logged) => !sent && clientId !== '' && clientId !== 'server'

/** The server sends a crossed edit back only after this many milliseconds of silence, so that drags do not jitter. */
const echoesAfter = 200

/** Another page's value arrived while the page's own edit waited for the send interval. */
export function crossedInBuffer(finding: ScreenFinding): boolean {
  const frames = mentions(finding)
  const own = frames.findLastIndex(({ sent }) => sent)
  return own > 0 && frames[own].silence <= echoesAfter && frames.slice(0, own).some((frame) => isFromPage(frame) && equal(frame.value, finding.actual))
}

/** Another page's value arrived while the page still ignored the fields of its offline edits. A link to an ignored entity is null. */
export function maskedByOfflineEdit(finding: ScreenFinding): boolean {
  const { page, key, field, actual, expected } = finding
  const targets = isLink(field) && actual === null && !hasEntity(page.view, expected) ? Object.keys(page.returnedWith).filter((other) => idOf(other) === expected) : []
  if (targets.some((target) => maskedByOfflineEdit({ ...finding, key: target, field: '_exists' }))) return true
  return mentions(finding).some((frame) => isFromPage(frame) && frame.unsent[key] && (field in frame.unsent[key] || frame.unsent[key]._exists === false))
}

/** The page has sent a delta, and has also been sent a change of that buffer. */
export function deltaMetOtherList(finding: ScreenFinding): boolean {
  const frames = mentions(finding)
  return frames.some(({ sent, value }) => sent && isBufferDelta(value)) && frames.some(({ sent }) => !sent)
}

/** The page was sent a component whole, in a diff or by another page, and then its deletion. */
export function deletionCancelled(finding: ScreenFinding): boolean {
  const frames = mentions(finding).filter(({ sent }) => !sent)
  const returned = finding.page.log.some(({ type }) => type === 'reconnect')
  return finding.field === '_exists' && frames.at(-1)?.value === false && frames.at(-2)?.value === true && (returned || isFromPage(frames.at(-2)!))
}

/** The page lacks a component whose deletion the room has lost, and has no tombstone with which to answer the resync. */
export function cancelledDeletionLost({ page, key, field, expected }: ScreenFinding): boolean {
  return field === '_exists' && expected === true && page.cancelled.has(key) && page.log.some(({ type }) => type === 'resync')
}

/** After its answer to a resync, the page was sent null for a parent that it had set offline. */
export function ignoredClearedLink(finding: ScreenFinding): boolean {
  const { page, key, field, actual, expected } = finding
  const ignored = mentions(finding).some(({ sent, value, unsent }) => !sent && value === null && unsent[key]?.parent === actual)
  return field === 'parent' && expected === null && ignored && page.log.some(isAnswer)
}

/** The page lacks a component, of which it was sent an update before it answered a resync with that update. */
export function answeredWithUpdateOfDeleted({ page: { log }, key, field, expected }: ScreenFinding): boolean {
  const updates = log.filter(({ documentPatches = [] }) => documentPatches.some((patch) => patch[key] && !('_exists' in patch[key])))
  return field === '_exists' && expected === true && updates.some(isAnswer) && !updates[0].sent
}

/** The page has supplied a deletion in vain, and the last frame with the component that it has got since is only an update. */
export function gotUpdateOfDeleted({ page: { log, returnedWith }, key, field, expected }: ScreenFinding): boolean {
  const last = log.flatMap(({ sent, documentPatches = [] }) => (sent ? [] : documentPatches)).findLast((patch) => key in patch)
  const supplied = log.some((frame) => isAnswer(frame) && frame.documentPatches?.[0][key]?._exists === false)
  return field === '_exists' && expected === true && supplied && !isEmpty(returnedWith) && last !== undefined && !('_exists' in last[key])
}

/** A restricted page that had seen more, and had seen the component, has answered before and has left the room's tombstone. */
export function deletionConfirmed({ key, field, expected, unchanged, returned, timeline, mode }: RoomFinding): boolean {
  const confirms = ({ lost, role, held, snapshot }: Moment) => !lost && role !== 'teacher' && held?.view[key] && held.index > (returned?.held?.index ?? Infinity) && snapshot.state[key]?._exists === false
  return Boolean(mode.roles && field === '_exists' && expected && unchanged && timeline.moments.some(confirms))
}

/** The page has put a lost entity on a locked layer while it was offline, so its answer would create the entity there. */
export function suppliedIntoLock({ key, field, expected, unchanged, returned, before, mode }: RoomFinding): boolean {
  const layer = returned?.pending[`${idOf(key)}/Place`]?.to
  return Boolean(mode.roles && field === '_exists' && expected && unchanged && typeof layer === 'string' && before.view[`${layer}/Layer`]?.locked)
}

/** A restricted page has supplied a value that the room has never had, for a field that the component once lacked. */
export function suppliedRefusedNewField({ key, field, actual, returned, answer, timeline: { moments }, mode }: RoomFinding): boolean {
  if (!mode.roles || !returned || returned.page.role === 'teacher' || !equal(actual, answer?.[key]?.[field])) return false
  return moments.some((moment) => lacks(moment, key, field)) && !moments.some(({ view }) => equal(actual, valueIn(view, key, field)))
}

/** The page shows the room as it was before it supplied such a value. */
export function hidesRefusedNewField({ page, key, field, actual, expected, timeline: { moments }, mode }: ScreenFinding): boolean {
  const first = moments.find(({ view }) => equal(expected, valueIn(view, key, field)))
  return Boolean(mode.roles && first?.author === page.name && first.held && equal(actual, valueIn(first.held.view, key, field)) && moments.some((moment) => lacks(moment, key, field)))
}

/** The page has sent one link of its cycle, and another page or the backend has sent another link. */
export function linksCrossed({ log, cycles }: Page): boolean {
  const links = log.filter(({ documentPatches = [] }) => documentPatches.some((patch) => [...cycles].some((key) => patch[key]?.parent)))
  return links.some(({ sent }) => sent) && links.some(({ sent, clientId }) => !sent && clientId !== '')
}

/** The room has taken another page's answer, and there was a loss between the moments that the two pages had seen. */
export function suppliedAfterTwoLosses({ key, field, actual, unchanged, returned, timeline: { moments } }: RoomFinding): boolean {
  const held = returned?.held
  if (!held || !(unchanged || equal(actual, valueIn(held.view, key, field)))) return false
  const lossesUpTo = (index: number) => moments.slice(0, index + 1).filter(({ kind }) => kind === 'crash' || kind === 'import').length
  return moments.slice(held.index + 1).some((other) => !other.lost && other.held?.snapshot.state[key] && lossesUpTo(other.held.index) !== lossesUpTo(held.index))
}

/** The room's tombstone comes from the answer of a page, although the room had no such key when that page saw it last. */
export function keptOutByCorrection({ key, field, expected, unchanged, returned, timeline: { moments } }: RoomFinding): boolean {
  const first = moments.find(({ lost, snapshot }) => !lost && key in snapshot.state)
  return Boolean(returned && field === '_exists' && expected && unchanged && first?.held && !first.view[key] && !(key in first.held.snapshot.state))
}

/** The room had the component at that moment, but no value for the field. */
export const lacks = (moment: Moment | undefined, key: string, field: string): boolean => moment?.view[key] !== undefined && field !== '_exists' && !(field in moment.snapshot.state[key])

/** The page has sent or received a whole component that lacks the field, as the undo of a deletion may. */
export function gotIncompleteComponent({ page, key, field, timeline }: ScreenFinding): boolean {
  return page.log.some(({ documentPatches = [] }) => documentPatches.some((patch) => patch[key]?._exists && !(field in patch[key]))) && timeline.moments.some((moment) => lacks(moment, key, field))
}

/** The page's answer has the component, and another page's change or a refusal has created or deleted the component meanwhile. */
export function answerCrossedChange(finding: ScreenFinding): boolean {
  const frames = mentions({ ...finding, field: '_exists' })
  const answered = finding.page.log.some((frame) => isAnswer(frame) && frame.documentPatches?.[0][finding.key])
  const edited = finding.page.log.some(({ unsent }) => finding.key in unsent)
  return answered && frames.some((frame) => isFromPage(frame) || (!frame.sent && frame.value === false && edited))
}

/** The room had the link before it had any component of the entity. */
export function entityCameAfterLink({ key, field, actual, expected, timeline }: ScreenFinding): boolean {
  const created = timeline.moments.findLast(({ parent }) => parent && !hasEntity(parent.snapshot.state, expected))
  return isLink(field) && actual === null && created?.kind === 'edit' && created.author !== 'server' && created.parent!.view[key]?.[field] === expected
}

/** The page has returned after a loss, or the room has not kept a link of the cycle that the page has written offline. */
export function returnedIntoCycle({ log, cycles, view }: Page): boolean {
  const cleared = (key: string) => log.some(({ documentPatches = [] }) => documentPatches.some((patch) => patch[key]?.parent === null))
  return log.some(({ type, unsent }) => type === 'resync' || [...cycles].some((key) => unsent[key]?.parent && (unsent[key].parent !== view[key]?.parent || cleared(key))))
}

/** On the way to this moment, the component has lost a field. For that, the room has deleted and created it. */
export function lostAField(moment: Moment, key: string): boolean {
  const { parent } = moment
  return parent !== undefined && (Object.keys(parent.snapshot.state[key] ?? {}).some((field) => lacks(moment, key, field)) || lostAField(parent, key))
}

/** After its answer to a resync, the page was sent the component whole while it still had an offline edit of the field. */
export function resetByWholeCorrection({ page: { log }, key, field }: ScreenFinding): boolean {
  const acknowledged = log.findIndex((frame) => !frame.sent && isAnswer(frame))
  return acknowledged >= 0 && log.slice(acknowledged).some(({ unsent, documentPatches = [] }) => unsent[key]?.[field] !== undefined && documentPatches.some((patch) => patch[key]?._exists))
}

export const leftUnjudged = ({ unjudged }: Page, key: string, field: string): boolean => unjudged.some((patch) => key in patch && (field in patch[key] || '_exists' in patch[key]))

/** The room has taken a value from the page's answer, and the page's previous connection had ended before that value could be corrected. */
export function suppliedUncorrectedEdit({ key, field, actual, returned, answer, timeline }: RoomFinding): boolean {
  if (!returned || !equal(actual, answer?.[key]?.[field])) return false
  const refusedOffline = equal(actual, returned.page.returnedEarlierWith[key]?.[field]) && !timeline.moments.some(({ view }) => equal(actual, valueIn(view, key, field)))
  return refusedOffline || leftUnjudged(returned.page, key, field)
}

/** The room has just taken such a refused offline edit from the page's storage, while the correction had already reset the page's screen. */
export function suppliedUnshownEdit({ page, key, field, expected, timeline }: ScreenFinding): boolean {
  const first = timeline.moments.find(({ view }) => equal(expected, valueIn(view, key, field)))
  return equal(expected, page.returnedEarlierWith[key]?.[field]) && first?.kind === 'resync' && first.author === page.name
}

/** The page shows no link, and has returned with the undoing of its target's deletion, or has supplied that deletion in vain. */
export function returnedToOwnDeletion({ page, field, actual, expected }: ScreenFinding): boolean {
  const brings = (frame: Logged, exists: boolean) => Object.entries(frame.documentPatches?.[0] ?? {}).some(([key, data]) => idOf(key) === expected && data._exists === exists)
  return isLink(field) && actual === null && page.log.some((frame) => (frame.type === 'reconnect' ? brings(frame, true) : isAnswer(frame) && brings(frame, false)))
}

/** The page has overwritten the lost value with an offline edit that was refused. */
export function hiddenByRefusedEdit({ key, field, actual, unchanged, before, returned }: RoomFinding): boolean {
  const refused = returned?.refused[key]
  if (!refused || !(field in refused || '_exists' in refused || (key === boardKey && field === '_exists'))) return false
  return unchanged || (!before.view[key] && !equal(actual, refused[field]))
}

/** The same has happened to a page that saw more and has answered before, so this page's older value has won. */
export function hiddenInEarlierAnswer({ key, field, actual, returned, timeline }: RoomFinding): boolean {
  const own = returned?.held
  if (!own || !equal(actual, valueIn(own.view, key, field))) return false
  return timeline.moments.some(({ lost, held, refused }) => !lost && held && held.index > own.index && refused?.[key] && (field in refused[key] || '_exists' in refused[key]))
}
