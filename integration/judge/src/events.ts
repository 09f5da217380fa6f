// The events that concern the whole site, and so every story that runs on it.
import fs from 'node:fs'
import path from 'node:path'
import { shutOut } from './barriers'
import type { Copy } from './model'
import type { Page } from './page'
import type { Mode, Site } from './site'
import { editEverywhere, takeSimpleStep } from './steps'
import type { Story } from './story'

/** What a batch needs of a story. */
export type Played = Pick<Story, 'seed' | 'told' | 'checks' | 'failure' | 'tell' | 'check' | 'stored' | 'disconnect' | 'bringBackMost' | 'close'>

interface Outage<S = Story> {
  down: (site: Site) => Promise<void>
  /** What happens before any page returns. */
  repair?: (site: Site) => void | Promise<void>
  /** Tells a story's model what the store has lost. Without it, nothing may be lost. */
  expect?: (story: S) => void | Promise<void>
}

/** Stories that share a site. */
export class Batch<S extends Played = Story> {
  /** The latest export, and what it holds of each story. */
  backup?: { folder: string; copies: Map<Story, Copy> }

  constructor(
    readonly site: Site,
    readonly stories: S[],
  ) {}

  /** Runs a part of each story, unless an earlier one has failed. */
  async each(part: (story: S) => unknown) {
    async function run(story: S) {
      try {
        if (!story.failure) await part(story)
      } catch (error) {
        story.failure = error as Error
        await story.close()
      }
    }
    await Promise.all(this.stories.map(run))
  }

  tell(event: string) {
    return this.each((story) => story.tell(`== ${event}`))
  }

  /** Makes the present the earliest moment that a crash may go back to. One node has just loaded it from its disk. */
  async store() {
    if (!this.site.single) {
      await (this.site.mode === 'archive' ? this.site.archived() : this.site.settle())
      await this.site.saveRedis()
    }
    await this.each((story) => story.stored())
  }

  /** Takes the site down, starts it again, and then lets pages return one by one. */
  async interrupt({ down, repair, expect }: Outage<S>) {
    const online = new Map<S, Page[]>()
    await down(this.site)
    await this.each(async (story) => online.set(story, await story.disconnect()))
    await repair?.(this.site)
    await this.site.start()
    await this.each(async (story) => {
      await expect?.(story)
      await story.check()
    })
    await this.store()
    await this.each((story) => story.bringBackMost(online.get(story)!))
  }
}

type Event = (batch: Batch) => Promise<void>

function outage(name: string, how: Outage): Event {
  return async (batch) => {
    await batch.tell(name)
    await batch.interrupt(how)
  }
}

export async function killAll(site: Site) {
  await site.stop('SIGKILL')
  await site.killRedis()
}

function dateFilesAhead(site: Site) {
  const ahead = new Date(Date.now() + 3600_000)
  for (const file of fs.readdirSync(site.store)) if (file.endsWith('.json')) fs.utimesSync(path.join(site.store, file), ahead, ahead)
}

const findMoment = (story: Story) => story.findMoment()

const restart = outage('every node is stopped and started', { down: (site) => site.stop('SIGTERM') })
const killNodes = outage('kill -9 of every node', { down: (site) => site.stop('SIGKILL') })
const crash = outage('kill -9 of every process: the store loses its latest writes', { down: killAll, expect: findMoment })
const crashAndClockStep = outage('kill -9, and the clock is set back', { down: killAll, repair: dateFilesAhead, expect: findMoment })

/** Returns an event that must lose nothing, and after which the clients reconnect by themselves. */
function survivable(name: string, fault: (site: Site) => Promise<void>): Event {
  return async (batch) => {
    await batch.tell(name)
    await fault(batch.site)
    await batch.site.start()
    await batch.each((story) => story.check())
    await batch.store()
  }
}

/** Returns an event after which running nodes give Redis the documents back, but not the changes that had yet to be archived. */
function survivableLoss(name: string, fault: (site: Site) => Promise<void>): Event {
  return async (batch) => {
    await batch.each((story) => story.mayLoseHistory())
    await survivable(name, fault)(batch)
  }
}

const killNode = survivable('kill -9 of node 0', (site) => site.stop('SIGKILL', [site.nodes[0]]))
const rollBackRedis = survivableLoss('Redis is rolled back under running nodes', (site) => site.killRedis())

const backUp: Event = async (batch) => {
  await batch.tell('export')
  const folder = batch.site.newFolder()
  await batch.site.command('export', '--dir', folder)
  batch.backup = { folder, copies: new Map(batch.stories.map((story) => [story, story.model.room])) }
  // An export of edits that Redis then loses is a history of its own; see docs/guarantees.md.
  if (!batch.site.single) await batch.store()
}

/** Returns an event that replaces the store by an empty one, which `recover` fills from the latest export. */
function loseStore(how: string, recover: (site: Site, folder: string) => void | Promise<void>): Event {
  return async (batch) => {
    const { backup } = batch
    if (!backup) return
    await batch.tell(`the store is lost, and the export is ${how}`)
    await batch.interrupt({
      down: killAll,
      repair: (site) => {
        site.store = site.newFolder()
        return recover(site, backup.folder)
      },
      expect: (story) => story.model.goBack(backup.copies.get(story)!),
    })
  }
}

const importBackup = loseStore('imported', async (site, folder) => {
  await site.start()
  await site.command('import', folder, '--verify')
})

const serveBackup = loseStore('served as the data folder', (site, folder) => fs.cpSync(folder, site.store, { recursive: true }))

async function emptyRedis(site: Site) {
  await site.killRedis()
  site.store = site.newFolder()
}

/** Returns an event before which clients are shut out, and after which they must still be. */
function keepingBarriers(event: Event): Event {
  return async (batch) => {
    const checks = new Map<Story, () => Promise<void>>()
    await batch.each(async (story) => checks.set(story, await shutOut(story)))
    await event(batch)
    await batch.each((story) => checks.get(story)!())
  }
}

/** The most steps between the last moment that is known to be archived and the loss of Redis. */
const mostUnarchived = 30

const loseRedis = keepingBarriers(async (batch) => {
  await batch.store()
  await batch.tell('the archive has everything up to here')
  await batch.each(async (story) => {
    for (let n = story.random.below(mostUnarchived); n >= 0; n--) await takeSimpleStep(story)
  })
  await batch.tell('kill -9 of every node while the pages edit, and Redis is replaced by an empty one')
  await batch.site.freeze()
  await batch.each(editEverywhere)
  await batch.interrupt({ down: killAll, repair: emptyRedis, expect: findMoment })
})

const stopAndLoseRedis = keepingBarriers(
  outage('every node is stopped, and Redis is replaced by an empty one', { down: (site) => site.stop('SIGTERM'), repair: emptyRedis }),
)

const loseRedisAlone = survivableLoss('Redis is replaced by an empty one under running nodes', emptyRedis)

const crashBehindArchive = keepingBarriers(async (batch) => {
  await batch.site.archived()
  await batch.tell('kill -9 of every process: Redis loses writes that the archive has')
  await batch.interrupt({
    down: killAll,
    expect: async (story) => {
      await story.site.archived()
      await story.awaitRecovery()
    },
  })
})

const goCold = keepingBarriers(async (batch) => {
  await batch.tell('everybody leaves, and the room leaves Redis')
  const online = new Map<Story, Page[]>()
  await batch.each(async (story) => online.set(story, await story.disconnect()))
  await batch.site.cold()
  await batch.each((story) => story.check())
  await batch.store()
  await batch.each((story) => story.bringBackMost(online.get(story)!))
})

/** The events by name. */
export const events = {
  ...{ restart, crash, crashAndClockStep, killNodes, killNode, rollBackRedis, backUp, importBackup, serveBackup },
  ...{ loseRedis, stopAndLoseRedis, loseRedisAlone, crashBehindArchive, goCold },
}

/** What every story goes through, in a random order, after a first restart and export. */
export const programme: Record<Mode, (keyof typeof events)[]> = {
  single: ['restart', 'crash', 'crash', 'crashAndClockStep', 'backUp', 'importBackup', 'serveBackup'],
  cluster: ['crash', 'crash', 'killNodes', 'killNode', 'rollBackRedis', 'backUp', 'importBackup'],
  archive: ['loseRedis', 'loseRedis', 'stopAndLoseRedis', 'loseRedisAlone', 'crashBehindArchive', 'goCold', 'killNode', 'rollBackRedis'],
  'single-archive': ['restart', 'restart', 'crash', 'crash', 'crash'],
}
