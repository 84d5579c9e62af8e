// What the API of a hive has in addition if the hive manages NATS.
import { runsNats } from '../../../../protocols/bus/nats-generation.ts'
import type { ClusterStatus } from '../../../../protocols/http/cluster-responses.ts'
import { currentNodes } from '../../../../protocols/http/node-states.ts'
import type { ClusterBackend } from '../../../api/prometheus/cluster-routes.ts'
import { nodeNamed } from '../cluster-backend.ts'
import type { Chores } from './chores.ts'
import type { Greetings } from './greetings.ts'
import type { Roster } from './roster.ts'
import type { ServerChanges } from './server-changes.ts'

type Dependencies = Readonly<{ changes: ServerChanges; roster: Roster; greetings: Greetings; chores: Chores }>

export function managedBackend(backend: ClusterBackend, deps: Dependencies): ClusterBackend {
  return {
    ...backend,
    status: () => extended(backend.status(), deps),
    drainDead: (names) => deps.changes.drainDead(names.map((name) => nodeNamed(backend.status().nodes, name).number)),
  }
}

function extended(status: ClusterStatus, deps: Dependencies): ClusterStatus {
  const { generation } = deps.roster
  const { progress } = deps.changes
  const members = status.nodes.filter(({ state }) => state === 'member')

  return {
    ...status,
    // Such a hive is meant to grow, so having fewer nodes than replicas deserves no warning
    copies: Math.min(status.copies, members.length),
    managedNats: { generation: generation.number, nodes: generation.servers.map(({ name }) => name) },
    settled: status.settled && progress === null,
    underWay: progress === null ? status.underWay : [...status.underWay, progress],
    warnings: [...(status.warnings ?? []), ...warningsOf(status, deps)],
  }
}

function* warningsOf(status: ClusterStatus, { roster, greetings, chores }: Dependencies): Iterable<string> {
  yield* chores.failures
  yield* greetings.conflicts()

  const nodes = currentNodes(status)
  for (const { number, name } of nodes) {
    const problem = greetings.of(number)?.problem ?? ''
    if (problem !== '') yield `NATS cannot run on ${name}: ${problem}`
  }

  const missing = nodes.filter(({ number }) => runsNats(roster.generation, number) && greetings.of(number) === undefined)
  const names = missing.map(({ name }) => name)
  if (status.cutOff && names.length > 0)
    yield `NATS waits for ${names.join(', ')}. To give up a machine that is gone for good: promhive cluster drain --dead ${names.join(' ')}`
}
