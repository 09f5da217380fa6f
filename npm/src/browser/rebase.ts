// Rebases the pending edits onto the room's current state. Each edit records the values that it has replaced, its `bases`.
import { isBlock, placementFields, textFieldOf } from './editor/fields.js'
import type { TextField } from './editor/fields.js'
import { includesChanges, mergeText, stripMarkup } from './merge.js'
import { equal, isEmpty, pick } from './patch.js'
import type { Fields, Patch } from './patch.js'
import type { Edit, Pending } from './pending.js'
import type { Refusal } from './types.js'

/** Returns a text without its void writes (see turns.ts), or undefined if the room's text has none. */
type ValidText = (key: string) => string | undefined

const wasSent = ({ sentAt }: Edit) => sentAt !== undefined

/** Returns the edits of each key, in order. */
function editsByKey(edits: Edit[]): Map<string, Edit[]> {
  const chains = new Map<string, Edit[]>()
  for (const edit of edits) for (const key in edit.patch) chains.set(key, [...(chains.get(key) ?? []), edit])
  return chains
}

function setEntry(edit: Edit, key: string, entry: Fields): void {
  if (isEmpty(entry)) delete edit.patch[key]
  else edit.patch[key] = entry
}

/**
 * Drops the changes that these edits have made and then undone, so that they overwrite nobody's work. None of the edits may be in flight.
 */
export function dropUndoneChanges(pending: Pending, edits: Edit[], validText: ValidText): void {
  for (const [key, chain] of editsByKey(edits)) {
    if (chain.some(({ lost }) => lost?.[key] !== undefined)) continue // it needs its ack, although the room's text has won
    if (validText(key) !== undefined) continue // it replaces a void write
    const before = chain.map(({ patch }) => patch[key])
    const stored = pending.confirmed.get(key)
    const mayHaveDeleted = !stored && chain.some(wasSent)
    if (!mayHaveDeleted) dropUndoneDeletions(key, chain)
    dropUndoneUpdates(
      key,
      chain.filter(({ patch }) => key in patch),
      stored,
    )
    if (chain.some(({ patch }, i) => patch[key] !== before[i])) pending.onChange(key)
  }
}

/** Turns a deletion and its undo into an update. */
function dropUndoneDeletions(key: string, chain: Edit[]): void {
  let deleted: Fields | undefined
  let deletions: Edit[] = []
  for (const edit of chain) {
    const entry = edit.patch[key]!
    const base = edit.bases?.[key]
    if (base?._exists) deleted ??= base
    if (entry._exists === false) deletions.push(edit)
    if (!entry._exists) continue
    if (deleted && base) {
      const isOwn = (name: string) => name !== '_exists' && name !== '_version'
      for (const deletion of deletions) delete deletion.patch[key]
      edit.patch[key] = pick(entry, isOwn)
      edit.bases![key] = pick(deleted, isOwn)
    }
    deleted = undefined
    deletions = []
  }
}

function dropUndoneUpdates(key: string, chain: Edit[], stored?: Fields): void {
  if (chain.some(({ patch, bases }) => '_exists' in patch[key]! || !bases?.[key])) return
  const first = Object.assign({}, ...chain.map(({ bases }) => bases![key]).reverse()) as Fields
  const last = Object.assign({}, ...chain.map(({ patch }) => patch[key])) as Fields
  const mayBeStored = (name: string) =>
    !equal(stored?.[name], last[name]) && chain.some((edit) => wasSent(edit) && equal(edit.patch[key]![name], stored?.[name]))
  const isReverted = (name: string) => !(name in last) || (equal(first[name], last[name]) && !mayBeStored(name))
  const isPlace = (name: string) => chain[0]!.fromEditor && isBlock(key) && placementFields.includes(name)
  const undone = Object.keys(last).filter((name) => (isPlace(name) ? placementFields.every(isReverted) : isReverted(name)))
  if (undone.length > 0)
    for (const edit of chain)
      setEntry(
        edit,
        key,
        pick(edit.patch[key]!, (name) => !undone.includes(name)),
      )
}

/** Drops the moves into a frame that has been deleted, since their positions are relative to it. */
export function dropMovesIntoDeletedFrames(pending: Pending, edits: Edit[]): void {
  for (const edit of edits.filter(({ fromEditor }) => fromEditor)) {
    const next = pending.edits[pending.edits.indexOf(edit) + 1]
    for (const [key, entry] of Object.entries(edit.patch)) {
      if (!isBlock(key) || '_exists' in entry || typeof entry.parentId !== 'string') continue
      if (pending.tryView(`${entry.parentId}/block`, next) !== undefined) continue
      setEntry(
        edit,
        key,
        pick(entry, (name) => !placementFields.includes(name)),
      )
      pending.onChange(key)
    }
  }
}

/** One edit's change of a text. */
interface TextChange {
  edit: Edit
  key: string
  field: TextField
  base: string
  mine: string
}

export function textChangesIn(edit: Edit): TextChange[] {
  if (!edit.fromEditor) return []
  return Object.entries(edit.patch).flatMap(([key, entry]) => {
    const field = textFieldOf(key)
    if (!field || '_exists' in entry) return []
    const base = edit.bases?.[key]?.[field.name]
    const mine = entry[field.name]
    return typeof base === 'string' && typeof mine === 'string' ? [{ edit, key, field, base, mine }] : []
  })
}

function setBase({ edit, key, field }: TextChange, base: string): void {
  edit.bases![key] = { ...edit.bases![key], [field.name]: base }
}

/** Groups the changes of texts into runs, in which each change is based on the result of the previous one. */
function runsOf(edits: Edit[]): TextChange[][] {
  const runs: TextChange[][] = []
  for (const change of edits.flatMap(textChangesIn)) {
    const run = runs.filter(([first]) => first!.key === change.key).at(-1)
    if (run?.at(-1)!.mine === change.base) run.push(change)
    else runs.push([change])
  }
  return runs
}

/**
 * Merges the room's changes of texts into the pending edits, also into those that are in flight. The room's text cannot build on an edit
 * that `isOnItsWay`, however alike the two are.
 */
export function mergeTexts(pending: Pending, validText: ValidText, isOnItsWay: (edit: Edit) => boolean): void {
  for (const run of runsOf(pending.edits)) {
    const { edit, key, field, base } = run[0]!
    const last = run.at(-1)!
    const isFirst = pending.edits.find(({ patch }) => key in patch) === edit
    const theirs = (isFirst ? validText(key) : undefined) ?? pending.tryView(key, edit)?.[field.name]
    if (typeof theirs !== 'string' || theirs === base) continue
    // The room's text continues the user's only if it has a text that this page has sent, perhaps with other people's changes on top.
    const sent = run
      .filter((change) => pending.mayBeSent(change.edit) && !isOnItsWay(change.edit))
      .map((change) => change.edit.sentTexts?.[key] ?? { base, mine: change.mine })
    if (sent.some(({ mine }) => mine === theirs)) continue // only an ack is missing
    const isIn = (other: string, text: (typeof sent)[number]) =>
      includesChanges(field.clean(text.base), text.mine, field.clean(other), field)
    const stored = sent.reverse().find((text) => isIn(theirs, text) && !isIn(base, text))
    const { text, hasConflict, lost } = mergeText(stored?.mine ?? field.clean(base), last.mine, field.clean(theirs), field)
    for (const change of run) {
      if (pending.mayBeSent(change.edit)) change.edit.sentTexts = { [key]: { base, mine: change.mine }, ...change.edit.sentTexts }
      change.edit.patch[key] = { ...change.edit.patch[key], [field.name]: text }
      setBase(change, change.edit === edit ? theirs : text)
    }
    if (hasConflict) last.edit.lost = { ...last.edit.lost, [key]: [last.edit.lost?.[key], lost].filter(Boolean).join('\n') }
    pending.onChange(key)
  }
}

/**
 * Runs after an edit was acknowledged and has left the pending edits. If a text was merged while the edit was in flight, the edit has
 * overwritten the other change, so this adds an edit that restores it.
 */
export function rebaseTextsAfterAck(pending: Pending, edit: Edit, sent: Patch, validText: ValidText): void {
  const nextOf = (key: string) => pending.edits.flatMap(textChangesIn).find((change) => change.key === key)
  for (const { key, field, mine } of textChangesIn(edit)) {
    const stored = pending.confirmed.get(key)?.[field.name]
    if (typeof stored !== 'string') continue
    const valid = validText(key) ?? stored
    const isLast = !pending.edits.some(({ patch }) => key in patch && ('_exists' in patch[key]! || field.name in patch[key]!))
    if (isLast && stored === sent[key]?.[field.name] && (stored !== mine || stored !== valid))
      pending.add({ [key]: { [field.name]: mine } })
    const next = nextOf(key)
    if (next) setBase(next, valid)
  }
}

export function conflictOf(key: string, words: string): Refusal {
  return { key, field: textFieldOf(key)?.name, rule: 'conflict', problem: 'someone else has changed the same sentence', words }
}

/** Adds the user's words to the first refusal of each of the editor's texts. */
export function withWords(edit: Edit, refusals: Refusal[]): Refusal[] {
  if (!edit.fromEditor) return refusals
  const reported = new Set<string>()
  return refusals.map((refusal) => {
    if (refusal.rule === 'html') return refusal // only markup was removed
    const field = textFieldOf(refusal.key)
    const text = field && edit.patch[refusal.key]?.[field.name]
    if (!field || typeof text !== 'string' || !refusesText(refusal, field) || reported.has(refusal.key)) return refusal
    reported.add(refusal.key)
    const words = stripMarkup(text, field)
    // The editor rewrites the markup of a text that is merely opened.
    const base = edit.bases?.[refusal.key]?.[field.name]
    const isUnchanged = typeof base === 'string' && stripMarkup(base, field) === words
    return words && !isUnchanged ? { ...refusal, words } : refusal
  })
}

const refusesText = ({ field }: Refusal, { name }: TextField) => !field || field === name

/** Returns the words of an acknowledged edit that the room does not have, apart from the texts that it has `refused`. */
export function lostWords(pending: Pending, edit: Edit, refused: Refusal[] = []): Refusal[] {
  const refusals: Refusal[] = []
  for (const [key, words] of Object.entries(edit.lost ?? {})) {
    refusals.push(conflictOf(key, words))
  }
  for (const { key, field, mine } of textChangesIn(edit)) {
    if (pending.confirmed.get(key) || pending.edits.some(({ patch }) => key in patch)) continue
    if (refused.some((refusal) => refusal.key === key && refusesText(refusal, field))) continue
    const words = stripMarkup(mine, field)
    if (words) refusals.push({ key, field: field.name, rule: 'deleted', problem: 'someone else has deleted the shape', words })
  }
  return refusals
}
