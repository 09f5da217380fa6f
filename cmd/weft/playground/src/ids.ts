// Random names and ids.

const moods = [
  'Amber', 'Brave', 'Calm', 'Clever', 'Cosy', 'Curious', 'Dapper', 'Early', 'Gentle', 'Golden', 'Happy', 'Jolly',
  'Keen', 'Kind', 'Lively', 'Lucky', 'Mellow', 'Merry', 'Nimble', 'Plucky', 'Quiet', 'Rosy', 'Sunny', 'Swift',
] as const

const animals = [
  'Badger', 'Beaver', 'Crane', 'Dolphin', 'Falcon', 'Ferret', 'Finch', 'Fox', 'Gecko', 'Hare', 'Heron', 'Ibis',
  'Koala', 'Lark', 'Lynx', 'Marten', 'Otter', 'Owl', 'Panda', 'Puffin', 'Robin', 'Seal', 'Wombat', 'Wren',
] as const

const places = [
  'bay', 'brook', 'cove', 'dune', 'fern', 'field', 'fjord', 'glade', 'grove', 'harbor', 'hill', 'isle',
  'lake', 'meadow', 'moor', 'orchard', 'pine', 'pond', 'reef', 'ridge', 'river', 'shore', 'vale', 'wood',
] as const

/** A whole number from 0 to below `n`, for `n` up to 2^32. */
export function randomBelow(n: number): number {
  return Math.floor((crypto.getRandomValues(new Uint32Array(1))[0]! / 2 ** 32) * n)
}

function pick<T>(list: readonly T[]): T {
  return list[randomBelow(list.length)]!
}

/** A friendly name for a person who has not given one, such as "Merry Otter". */
export function randomPersonName(): string {
  return `${pick(moods)} ${pick(animals)}`
}

/**
 * A name for a new room, easy to read out and hard to hit by accident:
 * two words and six characters, about 40 bits.
 */
export function randomRoomName(): string {
  return `${pick(moods).toLowerCase()}-${pick(places)}-${randomLetters(6)}`
}

/** Letters and digits that are not mistaken for each other. */
export function randomLetters(count: number): string {
  return Array.from({ length: count }, () => pick([...'abcdefghjkmnpqrstuvwxyz23456789'])).join('')
}
