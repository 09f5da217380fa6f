// The table of allowances: every wrong outcome that the judge accepts, and every situation that it avoids
// because the outcome would be wrong.
//
// An entry is a limit of the published client, or a known fault of Weft. Each has a story in stories/allowances, which
// must fail without the entry. An entry that tests no finding is used by name, in the move that it concerns.
import { blankBoard, boardKey } from './app'
import type { Page } from './browser/page'
import type { RoomFinding } from './oracle/room'
import type { ScreenFinding } from './oracle/screen'
import * as signs from './signs'
import { equal, hasEntity, isLink, kindOf } from './view'

/** The kinds of wrong outcome that an entry can cover. */
export interface Findings {
  room: RoomFinding
  screen: ScreenFinding
  follower: Pick<ScreenFinding, 'key' | 'field' | 'room'>
  /** A page has shown a cycle. */
  cycle: Page
  /** An entity has the wrong author. */
  author: { resent: boolean; actual?: string }
}

export type Allowance = { [K in keyof Findings]?: (finding: Findings[K]) => unknown } & {
  /** How a wrong screen is put right, after which it is judged again. By default, the page starts afresh. */
  remedy?: 'none' | 'move the cursor'
} & ({ /** The first cell of its row in docs/guarantees.md. */ limit: string } | { fault: string })

export type Name = keyof typeof table

export const table = {
  'dangling-link': {
    limit: 'a reference names an entity that is gone',
    screen: ({ field, actual, expected, room }) => isLink(field) && !hasEntity(room.view, actual) && !hasEntity(room.view, expected),
    remedy: 'none',
  },
  'deletion-cancelled': { limit: 'a page removes an entity whose creation was unacknowledged when its connection ended' },
  'migrated-field': {
    limit: 'a page edits a component that is stored under an older `_version`',
    room: ({ field, actual, expected, cause }) => field === 'width' && actual === Number(expected) * 10 && cause.kind === 'edit' && cause.author !== 'server',
    screen: ({ field, actual, expected, room }) => field === 'width' && expected === Number(actual) * 10 && room.kind === 'edit' && room.author !== 'server',
  },
  'older-version-unchecked': { limit: 'a component of an older `_version` has a value outside its type' },
  'undo-forgets-deletion': { limit: 'a page undoes its edit of a component that someone has deleted since' },
  'undo-makes-cycle': { limit: 'a page undoes a move, and the earlier parent is now inside the frame' },
  'initial-state': { limit: 'a page without persistence has an `initialState`' },
  'initial-state-unsent': { limit: 'a page with persistence edits a component that it has only from `initialState`' },
  'reload-loses-writes': { limit: 'a page with persistence is reloaded within a second of a change' },
  'resync-before-first-frame': { limit: 'a page is asked to resync before its first frame' },
  'buffered-edit-overtaken': { limit: 'the connection ends while an edit waits to be sent' },
  'singleton-stays': {
    limit: 'a page shows a singleton that the room lacks',
    screen: ({ key, field, room }) => key === boardKey && !(field in (room.snapshot.state[key] ?? {})),
    room: ({ key, field, expected, unchanged, before, cause }) => {
      if (key !== boardKey || (cause.kind !== 'resync' && cause.kind !== 'restore')) return false
      return field === '_exists' ? !expected : expected === blankBoard[field] && (unchanged || !(field in (before.snapshot.state[key] ?? {})))
    },
  },
  'singleton-undone': { limit: 'a page undoes its first edit of a singleton while it is offline' },
  tug: { limit: 'two people change one field within a fifth of a second', screen: signs.crossedInBuffer },
  'offline-edit-masks': { limit: 'someone changes a field just as a page returns that changed it offline', screen: signs.maskedByOfflineEdit },
  'deltas-cross': { limit: 'a page changes a buffer before it has the change that someone else has made', screen: signs.deltaMetOtherList },
  'frames-cross': { limit: 'two pages, or a page and a backend, put two frames into each other within one round trip', cycle: signs.linksCrossed },
  'correction-cut-off': {
    limit: 'the connection ends before a refused or crossed edit is corrected',
    screen: (finding) => signs.leftUnjudged(finding.page, finding.key, finding.field) || signs.suppliedUnshownEdit(finding),
    room: signs.suppliedUncorrectedEdit,
  },
  'export-of-lost-edits': { fault: 'Without a write-ahead log, an export holds edits that are not stored yet. If a crash loses those, pages differ from the room once the export is put back.' },
  'forged-resync-after-crash': { fault: 'For ten minutes after a loss, the answer to a resync is taken from any role.' },
  'resent-entity-has-no-author': { fault: "An entity that a page brings back after a loss is nobody's.", author: ({ resent, actual }) => resent && !actual },
  'link-lost-on-return': {
    fault: 'A page that deletes an entity loses its links to the entity. If the entity is back when the page returns, the links are not always sent again.',
    screen: signs.returnedToOwnDeletion,
  },
  'idle-page-uncorrected': {
    fault: 'Without a rules file, a page that returns with offline edits is corrected only after its next message.',
    screen: ({ page, key, field, expected, mode }) => !mode.rules && !mode.roles && (key in page.returnedWith || (isLink(field) && hasEntity(page.returnedWith, expected))),
    remedy: 'move the cursor',
  },
  'deletion-after-whole': {
    fault: 'A page ignores a deletion that follows the whole component between two frames, and cannot supply it after a loss. Only after its own corrections does the server repeat the deletion.',
    screen: (finding) => signs.deletionCancelled(finding) || signs.cancelledDeletionLost(finding),
    room: ({ key, field, actual, unchanged, returned, answer }) => field === '_exists' && actual && unchanged && returned?.page.cancelled.has(key) && !answer?.[key],
  },
  'unset-field-uncorrected': {
    fault: 'If the room has no value for a field, a refused offline edit of that field is corrected only after the next message of its page.',
    screen: ({ page, key, field, room }) => page.returnedWith[key]?.[field] !== undefined && signs.lacks(room, key, field),
    remedy: 'move the cursor',
  },
  'whole-component-incomplete': {
    fault: "A socket's whole component that lacks a field, or has a delta, is passed on as it is. Pages then reset the field, or show NaN.",
    screen: signs.gotIncompleteComponent,
  },
  'delta-on-indexed-object': { fault: 'If a list is stored as an object of indices, the room applies a delta to an empty list, while pages apply it to the values.' },
  'refused-edit-resent': {
    fault: 'A lost component comes back with the offline edits of the page that supplies it, even if its role forbids them.',
    room: ({ key, field, actual, before, returned, answer, mode }) => mode.roles && !before.view[key] && returned?.pending[key]?.[field] !== undefined && equal(actual, answer?.[key]?.[field]),
  },
  'refused-edit-hides-loss': {
    fault: 'A page cannot supply a lost value that it has overwritten offline, so the value stays lost if that edit is refused.',
    room: (finding) => signs.hiddenByRefusedEdit(finding) || signs.hiddenInEarlierAnswer(finding),
  },
  'unbound-link-stored': {
    fault: "Under roles, pages are sent null for an arrow's link to a deleted shape. After a loss they supply that null, and the room stores it.",
    room: ({ key, field, actual, expected, before, returned, answer, mode }) =>
      mode.roles && kindOf(key) === 'Pin' && field === 'to' && actual === null && answer?.[key]?.to === null && ![returned?.held?.view ?? {}, before.view].every((view) => hasEntity(view, expected)),
  },
  'answer-crosses-change': {
    fault: "If a component is created or deleted for a page while the page's answer to a resync is on its way, the page is not always corrected.",
    screen: signs.answerCrossedChange,
  },
  'correction-resets-offline-edit': {
    fault: 'After a resync, a page may be sent a whole component while it still ignores its offline edits, and then resets the edited fields.',
    screen: signs.resetByWholeCorrection,
  },
  'answer-correction-ignored': {
    fault: "If a page's answer to a resync closes a cycle with its own offline edit, the page ignores the correction, which is not sent again.",
    screen: signs.ignoredClearedLink,
  },
  'update-hides-deletion': {
    fault: 'A returning page may get an update of a component whose deletion the room has lost. It then neither supplies the deletion nor is sent the component.',
    screen: signs.answeredWithUpdateOfDeleted,
  },
  'pending-component-as-update': {
    fault: 'A component with a pending correction is sent as an update after a resync, even to a page that lacks it. The page gets it whole only after its next message.',
    screen: signs.gotUpdateOfDeleted,
    remedy: 'move the cursor',
  },
  'refused-deletion-confirms': {
    fault: "A refused offline deletion in a page's answer counts as confirming the room's older tombstone, so a page that saw less cannot supply the component.",
    room: signs.deletionConfirmed,
  },
  'locked-edit-hides-entity': {
    fault: 'If a page has put a lost entity on a locked layer offline, and its role applies to its answer, the whole entity is refused and not only that edit.',
    room: signs.suppliedIntoLock,
  },
  'refused-new-field-resent': {
    fault: "If the room has no value for a refused field, the correction resets the screen but not the page's stored copy. After a loss, the page may supply the refused value.",
    room: signs.suppliedRefusedNewField,
    screen: signs.hidesRefusedNewField,
  },
  'link-before-entity': {
    fault: 'A link is not sent again when a page or a script creates its entity for the first time, so open pages keep null.',
    screen: signs.entityCameAfterLink,
  },
  'cycle-on-return': {
    fault: "A returning page may show a cycle of its own link and the room's links, until its correction takes effect.",
    cycle: signs.returnedIntoCycle,
  },
  'two-losses': {
    fault: 'If two pages supply one component after different losses, the older state may win.',
    room: signs.suppliedAfterTwoLosses,
  },
  'correction-resent-as-deletion': {
    fault: 'A page that supplies a component in vain is sent its deletion. After another loss the page supplies that deletion, which keeps out the copies of other pages.',
    room: signs.keptOutByCorrection,
  },
  'singleton-edit-unshown': {
    fault: "A page that has stored a singleton's deletion forgets its offline edit of the singleton when it reloads. The room takes the edit, but does not always send it back.",
    screen: ({ page, key, field, actual, expected, timeline }) =>
      key === boardKey && actual === blankBoard[field] && equal(expected, page.returnedWith[key]?.[field]) && timeline.moments.some(({ snapshot }) => snapshot.state[key]?._exists === false),
  },
  'removed-field-stays': {
    fault: 'A restore or a loss can take a field from a component. A diff, a resync and the change stream may not say so, and one side keeps the value.',
    screen: ({ page, key, field, timeline }) => page.log.some(({ type, unsent }) => type === 'resync' || (key in unsent && !(field in unsent[key]))) && timeline.moments.some((moment) => signs.lacks(moment, key, field)),
    follower: ({ key, field, room }) => signs.lacks(room, key, field),
    room: ({ key, field, unchanged, before, returned }) => signs.lacks(returned?.held, key, field) || (returned && unchanged && signs.lostAField(before, key)),
  },
  'update-in-place-of-whole': {
    fault: 'A page that has edited a component offline gets its creation as an update, and so cannot supply that creation after a loss.',
    room: ({ key, field, expected, answer }) => field === '_exists' && expected && answer?.[key] && !('_exists' in answer[key]),
  },
} satisfies Record<string, Allowance>
