// The table of allowances: every wrong outcome that the judge accepts, and every situation that it avoids
// because the outcome would be wrong.
//
// An entry is a limit of the published client, a known fault of Weft, or a choice that the manual leaves to the server. A wrong
// outcome that the browser module does not prevent is a fault. The text of a limit or a fault is the first cell of its row in
// the manual. Each entry has a story in stories/allowances, which must fail without the entry. An entry that tests no finding
// is used by name, in the move or the oracle that it concerns.
import { blankBoard, boardKey } from './app'
import type { Findings } from './oracle/findings'
import * as signs from './signs'

export type Allowance = { [K in keyof Findings]?: (finding: Findings[K]) => unknown } & {
  /** How a wrong screen is put right, after which it is judged again. By default, the page starts afresh. */
  remedy?: 'none' | 'move the cursor'
} & ({ limit: string } | { fault: string } | { choice: string })

export type Name = keyof typeof table

export const table = {
  'dangling-link': {
    limit: 'a reference names an entity that is gone',
    screen: signs.onlyDangles,
    remedy: 'none',
  },
  'deletion-cancelled': { limit: 'a page removes an entity whose creation was unacknowledged when its connection ended' },
  'migrated-field': {
    limit: 'a page edits a component that is stored under an older `_version`',
    room: ({ field, actual, expected, cause }) => field === 'width' && actual === Number(expected) * 10 && cause.kind === 'edit' && cause.author !== 'server',
    screen: ({ key, field, actual, expected, room }) => field === 'width' && expected === Number(actual) * 10 && signs.writtenByPage(room, key, field),
  },
  'offline-edit-of-replaced': {
    limit: 'a page edits a component offline, which is put back in an older `_version` or with fewer fields',
    screen: signs.gotReplacementAsUpdate,
    remedy: 'move the cursor',
  },
  'undo-forgets-deletion': { limit: 'a page undoes its edit of a component that someone has deleted since' },
  'undo-makes-cycle': { limit: 'a page undoes the move of a frame whose earlier parent is now inside that frame' },
  'undone-field-sent': {
    limit: 'a page undoes back to a component that lacks a field, while its edit of that field is unacknowledged',
    screen: signs.sentUndoneField,
  },
  'initial-state': { limit: 'a page without persistence has an `initialState`' },
  'initial-state-unsent': { limit: 'a page with persistence edits a component that it has only from `initialState`' },
  'reload-loses-writes': { limit: 'a page with persistence is reloaded within a second of a change' },
  'resync-before-first-frame': { limit: 'a page is asked to resync before its first `store.sync`' },
  'buffered-edit-overtaken': { limit: 'the connection ends while an edit waits to be sent' },
  'singleton-stays': {
    limit: 'a page shows a singleton that the room lacks',
    screen: ({ key, field, room }) => key === boardKey && !(field in (room.snapshot.state[key] ?? {})),
  },
  'singleton-unstored': {
    limit: "a page with persistence edits a singleton of a deleted room, and is reloaded before Weft's correction",
    screen: ({ page, key, field, actual }) => key === boardKey && page.loadedDeletedSingleton && actual === blankBoard[field],
  },
  'singleton-in-part': {
    limit: 'the room has only some edits of a singleton, and a page with persistence is reloaded',
    screen: ({ page, key, field, actual, room }) => key === boardKey && page.loadedWithoutSingleton && key in room.view && !room.snapshot.state[key]._exists && actual === blankBoard[field],
  },
  'singleton-masked': {
    limit: 'a page with persistence reconnects with an edit of a singleton that the room has lost, gets the singleton back, and is reloaded',
    screen: ({ page, key, field, actual }) => key === boardKey && page.loadedWithoutFields.includes(field) && actual === blankBoard[field],
  },
  'singleton-deletion-lost': { limit: 'a page edits a singleton of a deleted room, and the room then loses the deletion', screen: signs.editHidDeletedSingleton },
  'singleton-undone': { limit: 'a page undoes its first edit of a singleton while it is offline' },
  tug: { limit: 'two people change one field within a fifth of a second', screen: signs.crossedInBuffer },
  'offline-edit-masks': { limit: 'a page reconnects with an offline edit just as someone else changes the same field', screen: signs.maskedByOfflineEdit, room: signs.suppliedMaskingEdit },
  'deltas-cross': { limit: "a page changes a buffer before it has received someone else's change of that buffer", screen: signs.deltaMetOtherList },
  'frames-cross': { limit: 'two pages, or a page and a backend, put two frames into each other within one round trip', cycle: signs.linksCrossed },
  'correction-cut-off': {
    limit: "the connection ends before Weft has corrected a page's refused or conflicting edit",
    screen: (finding) => signs.leftUnjudged(finding.page, finding.key, finding.field) || signs.suppliedUnshownEdit(finding) || signs.missedWholeSingleton(finding),
    room: signs.suppliedUncorrectedEdit,
  },
  'export-of-lost-edits': { limit: 'you import an export with edits that Redis lost right after the export' },
  'deletion-unseen': {
    limit: 'a page receives a component and its deletion between two calls of `store.sync`, and the room then loses the deletion',
    screen: signs.cancelledDeletionLost,
    room: ({ key, field, actual, unchanged, returned, answer }) => field === '_exists' && actual && unchanged && returned?.page.cancelled.has(key) && !answer?.[key],
  },
  'refused-edit-hides-loss': {
    limit: 'a page has overwritten a lost value with an offline edit that is refused',
    room: (finding) => signs.hiddenByRefusedEdit(finding) || signs.hiddenInEarlierAnswer(finding) || signs.hidLostLock(finding),
  },
  'lost-entity-unlocked': {
    limit: 'a page takes an entity out of a locked layer while offline, and the room has lost that entity',
    room: signs.resentOutsideLock,
  },
  'lost-author-field-edited': {
    limit: 'a page changes the author field of a component while offline, or removes that component, and the room has lost its entity',
    room: signs.hidLostName,
  },
  'lost-entity-relocked': {
    limit: 'a page has brought a lost entity back outside its locked layer, and another page returns that saw it inside',
    room: signs.resentLinkToLock,
  },
  'pinned-to-lost-note': {
    limit: "a page pins an edited entity to a student's note while offline, the room loses the note and the edit, and the student does not return first",
    room: signs.pinnedToLostNote,
  },
  'cycle-on-return': {
    limit: 'a page reconnects with a lost or refused parent that forms a cycle with the parents in the room',
    cycle: signs.returnedIntoCycle,
  },
  'cycle-in-stored-copy': {
    limit: 'an offline page undoes the deletion of a frame, puts the frame into its former child, and is reloaded',
    cycle: ({ page }) => [...page.cycles].every((key) => page.loadedCycles.includes(key)),
  },

  'older-version-unchecked': { fault: 'a component of an older `_version` has a value outside its type' },
  'two-losses': {
    fault: 'a room loses changes twice, and two pages resend the same component',
    room: signs.suppliedAfterTwoLosses,
  },
  'author-returns-last': {
    fault: "a room loses a student's new note with a teacher's edit, and a classmate's page returns first, then the teacher's, then the student's",
    room: (finding) => signs.authorOverrodeLaterCopy(finding, 'teacher'),
  },
  'author-returns-after-assistant': {
    fault: "a room loses a teacher's new note with an assistant's edit, and a student's page returns first, then the assistant's, then the teacher's",
    room: (finding) => signs.authorOverrodeLaterCopy(finding, 'assistant'),
  },
  'author-may-not-edit': {
    fault: "a room loses a new note whose author may not edit it, and a student's page returns first, then the author's, then the teacher's",
    room: signs.authorCouldNotEdit,
  },
  'removed-field-stays': {
    fault: 'a restore removes a field from a component, and the room then loses changes',
    screen: signs.resentRemovedField,
    room: (finding) => {
      const { key, field, unchanged, before, returned } = finding
      return signs.lacks(returned?.held, key, field) || (returned && unchanged && signs.lostAField(before, key)) || signs.removedInEarlierAnswer(finding)
    },
  },
  'singleton-returns': {
    fault: 'a page resends a singleton that a later restore or a recreated room does not have',
    room: ({ key, field, expected, unchanged, before, cause }) => {
      if (key !== boardKey || (cause.kind !== 'resync' && cause.kind !== 'restore')) return false
      return field === '_exists' ? !expected : expected === blankBoard[field] && (unchanged || !(field in (before.snapshot.state[key] ?? {})))
    },
  },

  'value-repaired': { choice: "the repair of a wrong value, and how much of a reckless program's patch is stored" },
  'cycle-broken': { choice: 'the link that is cleared in a cycle' },
  'entity-left-out': { choice: 'the entities that are left out of a full room' },
  'cleared-link-resent': { choice: "whether a link that was cleared in one page's answer comes back with the next answer" },
  'left-out-resent': { choice: 'whether an entity that an import has left out comes back from a page, once it fits' },
} satisfies Record<string, Allowance>
