// What one user expects of undo and redo.

import { assertAlike, differences, isArrow, isNear, type Screen } from './screen'

/** The user's screen around a gesture. It is missing if others had touched the gesture's shapes when it was taken back. */
type Step = { before: Screen; after: Screen } | undefined

/** Returns the shapes of a step, without the arrows that have only followed them. */
function shapesOf(before: Screen, after: Screen): string[] {
  const changed = differences(before, after)
  const own = changed.filter((id) => !isArrow(before[id]) || !after[id])
  return own.length > 0 ? own : changed
}

export class Steps {
  readonly undo: Step[] = []
  readonly redo: Step[] = []

  /** Notes a gesture, and reports whether it has changed the screen. */
  add(before: Screen, after: Screen): boolean {
    if (differences(before, after).length === 0) return false
    this.undo.push({ before, after })
    this.redo.length = 0
    return true
  }

  /** Checks that an undo or a redo has taken back the last step and nothing else. It reports whether the screens can tell. */
  check(kind: 'undo' | 'redo', before: Screen, after: Screen): boolean {
    if (this[kind].length === 0) {
      assertAlike(after, before, `there was nothing to ${kind}`)
      return true
    }
    const step = this[kind].pop()
    const opposite = kind === 'undo' ? this.redo : this.undo
    const shapes = step ? shapesOf(step.before, step.after) : []
    const touched = step ? differences(step.after, before) : []
    if (!step || shapes.some((id) => touched.includes(id))) {
      opposite.push(undefined)
      return false
    }
    const expected = touched.length === 0 ? step.before : { ...before }
    for (const id of shapes) expected[id] = step.before[id]
    // On a board that has changed since, the arrows at the step's shapes may take new ways. A fresh page checks those.
    const boxes = touched.length === 0 ? [] : shapes.flatMap((id) => [before[id], after[id]]).flatMap((sight) => (sight ? [sight.edges] : []))
    for (const [id, sight] of Object.entries(after)) if (isArrow(sight) && expected[id] && boxes.some((box) => isNear(sight!, box, 30))) expected[id] = sight
    assertAlike(after, expected, `the ${kind} has not taken back just the user's last step`)
    opposite.push({ before, after })
    return true
  }
}
