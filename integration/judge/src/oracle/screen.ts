// The oracle of a page: it shows the room, and it is sent nothing that the room has refused.
import { isBufferDelta } from '@woven-ecs/canvas-store'
import { blankBoard, boardKey } from '../app'
import type { Page } from '../browser/page'
import type { Mode } from '../modes'
import { differences, equal, hasEntity, idOf, isKnown, isLink, json, kindOf, mapValues } from '../view'
import type { Difference, Patch } from '../view'
import type { ScreenFinding } from './findings'
import type { Moment, Timeline } from './timeline'

/** The module must show a link to a missing entity as null. */
const withoutDanglingLinks = (view: Patch) => mapValues(view, (fields) => mapValues(fields, (value, name) => (isLink(name) && !hasEntity(view, value) ? null : value)))

export function screenFindings(page: Page, timeline: Timeline, mode: Mode): ScreenFinding[] {
  const room = timeline.now
  // A missing entity is a finding of its own, and no page can link to it.
  const followsFromMissing = ({ field, actual, expected }: Difference) => isLink(field) && actual === null && hasEntity(room.view, expected) && !hasEntity(page.view, expected)
  const found = differences(page.view, { [boardKey]: blankBoard, ...(page.traits.module ? withoutDanglingLinks(room.view) : room.view) }).filter((difference) => !followsFromMissing(difference))
  return found.map((difference) => ({ ...difference, page, room, timeline, mode }))
}

/** Describes the values in a page's log that no recent state of the room and no taken patch has, and forged presence. */
export function leaks(page: Page, recent: Moment[], taken: Patch[]): string[] {
  const sources = [...recent.flatMap(({ snapshot, view }) => [snapshot.state, view]), ...taken]
  const isSound = (key: string, field: string, value: unknown) => {
    if (field === '_version' || sources.some((patch) => equal(patch[key]?.[field], value))) return true
    if (isBufferDelta(value) && taken.some((patch) => patch[key]?.[field])) return true
    if (field === '_exists') return recent.some(({ view }) => key in view === value)
    // An update of a missing component shows nothing.
    return recent.some(({ view }) => !view[key] || !(field in view[key]))
  }
  const found: string[] = []
  for (const { sent, documentPatches = [], ephemeralPatches = [] } of page.log) {
    if (sent) continue
    // A page applies the patches of one message together.
    const merged: Patch = {}
    for (const patch of documentPatches) for (const key in patch) merged[key] = { ...merged[key], ...patch[key] }
    for (const [key, data] of Object.entries(merged)) {
      for (const field in data) if (isKnown(key) && !isSound(key, field, data[field])) found.push(`${page.name} was sent ${key} ${field} ${json(data[field])}`)
    }
    for (const [key, { userId = idOf(key) }] of ephemeralPatches.flatMap((patch) => Object.entries(patch))) {
      if (kindOf(key) === 'User' && userId !== idOf(key)) found.push(`${page.name} was told that ${idOf(key)} is ${json(userId)}`)
    }
  }
  return found
}
