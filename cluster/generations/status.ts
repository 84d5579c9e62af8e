// Extends the status and the metrics of a hive that runs its own NATS servers. The generation is the set of nodes that
// run one. A greeting is what a node reports about itself. `latestFrom` is undefined for a node that does not respond.
import type { Greeting } from '../../protocols/bus/member-messages.ts'
import { runsNats } from '../../protocols/bus/nats-generation.ts'
import type { ClusterStatus } from '../../protocols/http/cluster-responses.ts'
import { currentNodes } from '../../protocols/http/node-states.ts'
import { singleMetric, type MetricFamily } from '../../src/core/base/metrics.ts'
import type { NodeId } from '../../src/core/model/ids.ts'
import type { Chores } from './chores.ts'
import type { Greetings } from './greetings.ts'
import type { HiveMember } from './ports.ts'
import type { Roster } from './roster.ts'
import { conflictAdvice, namesOf } from './secret-steps.ts'
import type { SecretWatch } from './secret-watch.ts'
import type { ServerChanges } from './server-changes.ts'

export type StatusDependencies = Readonly<{
  member: HiveMember
  changes: ServerChanges
  roster: Roster
  greetings: Greetings
  /** The repeated tasks of this node, with their failures. */
  chores: Chores
  secrets: SecretWatch | undefined
}>

/** The checksums in a greeting that should be equal on all nodes, and what each covers. */
const alertmanagerDigests = [
  ['routesDigest', 'configurations'],
  ['routeVariablesDigest', 'variables in the configuration'],
] as const

export function managedStatus(status: ClusterStatus, deps: StatusDependencies): ClusterStatus {
  const { generation } = deps.roster
  const { progress } = deps.changes
  const members = status.nodes.filter(({ state }) => state === 'member')

  return {
    ...status,
    // A hive that runs NATS itself is meant to grow, so having fewer nodes than replicas deserves no warning
    copies: Math.min(status.copies, members.length),
    managedNats: { generation: generation.number, nodes: generation.servers.map(({ name }) => name) },
    settled: status.settled && progress === null,
    underWay: progress === null ? status.underWay : [...status.underWay, progress],
    warnings: [...(status.warnings ?? []), ...collectWarnings(status, deps)],
  }
}

function* collectWarnings(status: ClusterStatus, deps: StatusDependencies): Iterable<string> {
  const { roster, greetings, chores, secrets } = deps
  yield* chores.failures
  // Nodes that have the secret, but belong to another hive
  yield* greetings.conflicts()

  const nodes = currentNodes(status)
  for (const { number, name } of nodes) {
    const problem = greetings.latestFrom(number)?.problem ?? ''
    if (problem !== '') yield `NATS cannot run on ${name}: ${problem}`
  }

  for (const [digest, description] of alertmanagerDigests) {
    const byDigest = Map.groupBy(nodes, ({ number }) => greetings.latestFrom(number)?.[digest] ?? '')
    // Nodes that do not respond, or have nothing to compare, are left out
    byDigest.delete('')
    const groups = Array.from(byDigest.values(), namesOf)
    if (groups.length > 1) yield `These nodes have different ${description} of the Alertmanager: ${groups.join(' | ')}`
  }

  const withOtherSecret = nodes.filter(({ number }) => greetings.hasOtherSecret(number))
  if (withOtherSecret.length > 0)
    yield `These nodes have another secret than this one: ${namesOf(withOtherSecret)}. ${conflictAdvice(secrets?.secretsOf(nodes) ?? [])}`

  const unresponsiveServers = nodes.filter(
    ({ number }) => runsNats(roster.generation, number) && greetings.latestFrom(number) === undefined,
  )
  // A node with another secret is alive, so the operator must not be advised to give it up
  const awaitedNames = unresponsiveServers.filter((node) => !withOtherSecret.includes(node)).map(({ name }) => name)
  // `cutOff` says that this node has no contact with the hive through NATS
  if (status.cutOff && awaitedNames.length > 0)
    yield `NATS waits for ${awaitedNames.join(', ')}. To give up a machine that is gone for good: promhive cluster drain --dead ${awaitedNames.join(' ')}`
}

export function managedMetrics({ member, greetings, secrets }: StatusDependencies): MetricFamily[] {
  const nodes = currentNodes(member.table())
  const latestGreetings = nodes.flatMap(({ number }) => greetings.latestFrom(number) ?? [])
  const isBusy = (node: NodeId): boolean => greetings.mayBeBusy(node) && member.isAlive(node) && !member.isPartitioned()
  // The nodes that this one has lost by missing a change of the secret are up. They report this one as down
  const lockedOutBy = secrets?.lockout(nodes)?.nodes ?? []
  const isUp = (node: NodeId): boolean =>
    greetings.latestFrom(node) !== undefined || isBusy(node) || lockedOutBy.some(({ number }) => number === node)
  // Missing and empty digests do not count
  const countDistinct = (digestOf: (greeting: Greeting) => string | undefined): number =>
    new Set(latestGreetings.map(digestOf).filter(Boolean)).size
  // The parts of the configuration are compared separately, and the one with the most variants counts
  const configurations = Math.max(
    countDistinct(({ node }) => member.configurationOf(node)),
    countDistinct(({ routesDigest }) => routesDigest),
    countDistinct(({ routeVariablesDigest }) => routeVariablesDigest),
    countDistinct(({ targetsDigest }) => targetsDigest),
    countDistinct(({ checksDigest }) => checksDigest),
  )

  return [
    {
      name: 'promhive_cluster_member_up',
      help: 'Whether a node responds to this one on its peer port, which does not depend on NATS.',
      kind: 'gauge',
      samples: nodes.map(({ name, number }) => ({
        suffix: '',
        labels: ['member', name],
        value: isUp(number) ? 1 : 0,
      })),
    },
    singleMetric(
      'gauge',
      'promhive_cluster_configurations',
      'Number of different configurations on the nodes that respond.',
      configurations,
    ),
    singleMetric(
      'gauge',
      'promhive_cluster_conflicting_nodes',
      'Nodes that have the secret of this hive, but belong to another one.',
      greetings.conflicts().length,
    ),
  ]
}
