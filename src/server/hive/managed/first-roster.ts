// Decides at the start whether a node returns to its hive, joins one, or founds one.
// The result is the node's initial roster (roster.ts): the addresses of all nodes, and the generation, which is the set
// of nodes that run NATS.
//
// Seeds are the addresses of members that --cluster.join names.
import { readIdentity } from '../../../../actors/membership/identity.ts'
import { randomHex } from '../../../../actors/membership/joining.ts'
import { readSavedTable } from '../../../../actors/membership/local-table.ts'
import { alreadyRunning } from '../../../../actors/membership/one-process.ts'
import { checkPortsAreFree } from '../../../../cluster/nats/managed/node-ports.ts'
import { findNatsServer } from '../../../../cluster/nats/managed/program.ts'
import { locally } from '../../../../cluster/nats/managed/supervisor.ts'
import { serverOn } from '../../../../cluster/placement/plan-nats.ts'
import { backOffMs, type RestartPolicy } from '../../../base/back-off.ts'
import { PromhiveError } from '../../../base/errors.ts'
import type { Logger } from '../../../base/logger.ts'
import { printAddress, type Address } from '../../../model/net/address.ts'
import type { Clock } from '../../../ports/clock.ts'
import type { Disk } from '../../../ports/disk.ts'
import type { Random } from '../../../ports/random.ts'
import { buildInfo } from '../../prometheus/build-info.ts'
import type { Settings } from '../../prometheus/settings.ts'
import { addressOf, checkApplicant, checkPorts, findMember } from './admission.ts'
import type { MemberClient } from './member-client.ts'
import type { NodeOptions } from './node-options.ts'
import { findOriginal } from './original-node.ts'
import { contactsIn, readRoster, type RosterState } from './roster.ts'

export type StartDependencies = Readonly<{
  settings: Settings
  node: NodeOptions
  /** --cluster.join */
  seeds: readonly Address[]
  /** ‹data›/cluster */
  directory: string
  client: MemberClient
  clock: Clock
  random: Random
  disk: Disk
  logger: Logger
}>

export type Start = Readonly<{ role: 'member' | 'joiner' | 'founder'; state: RosterState }>

const founderNumber = 1
/** How long a join is retried. The first node may be starting too, or the hive may be changing its NATS servers. */
const joinMsMax = 120_000
const retries: RestartPolicy = { firstMs: 500, maxMs: 4_000, quietMs: joinMsMax }

export async function firstRoster(deps: StartDependencies): Promise<Start> {
  const { settings, disk, directory, seeds } = deps
  const stored = readRoster(disk, directory)
  const identity = readIdentity(disk, `${settings.dataDirectory}/promhive`)
  if (identity !== null) {
    const roster = stored ?? rebuildRoster(identity.number, deps)
    const state = { ...roster, own: { ...roster.own, node: identity.number } }
    const original = await findOriginal(state, deps.client)
    if (original !== null) throw alreadyRunning(identity, settings.dataDirectory, printAddress(original))
    return { role: 'member', state }
  }

  await findNatsServer()
  await checkPortsAreFree(deps.node.listen)

  // A joining node has the number 0 until the hive assigns one, so such a roster is left from an interrupted join
  const interrupted = stored?.own.node === 0 && seeds.length > 0 ? stored : null
  const mayFound = settings.flags['cluster.init'] && interrupted === null
  const joined = await untilAdmitted(deps, mayFound, interrupted)
  return joined === null ? { role: 'founder', state: founderRoster(deps) } : { role: 'joiner', state: joined }
}

/** Replaces a roster that is lost or damaged. */
function rebuildRoster(number: number, { settings: { dataDirectory }, disk, logger }: StartDependencies): RosterState {
  const table = readSavedTable({ disk, logger, path: `${dataDirectory}/promhive/table.json` })
  if (table?.nats === undefined)
    throw new PromhiveError(
      'CONFIG_INVALID',
      `cannot use --cluster.secret-file: ${dataDirectory} belongs to a hive with external NATS servers. Start it with --cluster.nats, or start a new hive on a backup`,
    )

  const contacts = contactsIn(table)
  return { generation: table.nats, own: contacts.find(({ node }) => node === number)!, contacts }
}

function founderRoster({ node, random }: StartDependencies): RosterState {
  const id = randomHex(random, 8)
  return {
    generation: {
      root: id,
      id,
      number: 1,
      servers: [serverOn({ number: founderNumber, name: node.name })],
      takeovers: [],
    },
    own: { ...locally(node.listen), node: founderNumber, version: 1 },
    contacts: [],
  }
}

/** Tries the seeds until the checks for a join pass. Null if this node may found a hive, and no member responds. */
async function untilAdmitted(
  deps: StartDependencies,
  mayFound: boolean,
  interrupted: RosterState | null,
): Promise<RosterState | null> {
  const { seeds, client, clock, random, logger } = deps
  const endMs = clock.monotonicMs() + joinMsMax
  const logged = new Set<string>()
  let hasFoundMember = false

  for (let failures = 0; ; failures++) {
    for (const seed of seeds) {
      try {
        const member = await findMember(client, seed)
        hasFoundMember = true
        return await joinerRoster(member, deps, interrupted)
      } catch (thrown) {
        if (!(thrown instanceof PromhiveError) || thrown.code === 'CONFIG_INVALID' || clock.monotonicMs() > endMs)
          throw thrown
        if (!logged.has(thrown.message)) logger.warn({ why: thrown.message }, 'This node cannot join a hive yet')
        logged.add(thrown.message)
      }
    }

    if (mayFound && !hasFoundMember) return null
    await clock.sleep(backOffMs(retries, failures, random))
  }
}

async function joinerRoster(
  member: Address,
  deps: StartDependencies,
  interrupted: RosterState | null,
): Promise<RosterState> {
  const { settings, node, client, clock, disk, directory } = deps
  const introduction = await client.send(member, 'introduce', { dialed: member.host })
  const { generation, contacts } = introduction.greeting
  if (introduction.hiveName !== settings.flags['cluster.hive'])
    throw new PromhiveError(
      'CONFIG_INVALID',
      `cannot join: the hive has another name, so give --cluster.hive=${introduction.hiveName}`,
    )

  // `root` identifies the hive. An interrupted join of the same hive has passed the checks, which could now fail
  // because the table already has this node's name
  if (interrupted?.generation.root !== generation.root) {
    checkApplicant(
      { ...node, release: buildInfo.version, nowMs: clock.nowMs(), freeBytes: disk.space(directory).freeBytes },
      introduction,
    )
    await checkPorts(client, node, introduction)
  }
  return { generation, own: { ...addressOf(node, introduction), node: 0, version: 1 }, contacts }
}
