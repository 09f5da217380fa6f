// The course of the stories with roles: the events of the other stories, first those that lose nothing.
import fs from 'node:fs'
import path from 'node:path'
import { defineCanvasComponent } from '@woven-ecs/canvas-store'
import { field } from '@woven-ecs/core'
import { allComponents } from '../app'
import { events, programme } from '../events'
import type { Batch } from '../events'
import { Random } from '../random'
import { schemaOf } from '../rules/app'
import type { Mode } from '../site'
import { takeStep } from '../steps'
import { roleSteps } from './steps'
import type { RoleStory } from './story'
import { rules } from './verdict'

/** The site of each mode that has roles. */
export const roleSites = new Map<string, Mode>([
  ['roles', 'single'],
  ['roles-cluster', 'cluster'],
])

/** The most steps between two events. */
const mostSteps = 30

const User = defineCanvasComponent({ name: 'User', sync: 'ephemeral' }, { userId: field.string().max(16) })
const schema = schemaOf([...Object.values(allComponents), User])

export async function playWithRoles(batch: Batch<RoleStory>, number: number, without: string[]) {
  const { site } = batch
  const walk = () =>
    batch.each(async (story) => {
      for (let n = story.random.below(mostSteps); n >= 0; n--) await takeStep(story, roleSteps, without)
    })
  const file = path.join(site.newFolder(), 'rules.yaml')
  fs.writeFileSync(file, JSON.stringify({ schema, ...rules }))
  site.moreFlags = [0, 1].map(() => ['--rules-file', file])
  await site.open()
  await batch.each((story) => story.begin(!without.includes('follow')))
  for (const name of ['restart', 'backUp', ...new Random(~number).shuffled(programme[site.mode])] as const) {
    if (batch.stories.every((story) => story.failure)) return
    await walk()
    if (without.includes(name)) continue
    await batch.each((story) => story.beforeEvent(name))
    await events[name](batch)
  }
  await walk()
  await batch.each((story) => story.end())
}
