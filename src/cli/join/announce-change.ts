// Sends a recorded change to every node of the hive, and says which have not confirmed it. This needs no NATS.
import { locally, parsePeerAddress } from '../../../cluster/generations/addresses.ts'
import { MemberClient } from '../../../cluster/nats/managed/member-client.ts'
import { readSecrets } from '../../../cluster/nats/managed/secret.ts'
import type { SharedChanges } from '../../../protocols/bus/shared-changes.ts'
import type { ClusterNodeStatus } from '../../../protocols/http/cluster-responses.ts'
import { currentNodes } from '../../../protocols/http/node-states.ts'
import { messageOf } from '../../core/base/errors.ts'
import { shellWord } from '../../core/base/escapes.ts'
import { nodeOptionsOf } from '../../server/hive/managed/node-options.ts'
import { oneLine } from '../tool/terminal-text.ts'
import type { ToolIo } from '../tool/tool-io.ts'
import { pathOf, type Installation } from '../init/installation.ts'

type Outcome = Readonly<{ node: string } & ({ kind: 'confirmed' } | { kind: 'absent' | 'refused'; why: string })>

const statusTimeoutMs = 5_000
/** Longer than a node waits for `promhive tool take-changes`. */
const confirmTimeoutMs = 30_000
/** For a node whose heartbeats are missing. It may only have lost NATS. */
const silentNodeTimeoutMs = 5_000

/** The change is made in any case, so nothing here fails the command. */
export async function announce(installation: Installation, changes: SharedChanges, io: ToolIo): Promise<void> {
  const { flags, isService } = installation
  const secretFile = flags['cluster.secret-file']
  const secretPath = pathOf(installation, secretFile)
  const secrets = secretFile === '' ? null : await Promise.try(readSecrets, secretPath).catch(() => null)
  const client = secrets === null ? null : new MemberClient(secrets)
  try {
    const localAddress = locally(nodeOptionsOf(flags).listen)
    const status = await client?.send(localAddress, 'status', null, statusTimeoutMs).catch(() => null)
    if (!client || !status)
      return io.printError(
        'Warning: no other node has confirmed the change, because this command cannot reach the node of this machine. They take it within 20 seconds once that node runs.',
      )

    io.flush()
    const outcomes = await Promise.all(currentNodes(status).map((node) => sendTo(node, changes, client)))
    const remedy = isService ? `run there: sudo promhive cluster pull ${shellWord(status.node)}` : 'copy them there.'
    printOutcomes(outcomes, remedy, io)
  } finally {
    await client?.close()
  }
}

async function sendTo(
  { name: node, address, alive }: ClusterNodeStatus,
  changes: SharedChanges,
  client: MemberClient,
): Promise<Outcome> {
  try {
    const timeoutMs = alive ? confirmTimeoutMs : silentNodeTimeoutMs
    const problems = await client.send(parsePeerAddress(address, node), 'takeChanges', changes, timeoutMs)
    return problems.length === 0 ? { node, kind: 'confirmed' } : { node, kind: 'refused', why: problems.join('; ') }
  } catch (thrown) {
    // Releases up to 0.11 respond so to every request that they do not know
    if (messageOf(thrown).includes('the member is still starting'))
      return { node, kind: 'refused', why: 'it runs an earlier release, and takes the change after its upgrade' }
    return { node, kind: 'absent', why: messageOf(thrown) }
  }
}

function printOutcomes(outcomes: readonly Outcome[], remedy: string, io: ToolIo): void {
  const confirmed = outcomes.filter(({ kind }) => kind === 'confirmed').map(({ node }) => node)
  if (confirmed.length > 0) io.print(oneLine(`In force on these nodes: ${confirmed.join(', ')}.`))

  for (const outcome of outcomes) {
    if (outcome.kind === 'confirmed') continue
    const next =
      outcome.kind === 'absent'
        ? 'It takes the change when it is back.'
        : `To give it the files of this node, ${remedy}`
    io.printError(oneLine(`Warning: ${outcome.node} has not confirmed the change: ${outcome.why}. ${next}`))
  }
}
