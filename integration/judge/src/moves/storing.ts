// What the moves share to decide how far a crash may go back.
import { need } from '../failure'
import { ProcessSite } from '../site/processes'
import type { Story } from '../story'

export function clusterOf({ site, mode }: Story, withArchive = false): ProcessSite {
  need(site instanceof ProcessSite && mode.site === 'cluster' && (mode.archive || !withArchive), `that needs a cluster${withArchive ? ' with an archive' : ''}`)
  return site
}

/** Makes the present the earliest moment that a crash may go back to. One node has just loaded it from its store. */
export async function store(story: Story): Promise<void> {
  if (story.mode.site === 'cluster') await clusterOf(story).save()
  story.oracle.timeline.stored()
}
