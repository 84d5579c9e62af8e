// The last step of `promhive join`: shows the progress until the new node has its replicas, and then the verdict
// (`machineLoss`) on whether the hive would survive the loss of a machine.
import { replacementText, type ClusterStatus } from '../../../protocols/http/cluster-responses.ts'
import { currentNodes } from '../../../protocols/http/node-states.ts'
import type { CommandDependencies } from './node-service.ts'

const pollEveryMs = 1_000
/** Further polls to wait for a better verdict, which lags behind changes of the NATS servers. */
const verdictPollsMax = 25

export async function followJoin(
  fetchStatus: () => Promise<ClusterStatus>,
  { waits }: Readonly<{ waits: boolean }>,
  { io, service }: CommandDependencies,
): Promise<void> {
  let status = await fetchStatus()
  if (!waits)
    return io.print(`${status.node} has joined. To see the progress of its copies: sudo promhive cluster status`)

  let previousLine = ''
  let verdictPolls = 0
  while (!isComplete(status) || (mayVerdictImprove(status) && verdictPolls < verdictPollsMax)) {
    if (isComplete(status)) verdictPolls++
    const line = progressLine(status)
    if (line !== previousLine && !isComplete(status)) io.print(line)
    previousLine = line
    io.flush()
    await service.host.sleep(pollEveryMs)
    status = await fetchStatus()
  }

  const names = currentNodes(status).map(({ name, alive }) => (alive ? name : `${name} (down)`))
  io.print(
    `${status.node} has joined. Nodes: ${names.join(', ')}. NATS runs on ${status.managedNats!.nodes.join(', ')}.`,
  )
  for (const { name, replaceInSeconds } of status.nodes)
    if (replaceInSeconds !== undefined)
      io.print(
        `${status.node} may get no copies yet: ${replacementText(name, replaceInSeconds)}. If it is gone for good, drain it.`,
      )
  for (const line of [...(status.warnings ?? []), status.machineLoss!.text]) io.print(line)
}

const findLocalNode = (status: ClusterStatus) => currentNodes(status).find(({ name }) => name === status.node)

/** Whether the node has its replicas. A hive is `settled` when all replicas are on their intended nodes. */
function isComplete(status: ClusterStatus): boolean {
  // A partitioned node knows only an outdated status
  if (status.cutOff) return false

  // A hive with a dead member may never settle. It is then enough that this node has replicas (`shards`), and is
  // copying no further one
  const localNode = findLocalNode(status)
  const hasDeadMember = status.nodes.some(({ state, alive }) => state === 'member' && !alive)
  // While the hive waits for a member, it moves no replicas to a new node
  const isHiveWaiting = status.nodes.some(({ replaceInSeconds }) => replaceInSeconds !== undefined)
  const hasFinishedCopying = localNode?.copying === 0 && (localNode.shards > 0 || isHiveWaiting)
  return status.settled || (hasDeadMember && hasFinishedCopying)
}

/** Whether the verdict may be better once the NATS servers have changed. `managedNats.nodes` run such a server. */
function mayVerdictImprove({ machineLoss, managedNats }: ClusterStatus): boolean {
  const { survives } = machineLoss!
  if (survives === 'unknown') return true
  return survives === 'degraded' && managedNats!.nodes.length > 1
}

/**
 * `shards` counts this node's in-sync replicas, and `copying` those that it still builds. `underWay` describes the
 * hive's pending changes.
 */
function progressLine(status: ClusterStatus): string {
  const { shards = 0, copying = 0, disk } = findLocalNode(status) ?? {}
  if (copying > 0) {
    const usedMegabytes = Math.round((disk?.usedBytes ?? 0) / 1e6)
    return `Copying: this node has ${shards} of ${status.shards.length} shards, ${usedMegabytes} MB`
  }
  return `Waiting: ${status.underWay.at(-1) ?? 'NATS does not respond yet'}`
}
