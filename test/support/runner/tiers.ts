// When a file of tests runs. Its folder decides, unless its name has a tier as a suffix, as in `soak.long.test.ts`.
import { globSync } from 'node:fs'
import { join } from 'node:path'

const folders = {
  quick: ['unit', 'integration', 'conformance', 'compatibility', 'tidy'],
  system: ['sim', 'e2e', 'peers', 'twin'],
  resources: ['fuzz'],
  long: ['bench'],
  // These need the package registry, a container engine or a cluster
  install: ['install'],
  containers: ['containers'],
  kubernetes: ['kubernetes'],
}
export type Tier = keyof typeof folders
export const tiers = Object.keys(folders) as Tier[]

/** Throws for an unknown folder or suffix, so that no file is left out unnoticed. */
export function tierOf(path: string): Tier {
  const suffix = /\.(\w+)\.test\.ts$/.exec(path)?.[1]
  const tier = tiers.find((one) => (suffix === undefined ? folders[one].includes(path.split('/')[1]) : one === suffix))
  if (tier === undefined) throw new Error(`${path} belongs to no tier: see test/README.md`)
  return tier
}

export const filesByTier = (): Map<Tier, string[]> =>
  Map.groupBy(globSync('test/**/*.test.ts', { cwd: join(import.meta.dirname, '../../..') }).sort(), tierOf)
