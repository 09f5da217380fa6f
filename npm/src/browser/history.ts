// The private parts of the undo history of canvas-store 2.0, and workarounds for the ways in which it ends and squashes steps.
import { fieldGroupOf } from './editor/fields.js'
import { joinEntries } from './patch.js'
import type { Patch } from './patch.js'

interface Step {
  forward: Patch
  inverse: Patch
}

export interface History {
  pendingForward: Patch
  pendingInverse: Patch
  undoStack: Step[]
  redoStack: Step[]
  /** By id, the length that the stack had at a checkpoint. */
  checkpoints: Map<string, number>
  commitPendingDelta(): void
  squashToCheckpoint(id: string): boolean
}

const requiredMembers = [
  'pendingForward',
  'pendingInverse',
  'undoStack',
  'redoStack',
  'checkpoints',
  'commitPendingDelta',
  'squashToCheckpoint',
] as const

export const isKnownHistory = (adapter: object | null): adapter is History => requiredMembers.every((name) => name in (adapter ?? {}))

function joinInOrder(patches: Patch[]): Patch {
  const result: Patch = {}
  for (const [key, entry] of patches.flatMap((patch) => Object.entries(patch))) result[key] = joinEntries(result[key], entry)
  return result
}

/**
 * Patches `squashToCheckpoint`. The store joins the inverses of several steps in the wrong order, so their undo would stop halfway. The
 * patch joins them itself, and gives the store a single step.
 */
function fixSquashing(history: History): void {
  const squash = history.squashToCheckpoint.bind(history)
  history.squashToCheckpoint = (id) => {
    history.commitPendingDelta()
    const steps = history.undoStack.splice(history.checkpoints.get(id) ?? Infinity)
    const forward = joinInOrder(steps.map((step) => step.forward))
    const inverse = joinInOrder(steps.map((step) => step.inverse).reverse())
    for (const key in forward) if (forward[key]!._exists === false && inverse[key]?._exists === false) delete forward[key] // created and deleted within these steps
    if (steps.length > 0) history.undoStack.push({ forward, inverse })
    return squash(id)
  }
}

/** Patches `commitPendingDelta`. The store drops the components that a step leaves unchanged, also if they are one value with a changed one. */
function keepGroupsWhole(history: History): void {
  const commit = history.commitPendingDelta.bind(history)
  history.commitPendingDelta = () => {
    const { pendingForward: forward, pendingInverse: inverse } = history
    const entries = Object.entries(inverse)
    commit()
    const isInStep = ([key, name]: [string, string]) => inverse[key]?.[name] !== undefined
    for (const [key, entry] of entries) {
      if (key in inverse || !Object.keys(entry).some((name) => fieldGroupOf(key, name).some(isInStep))) continue
      forward[key] = { ...entry }
      inverse[key] = entry
    }
  }
}

export function fixHistory(history: History): void {
  fixSquashing(history)
  keepGroupsWhole(history)
}
