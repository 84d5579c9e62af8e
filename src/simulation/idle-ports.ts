// The ports that a server must have, but that do nothing in a simulation.
import type { RolePorts } from '../server/prometheus/role-parts.ts'

/** Stands in for the functions of ports that no simulated configuration uses. */
export const unused = (): never => {
  throw new Error('BUG: nothing is configured that needs this')
}

export const idlePorts = {
  resolver: { resolve: async () => [] },
  keys: { sign: unused, newPair: unused, certificate: unused },
  clouds: { aws: unused, azure: unused, google: unused },
  programs: { run: unused },
  prober: { lookUp: unused, connect: unused, get: unused },
  watcher: { watch: () => ({ close: () => {} }) },
  environment: {},
  openLineFile: () => ({ write: () => {}, close: async () => {} }),
} satisfies Partial<RolePorts>
