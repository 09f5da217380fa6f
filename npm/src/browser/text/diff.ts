// The differences between two lists of strings.
import { diffIndices } from 'node-diff3'

/** The items `from` up to `to` of the old list have become the items `start` up to `end` of the next. */
export interface Hunk {
  from: number
  to: number
  start: number
  end: number
}

/** Shrinks a hunk, by default the whole lists, by the items that both sides have at its start and at its end. */
export function trimHunk(
  old: ArrayLike<string>,
  next: ArrayLike<string>,
  hunk: Hunk = { from: 0, to: old.length, start: 0, end: next.length },
): Hunk {
  let { from, to, start, end } = hunk
  while (from < to && start < end && old[from] === next[start]) {
    from++
    start++
  }
  while (from < to && start < end && old[to - 1] === next[end - 1]) {
    to--
    end--
  }
  return { from, to, start, end }
}

/** Returns the hunks between the items of a longest common subsequence. */
export function hunksOf(old: string[], next: string[]): Hunk[] {
  const { from, to, start, end } = trimHunk(old, next)
  return diffIndices<string>(old.slice(from, to), next.slice(start, end)).map(
    ({ buffer1: [oldIndex, removed], buffer2: [nextIndex, added] }) => ({
      from: from + oldIndex,
      to: from + oldIndex + removed,
      start: start + nextIndex,
      end: start + nextIndex + added,
    }),
  )
}

/** Returns the indexes of a longest common subsequence in both lists. It leaves out empty strings, which would match by chance. */
export function matchesOf(old: string[], next: string[]): [number, number][] {
  const filled = (list: string[]) => [...list.keys()].filter((index) => list[index])
  const oldIndexes = filled(old)
  const nextIndexes = filled(next)
  const matches: [number, number][] = []
  let i = 0
  let j = 0
  for (const { from, to, end } of [...hunksOf(old.filter(Boolean), next.filter(Boolean)), { from: oldIndexes.length, to: 0, end: 0 }]) {
    while (i < from) matches.push([oldIndexes[i++]!, nextIndexes[j++]!])
    i = to
    j = end
  }
  return matches
}
