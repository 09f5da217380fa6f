// The signs by which the table knows the cause of a wrong outcome. Most are in the frames that a page has exchanged since the last check.
import { isBufferDelta } from '@woven-ecs/canvas-store'
import { blankBoard, boardKey } from './app'
import { isAnswer } from './browser/page'
import type { Logged, Page } from './browser/page'
import type { Findings, RoomFinding, ScreenFinding } from './oracle/findings'
import { isCleaned, isLax } from './oracle/rules'
import type { Moment } from './oracle/timeline'
import { equal, hasEntity, idOf, isLink, seen, valueIn } from './view'
import type { Fields } from './view'

/** Returns the frames that name the wrong field, each with its value. */
function mentions({ page, key, field }: ScreenFinding): (Logged & { value: unknown })[] {
  return page.log.flatMap((frame) => (frame.documentPatches ?? []).flatMap((patch) => (patch[key] && field in patch[key] ? [{ ...frame, value: patch[key][field] }] : [])))
}

const isFromPage = ({ sent, clientId }: Logged) => !sent && clientId !== '' && clientId !== 'server'

/** The server sends a crossed edit back only after this many milliseconds of silence, so that drags do not jitter. */
const echoesAfter = 200

/** Another page's value arrived while the page's own edit waited for the send interval. A link without a target shows as null. */
export function crossedInBuffer(finding: ScreenFinding): boolean {
  const { field, actual, room } = finding
  const isShown = (value: unknown) => equal(value, actual) || (actual === null && isLink(field) && typeof value === 'string' && !hasEntity(room.view, value))
  const frames = mentions(finding)
  const own = frames.findLastIndex(({ sent }) => sent)
  return own > 0 && frames[own].silence <= echoesAfter && frames.slice(0, own).some((frame) => isFromPage(frame) && isShown(frame.value))
}

/** Another page's value arrived while the page still ignored the fields of its offline edits. */
export function maskedByOfflineEdit(finding: ScreenFinding): boolean {
  const { key, field } = finding
  return mentions(finding).some((frame) => isFromPage(frame) && frame.unsent[key] && (field in frame.unsent[key] || frame.unsent[key]._exists === false))
}

/** Neither the page's link nor the room's link has a target. A page that has ignored the room's link also has a wrong copy, which needs a remedy. */
export function onlyDangles(finding: ScreenFinding): boolean {
  const { field, actual, expected, room } = finding
  return isLink(field) && !hasEntity(room.view, actual) && !hasEntity(room.view, expected) && !maskedByOfflineEdit(finding)
}

/** The page has sent a delta, and has also been sent a change of that buffer. */
export function deltaMetOtherList(finding: ScreenFinding): boolean {
  const frames = mentions(finding)
  return frames.some(({ sent, value }) => sent && isBufferDelta(value)) && frames.some(({ sent }) => !sent)
}

/** The page lacks a component whose deletion the room has lost, and has no tombstone with which to answer the resync. */
export function cancelledDeletionLost({ page, key, field, expected }: ScreenFinding): boolean {
  return field === '_exists' && expected === true && page.cancelled.has(key) && page.log.some(({ type }) => type === 'resync')
}

/** Returns the moment at which a field was last written. */
function lastWrite(moment: Moment, key: string, field: string): Moment {
  const { parent, snapshot } = moment
  return parent && parent.snapshot.timestamps?.[key]?.[field] === snapshot.timestamps?.[key]?.[field] ? lastWrite(parent, key, field) : moment
}

/** The field has its value from a page's edit. */
export function writtenByPage(moment: Moment, key: string, field: string): boolean {
  const { kind, author } = lastWrite(moment, key, field)
  return kind === 'edit' && author !== 'server'
}

/** The page shows a field's default after an undo, and the room has the value that the page has undone. */
export function sentUndoneField({ page, key, field, actual, room }: ScreenFinding): boolean {
  const undone = page.resetByUndo[key]?.[field]
  return undone !== undefined && equal(undone, room.snapshot.state[key]?.[field]) && equal(actual, seen(key, { _version: 'mm' })[field])
}

/** The page has sent one link of its cycle, and another page or the backend has sent another link. */
export function linksCrossed({ page: { log, cycles } }: Findings['cycle']): boolean {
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

/** The last moment at which a component appeared in the room, apart from those that are lost. */
function lastCreation(moments: readonly Moment[], key: string): Moment | undefined {
  return moments.findLast(({ lost, view, parent }) => !lost && view[key] && !parent?.view[key])
}

/** The author's page has overridden a later copy of its lost entity, which a page of a lesser role had resent before one with `editorRole` returned. */
export function authorOverrodeLaterCopy({ key, field, actual, expected, returned, answer, timeline }: RoomFinding, editorRole: string): boolean {
  const held = returned?.held
  if (!held || held.snapshot.authors?.[idOf(key)] !== returned.page.name || !equal(actual, answer?.[key]?.[field])) return false
  const copy = lastCreation(timeline.moments, key)
  if (copy?.kind !== 'resync' || copy.role === 'teacher' || copy.role === editorRole || (copy.held?.index ?? 0) <= held.index) return false
  const editorReturned = timeline.moments.slice(copy.index).some(({ kind, role }) => kind === 'resync' && role === editorRole)
  return editorReturned && equal(expected, valueIn(copy.view, key, field))
}

/** A teacher's page has not overridden a student's copy of a lost entity, whose author had returned with a role that may not edit. */
export function authorCouldNotEdit({ key, field, expected, unchanged, returned, answer, timeline: { moments } }: RoomFinding): boolean {
  if (returned?.page.role !== 'teacher' || !unchanged || !equal(expected, answer?.[key]?.[field])) return false
  const copy = lastCreation(moments, key)
  if (copy?.kind !== 'resync' || copy.role !== 'student') return false
  return moments.slice(copy.index).some(({ kind, role, author, snapshot }) => kind === 'resync' && role === 'cleaner' && snapshot.authors?.[idOf(key)] === author)
}

/**
 * The room has not taken an entity's lost place from a student's answer. Another page has returned with an offline pin of
 * that entity to the student's lost note.
 */
export function pinnedToLostNote({ key, field, expected, unchanged, returned, before, timeline: { moments } }: RoomFinding): boolean {
  if (!returned?.held?.lost || returned.page.role !== 'student' || !unchanged || !key.endsWith('/Place')) return false
  const { page, held } = returned
  const isLostNote = (id: unknown) => typeof id === 'string' && held.snapshot.authors?.[id] === page.name && !hasEntity(before.view, id)
  const pinned = moments.findLast(({ lost, author, offline }) => !lost && author !== page.name && isLostNote(offline?.[`${idOf(key)}/Pin`]?.to))
  return pinned !== undefined && equal(expected, valueIn(held.view, key, field))
}

/** The room had the component at that moment, but no value for the field. */
export const lacks = (moment: Moment | undefined, key: string, field: string): boolean => moment?.view[key] !== undefined && field !== '_exists' && !(field in moment.snapshot.state[key])

/** The page has returned after a loss, or with a link of the cycle that its role forbids, or with a new frame of the cycle that the room has refused. */
export function returnedIntoCycle({ page: { log, cycles, view }, mode: { roles } }: Findings['cycle']): boolean {
  const sinceEdit = (key: string) => log.slice(log.findIndex(({ unsent }) => unsent[key]?.parent))
  const fromRoom = (key: string) => sinceEdit(key).flatMap(({ sent, clientId, documentPatches = [] }) => (!sent && clientId === '' ? documentPatches : []))
  const corrected = (key: string, parent: unknown) => fromRoom(key).some(({ [key]: entry }) => entry && ('parent' in entry || '_exists' in entry) && entry.parent !== parent)
  const refused = (key: string, edit?: Fields) => edit?.parent && ((roles && corrected(key, edit.parent)) || (edit._exists && !view[key]))
  return log.some(({ type, unsent }) => type === 'resync' || [...cycles].some((key) => refused(key, unsent[key])))
}

/** The page has returned with an update of a component, and shows a field that the room lacks, or a value that only a schema shows to be old. */
export function gotReplacementAsUpdate({ page, key, field, actual, expected, room, mode }: ScreenFinding): boolean {
  const edit = page.returnedWith[key]
  if (!page.writes || !edit || '_exists' in edit) return false
  return (lacks(room, key, field) && !(field in edit)) || (!mode.rules && !mode.roles && field === 'width' && expected === Number(actual) * 10)
}

/** On the way to this moment, the component has lost a field. For that, the room has deleted and created it. */
export function lostAField(moment: Moment, key: string): boolean {
  const { parent } = moment
  return parent !== undefined && (Object.keys(parent.snapshot.state[key] ?? {}).some((field) => lacks(moment, key, field)) || lostAField(parent, key))
}

/** A page that saw the field's removal has answered before, and the room has kept the field all the same. */
export function removedInEarlierAnswer({ key, field, before, returned, timeline }: RoomFinding): boolean {
  const own = returned?.held
  return own !== undefined && field in (before.snapshot.state[key] ?? {}) && timeline.moments.some(({ lost, held }) => !lost && held && held.index > own.index && lacks(held, key, field))
}

export const leftUnjudged = ({ unjudged }: Page, key: string, field: string): boolean => unjudged.some((patch) => key in patch && (field in patch[key] || '_exists' in patch[key]))

const wasCutOff = ({ cutOff }: Page, key: string, field: string, value: unknown) => cutOff.some((patch) => key in patch && equal(value, patch[key][field]))

/** The room has taken a value from the page's answer, and an earlier connection of the page had ended before that value could be corrected. The rules may have cleaned it, or refused it again. */
export function suppliedUncorrectedEdit({ key, field, actual, unchanged, returned, answer, timeline }: RoomFinding): boolean {
  const supplied = answer?.[key]?.[field]
  if (!returned || !(equal(actual, supplied) || isCleaned(field, supplied, actual) || (unchanged && isLax(field, supplied)))) return false
  const sent = timeline.moments.findLast(({ author, offline }) => author === returned.page.name && offline?.[key] && equal(supplied, offline[key][field]))
  const refusedOffline = wasCutOff(returned.page, key, field, supplied) && !timeline.moments.slice(sent?.index).some(({ view }) => equal(supplied, valueIn(view, key, field)))
  return refusedOffline || leftUnjudged(returned.page, key, field)
}

/** The page's connection ended before it was sent a recreated singleton whole. So its answer does not show that it lacks a field, whose removal the room has lost. */
export function missedWholeSingleton({ page, key, field, actual, timeline }: ScreenFinding): boolean {
  if (key !== boardKey || actual !== blankBoard[field] || !page.cutOff.some((patch) => key in patch)) return false
  return timeline.moments.some(({ author, held }) => author === page.name && held?.lost && lacks(held, key, field))
}

/** The page was sent the singleton's deletion in place of a field's value. Its edit has replaced that deletion, so its answer looks like any other update. */
export function editHidDeletedSingleton({ page, key, field, timeline }: ScreenFinding): boolean {
  const entries = page.log.flatMap<Fields>((frame) => (frame.sent && isAnswer(frame) && frame.documentPatches?.[0][key]) || [])
  if (key !== boardKey || !entries.some((entry) => !('_exists' in entry) && !(field in entry))) return false
  return timeline.moments.some(({ author, held }) => author === page.name && held?.lost && held.snapshot.state[key]?._exists === false)
}

/** The room has just taken such a refused offline edit from the page's storage, while the correction had already reset the page's screen. */
export function suppliedUnshownEdit({ page, key, field, expected, room }: ScreenFinding): boolean {
  const { kind, author } = lastWrite(room, key, field)
  return wasCutOff(page, key, field, expected) && kind === 'resync' && author === page.name
}

/** The page has overwritten the lost value with an offline edit that was refused. */
export function hiddenByRefusedEdit({ key, field, actual, expected, unchanged, before, after, returned, answer, mode }: RoomFinding): boolean {
  const forbidden = mode.roles && returned?.pending[key]?.[field] !== undefined && (returned.refused[key] || field in (returned.refusedInAnswer?.[key] ?? {}) || !equal(expected, answer?.[key]?.[field]))
  if (forbidden && !before.view[key] && after.state[key]?._exists && !(field in after.state[key])) return true
  const refused = returned?.refused[key]
  if (!refused || !(field in refused || '_exists' in refused || (key === boardKey && field === '_exists'))) return false
  return unchanged || (!before.view[key] && !equal(actual, refused[field]))
}

/** The page has resent a lost entity without the link to its lock, which an offline edit has replaced. To the room, that is a creation like any other. */
export function resentOutsideLock(finding: RoomFinding): boolean {
  const { key, field, actual, before, answer } = finding
  const place = `${idOf(key)}/Place`
  const isResent = field === '_exists' && actual === true && !before.view[key] && !before.view[place]
  return isResent && hidLostLock({ ...finding, key: place, field: 'to', actual: answer?.[place]?.to })
}

/** An offline edit has replaced the name in a lost entity's remark. The room has judged the answer by the new name, since it cannot see the old one. */
export function hidLostName({ key, field, actual, before, returned, answer }: RoomFinding): boolean {
  const remark = `${idOf(key)}/Remark`
  const edit = returned?.pending[remark]
  if (!returned || !edit || field !== '_exists' || !answer?.[key]?._exists) return false
  const isRenamed = edit.author !== undefined && answer[remark]?.author === edit.author
  const hidesName = actual === true ? edit._exists === false || (isRenamed && edit.author === returned.page.name) : isRenamed && edit.author !== returned.page.name
  return hidesName && !Object.keys(before.snapshot.state).some((other) => idOf(other) === idOf(key))
}

/** The room lacks an entity's link to a lock, because an earlier page has cleared it offline. This page's answer has supplied it. */
export function resentLinkToLock({ key, field, actual, before, answer, timeline }: RoomFinding): boolean {
  const clearedOffline = timeline.moments.some(({ lost, offline }) => !lost && offline?.[key]?.[field] === null)
  return field === 'to' && actual === answer?.[key]?.to && Boolean(before.view[`${String(actual)}/Layer`]?.locked) && lacks(before, key, field) && clearedOffline
}

/** The page has cleared or deleted a lost lock offline, or a lost link to a lock. So the room has never learned of the lock, and has taken the page's edits. */
export function hidLostLock({ key, field, actual, before, returned, answer }: Pick<RoomFinding, 'key' | 'field' | 'actual' | 'before' | 'returned' | 'answer'>): boolean {
  if (returned?.pending[key]?.[field] === undefined || !equal(actual, answer?.[key]?.[field])) return false
  const [held, place] = [returned.held?.view ?? {}, `${idOf(key)}/Place`]
  const layer = `${String(held[place]?.to)}/Layer`
  const overwrote = (lost: string, name: string) => !before.view[lost] && (name in (returned.pending[lost] ?? {}) || returned.pending[lost]?._exists === false)
  if (overwrote(place, 'to') && (held[layer]?.locked || before.view[layer]?.locked)) return true
  return Object.keys(returned.pending).some((other) => overwrote(other, 'locked') && held[other]?.locked)
}

/** The page has supplied an earlier offline edit, for which it has ignored that field of a whole component. Its screen showed the default. */
export function suppliedMaskingEdit({ key, field, actual, returned, answer }: RoomFinding): boolean {
  const written = returned?.held?.snapshot.timestamps?.[key]
  return Boolean(written && written[field] === written._exists && equal(actual, answer?.[key]?.[field]) && equal(actual, returned.page.returnedEarlierWith[key]?.[field]))
}

/** A refused edit has hidden the lost value on a page that saw more and has answered before, so this page's older value has won. */
export function hiddenInEarlierAnswer({ key, field, actual, returned, timeline }: RoomFinding): boolean {
  const own = returned?.held
  if (!own || !equal(actual, valueIn(own.view, key, field))) return false
  return timeline.moments.some(({ lost, held, refused }) => !lost && held && held.index > own.index && refused?.[key] && (field in refused[key] || '_exists' in refused[key]))
}

/** The page shows a field as it was when the room lacked the field, and has supplied the value that its copy could not forget. */
export function resentRemovedField(finding: ScreenFinding): boolean {
  const { key, field, actual, expected, timeline } = finding
  const supplied = mentions(finding).some((frame) => isAnswer(frame) && equal(seen(key, { _version: 'mm', [field]: frame.value })[field], expected))
  return supplied && timeline.moments.some((moment) => lacks(moment, key, field) && equal(actual, valueIn(moment.view, key, field)))
}
