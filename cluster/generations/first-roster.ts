// Decides at the start whether a node returns to its hive, joins one, or founds one.
// The result is the node's initial roster (roster.ts): the addresses of all nodes, and the generation, which is the set
// of nodes that run NATS.
//
// Seeds are the addresses of members that --cluster.join names.
import { backOffMs, type RestartPolicy } from '../../src/core/base/back-off.ts'
import { PromhiveError } from '../../src/core/base/errors.ts'
import type { Logger } from '../../src/core/base/logger.ts'
import { printAddress, type Address } from '../../src/core/model/net/address.ts'
import type { Clock } from '../../src/core/ports/clock.ts'
import { freeBytesOf } from '../../src/core/ports/disk-reserve.ts'
import type { Disk } from '../../src/core/ports/disk.ts'
import type { Random } from '../../src/core/ports/random.ts'
import { serverOn } from '../placement/plan-nats.ts'
import { locally, type NodeOptions } from './addresses.ts'
import { addressOf, checkApplicant, checkPorts, findMember } from './admission.ts'
import { firstGeneration } from './new-generation.ts'
import { findOriginal } from './original-node.ts'
import type { LocalNetwork, LocalServer, PeerClient, StoredMember } from './ports.ts'
import { contactsIn, readRoster, type RosterState, unnumbered } from './roster.ts'
import { joinMsMax } from './timers.ts'

export type StartDependencies = Readonly<{
  node: NodeOptions
  /** --cluster.hive */
  hiveName: string
  /** --cluster.join */
  seeds: readonly Address[]
  /** --cluster.init */
  mayFound: boolean
  /** The version of this program. */
  release: string
  /** How far the clock of a new node may differ from that of the hive. */
  skewMsMax: number
  dataDirectory: string
  /** Null for a new node. */
  storedMember: StoredMember | null
  client: PeerClient
  network: LocalNetwork
  server: LocalServer
  clock: Clock
  random: Random
  disk: Disk
  logger: Logger
}>

export type Start = Readonly<{ role: 'member' | 'joiner' | 'founder'; state: RosterState }>

const founderNumber = 1
/** A contact is a node's address with a version, which grows whenever the address changes. */
const firstContactVersion = 1
const joinBackOff: RestartPolicy = { firstMs: 500, maxMs: 4_000, quietMs: joinMsMax }

export async function firstRoster(deps: StartDependencies): Promise<Start> {
  const { storedMember, server, disk, dataDirectory, seeds } = deps
  if (storedMember !== null) return { role: 'member', state: await memberRoster(storedMember, deps) }

  await server.checkRequirements()

  // A stored roster without a node number shows an interrupted join. Such a node must not found a second hive
  const stored = readRoster(disk, dataDirectory)
  const wasJoinInterrupted = stored?.own.node === unnumbered && seeds.length > 0
  const interruptedJoin = wasJoinInterrupted ? stored : null
  const mayFound = deps.mayFound && interruptedJoin === null

  const joined = await tryToJoin(deps, mayFound, interruptedJoin)
  return joined === null ? { role: 'founder', state: founderRoster(deps) } : { role: 'joiner', state: joined }
}

/** Throws if the data directory is a copy, and its original is running. */
async function memberRoster(
  member: StoredMember,
  { disk, dataDirectory, client }: StartDependencies,
): Promise<RosterState> {
  const roster = readRoster(disk, dataDirectory) ?? rebuildRoster(member, dataDirectory)
  const state = { ...roster, own: { ...roster.own, node: member.number } }

  const original = await findOriginal(state, client)
  if (original !== null) throw member.alreadyRunningAt(printAddress(original))
  return state
}

/** Replaces a roster that is lost or damaged. */
function rebuildRoster(member: StoredMember, dataDirectory: string): RosterState {
  const table = member.readTable()
  // Only the table of a hive that runs NATS itself has a generation
  if (table?.nats === undefined)
    throw new PromhiveError(
      'CONFIG_INVALID',
      `cannot use --cluster.secret-file: ${dataDirectory} belongs to a hive with external NATS servers. Start it with --cluster.nats, or start a new hive on a backup`,
    )

  const contacts = contactsIn(table)
  const ownContact = contacts.find(({ node }) => node === member.number)!
  return { generation: table.nats, own: ownContact, contacts }
}

function founderRoster({ node, random }: StartDependencies): RosterState {
  const onlyServer = serverOn({ number: founderNumber, name: node.name })
  return {
    generation: firstGeneration([onlyServer], random),
    // This may be a loopback address, until the first joining node reveals the real one
    own: { ...locally(node.listen), node: founderNumber, version: firstContactVersion },
    contacts: [],
  }
}

/**
 * Tries the seeds until the checks for a join pass. Null if this node may found a hive, and no member responds.
 * @param interruptedJoin the stored roster of an earlier join that did not finish; null if there is none.
 */
async function tryToJoin(
  deps: StartDependencies,
  mayFound: boolean,
  interruptedJoin: RosterState | null,
): Promise<RosterState | null> {
  const { seeds, client, clock, random, logger } = deps
  const deadlineMs = clock.monotonicMs() + joinMsMax
  const loggedMessages = new Set<string>()
  let hasFoundMember = false

  for (let failures = 0; ; failures++) {
    for (const seed of seeds) {
      try {
        const member = await findMember(client, seed)
        hasFoundMember = true
        return await joinerRoster(member, deps, interruptedJoin)
      } catch (thrown) {
        const isTemporary = thrown instanceof PromhiveError && thrown.code !== 'CONFIG_INVALID'
        if (!isTemporary || clock.monotonicMs() > deadlineMs) throw thrown

        if (!loggedMessages.has(thrown.message))
          logger.warn({ why: thrown.message }, 'This node cannot join a hive yet')
        loggedMessages.add(thrown.message)
      }
    }

    if (mayFound && !hasFoundMember) return null
    await clock.sleep(backOffMs(joinBackOff, failures, random))
  }
}

async function joinerRoster(
  member: Address,
  deps: StartDependencies,
  interruptedJoin: RosterState | null,
): Promise<RosterState> {
  const { node, hiveName, release, skewMsMax, client, clock, disk, dataDirectory } = deps
  // The member describes its hive. `dialed` tells it under which host this node has reached it
  const introduction = await client.send(member, 'introduce', { dialed: member.host })
  const { generation, contacts } = introduction.greeting
  if (introduction.hiveName !== hiveName)
    throw new PromhiveError(
      'CONFIG_INVALID',
      `cannot join: the hive has another name, so give --cluster.hive=${introduction.hiveName}`,
    )

  // `root` identifies the hive. An interrupted join of the same hive has already passed the checks. They could fail if
  // they were repeated, because the table may have this node's name by now
  const hasPassedChecks = interruptedJoin?.generation.root === generation.root
  if (!hasPassedChecks) {
    const freeBytes = freeBytesOf(disk, dataDirectory)
    checkApplicant({ ...node, release, skewMsMax, freeBytes, nowMs: clock.nowMs() }, introduction)
    await checkPorts(node, introduction, deps)
  }

  const ownContact = { ...addressOf(node, introduction), node: unnumbered, version: firstContactVersion }
  return { generation, own: ownContact, contacts }
}
