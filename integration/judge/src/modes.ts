/** A way to run Weft, and with it a kind of story. */
export interface Mode {
  name: string
  /** A simulated node, the binary as one node, or two nodes of the binary with a Redis. */
  site: 'simulated' | 'binary' | 'cluster'
  /** Whether there is an archive, and so a history. */
  archive?: boolean
  /** Whether rules check values, trees and the number of entities. */
  rules?: boolean
  roles?: boolean
  /** Which pages run the browser module: all pages, or those at the even or odd places of the cast. */
  module?: 'all' | 'even' | 'odd'
  /** How many stories CI plays, from seed 0 on. */
  stories: number
}

export const modes: Mode[] = [
  { name: 'single', site: 'simulated', stories: 16 },
  { name: 'single-archive', site: 'simulated', archive: true, stories: 12 },
  { name: 'rules', site: 'simulated', rules: true, stories: 12 },
  { name: 'roles', site: 'simulated', roles: true, stories: 18 },
  { name: 'all', site: 'simulated', archive: true, rules: true, roles: true, stories: 14 },
  { name: 'module', site: 'simulated', module: 'all', stories: 40 },
  { name: 'module-all', site: 'simulated', archive: true, rules: true, roles: true, module: 'all', stories: 60 },
  { name: 'mixed', site: 'simulated', rules: true, module: 'even', stories: 12 },
  { name: 'mixed-all', site: 'simulated', archive: true, rules: true, roles: true, module: 'odd', stories: 16 },
  { name: 'archive', site: 'cluster', archive: true, stories: 3 },
  { name: 'cluster', site: 'cluster', stories: 4 },
  { name: 'rules-cluster', site: 'cluster', rules: true, stories: 2 },
  { name: 'roles-cluster', site: 'cluster', roles: true, stories: 2 },
  { name: 'mixed-cluster', site: 'cluster', roles: true, module: 'odd', stories: 1 },
  { name: 'binary', site: 'binary', stories: 2 },
]

export function modeNamed(name: string): Mode {
  const mode = modes.find((mode) => mode.name === name)
  if (!mode) throw new Error(`there is no mode "${name}"; the modes are ${modes.map((mode) => mode.name).join(', ')}`)
  return mode
}
