// The moves that stop, kill and restore the site.
import fs from 'node:fs'
import path from 'node:path'
import { need } from '../failure'
import { ProcessSite } from '../site/processes'
import type { Story } from '../story'
import { equal, viewOf } from '../view'
import { shutOut } from './barriers'
import { move } from './move'
import { clusterOf, store } from './storing'

/** Plays an outage after which the pages are offline. `expect` tells the oracle of the losses; by default there are none. */
async function interrupt(story: Story, fault: () => Promise<void>, expect = () => story.oracle.reopened(story.now, 'restart')): Promise<void> {
  await story.everybodyLeaves()
  story.network.cut()
  await fault()
  await story.site.start()
  await expect()
  await store(story)
}

/** Plays an outage that loses nothing, and after which the clients reconnect by themselves. */
async function survive(story: Story, kind: 'restart' | 'crash', fault: () => Promise<void>): Promise<void> {
  await story.showTabs()
  if (kind === 'crash') story.oracle.timeline.loseHistory()
  await fault()
  await story.site.start()
  if (kind === 'crash' && story.oracle.timeline.unstored) await clusterOf(story).rewritten()
  await story.oracle.reopened(story.now, kind)
  await store(story)
}

/** A node with a write-ahead log must come back from a kill as from a clean stop. */
async function findLoss({ oracle, backend, site, mode, now }: Story): Promise<void> {
  if (site.wal) return oracle.reopened(now, 'restart')
  await oracle.reopened(oracle.timeline.find(await backend.document(), mode.site !== 'cluster'))
}

export const dropLog = move(
  'the node runs without a write-ahead log',
  async ({ site }) => {
    need(site.wal, 'that needs one node with a log')
    await site.stop()
    site.wal = ''
    await site.start()
  },
  true,
)

export const restart = move('every node is restarted, and the pages reconnect by themselves', (story) => survive(story, 'restart', () => story.site.stop()))

export const stop = move('every node is stopped and started', (story) => interrupt(story, () => story.site.stop()))

export const crash = move('every process is killed and started', (story) => interrupt(story, () => story.site.kill(), () => findLoss(story)))

export const crashAndClockStep = move('every process is killed, and finds its files dated in the future', (story) => {
  const { site } = story
  const fault = async () => {
    await site.kill()
    const ahead = new Date(Date.UTC(2090, 0))
    for (const file of fs.readdirSync(site.store)) if (file.endsWith('.json')) fs.utimesSync(path.join(site.store, file), ahead, ahead)
  }
  return interrupt(story, fault, () => findLoss(story))
})

/** The model does not take bans and grants back in time. */
const needNoMeasures = ({ pages }: Story) => need(!pages.some((page) => page.banned || page.grant), 'a ban or a grant is in effect')

export const backUp = move('the room is exported', async (story) => {
  needNoMeasures(story)
  story.backup = { folder: story.site.newFolder(), moment: story.now }
  await story.site.export(story.backend.room, story.backup.folder)
  if (story.mode.site !== 'cluster') story.oracle.timeline.stored()
})

/** Replaces the store by an empty store, which `recover` fills from the latest export. */
function loseStore(story: Story, kind: 'crash' | 'import', recover: (folder: string) => void | Promise<void>): Promise<void> {
  const { site, backup } = story
  need(backup && !story.mode.archive, 'that needs an export, and no archive')
  needNoMeasures(story)
  story.allowances.avoid('export-of-lost-edits', backup.moment.lost)
  const fault = async () => {
    await site.kill()
    site.store = site.newFolder()
    site.wal &&= site.newFolder()
    await recover(backup.folder)
  }
  return interrupt(story, fault, () => story.oracle.reopened(backup.moment, kind))
}

export const importBackup = move('the store is lost, and the export is imported', (story) =>
  loseStore(story, 'import', async (folder) => {
    await story.site.start()
    await story.site.import(story.backend.room, folder)
  }),
)

export const serveBackup = move('the store is lost, and the export is served as the data folder', (story) => {
  need(story.mode.site !== 'cluster', 'a cluster has no data folder')
  return loseStore(story, 'crash', (folder) => fs.cpSync(folder, story.site.store, { recursive: true }))
})

/** The nodes replay the logs of their rooms, and must come to the verdicts that the other file gave. */
export const killNodes = move('both nodes are killed, and each starts with the rules of the other', (story) => {
  const site = clusterOf(story)
  return interrupt(story, async () => {
    await site.stop('SIGKILL')
    site.variants.reverse()
  })
})

export const killNode = move('node {number} is killed and started', (story, node) => {
  const site = clusterOf(story)
  return survive(story, 'restart', () => site.stop('SIGKILL', [site.nodes[node % 2]]))
})

export const rollBackRedis = move('Redis is rolled back under running nodes', (story) => {
  const site = clusterOf(story)
  return survive(story, 'crash', () => site.killRedis())
})

async function emptyRedis(site: ProcessSite): Promise<void> {
  await site.killRedis()
  site.store = site.newFolder()
}

export const loseRedisAlone = move('Redis is emptied under running nodes', (story) => {
  const site = clusterOf(story, true)
  return survive(story, 'crash', () => emptyRedis(site))
})

export const raiseBarriers = move('the backend bans a client, revokes another and deletes a copy, and the archive catches up', async (story) => {
  story.checkBarriers = await shutOut(story, clusterOf(story, true))
  await store(story)
})

/** Returns an outage of a cluster with an archive. Clients that are shut out just before it must stay out. */
function keepingBarriers(fault: (site: ProcessSite) => Promise<void>, expect?: (story: Story, site: ProcessSite, barriersHold: () => Promise<boolean>) => Promise<void>) {
  return async (story: Story) => {
    const site = clusterOf(story, true)
    const checkBarriers = await shutOut(story, site)
    await story.everybodyLeaves()
    await story.settle()
    await interrupt(story, () => fault(site), expect && (() => expect(story, site, () => checkBarriers().then(() => true, () => false))))
    await checkBarriers()
  }
}

export const loseRedis = move('every process is killed, and Redis is emptied', async (story) => {
  const site = clusterOf(story, true)
  await interrupt(story, () => site.kill().then(() => emptyRedis(site)), () => findLoss(story))
  await story.checkBarriers?.()
  story.checkBarriers = undefined
})

export const stopAndLoseRedis = move('every node is stopped, and Redis is emptied', keepingBarriers((site) => site.stop().then(() => emptyRedis(site))))

export const goCold = move('everybody leaves, and the room leaves Redis', keepingBarriers((site) => site.cold()))

export const crashBehindArchive = move(
  'every process is killed, and Redis loses writes that the archive has',
  keepingBarriers(
    (site) => site.archived().then(() => site.kill()),
    async ({ backend, oracle, now }, site, barriersHold) => {
      await site.archived()
      await site.eventually(async () => equal(viewOf((await backend.document()).state), now.view))
      await site.eventually(barriersHold)
      await oracle.reopened()
    },
  ),
)
