// Makes a node a member at startup. It reads the hive's table from NATS, founds the hive by writing a first table if
// there is none, and then adds or updates its own entry. A returning member does not wait for NATS: it can start from
// the table on its disk.
//
// A node's identity is the file on its disk that names its hive and its number. The founder is the first node of a
// hive.
import { targetOwnersFile } from '../../protocols/http/backup-responses.ts'
import { currentNodes, hasLeft } from '../../protocols/http/node-states.ts'
import { messageOf, PromhiveError } from '../../src/core/base/errors.ts'
import { largest } from '../../src/core/base/extremes.ts'
import type { Logger } from '../../src/core/base/logger.ts'
import type { Clock } from '../../src/core/ports/clock.ts'
import { directoryOf, makeDurableDirectory, type Disk } from '../../src/core/ports/disk.ts'
import type { Random } from '../../src/core/ports/random.ts'
import type { Bus, Table } from '../../cluster/ports.ts'
import { workSlots as slotsDefault } from '../../cluster/placement/plan-work.ts'
import { nodeOf, scopeOf, tableFormat, type ClusterNode, type ClusterTable } from '../../protocols/bus/cluster-table.ts'
import { currentProtocol } from '../../protocols/bus/protocol.ts'
import { subjects } from '../../protocols/bus/subjects.ts'
import { sendRequest } from '../../cluster/messaging.ts'
import type { MinorityPolicy } from './minority.ts'
import { withFormerNames } from './former-names.ts'
import { readIdentity, writeIdentity, type Identity } from './identity.ts'
import { LocalTable, type LocalTableDependencies } from './local-table.ts'
import { checkReleases } from './release-check.ts'
import { readTargetOwners, withRestoredTargets } from './work/target-owners.ts'
import { pollEveryMs, replyMs } from './timers.ts'
import type { NodeId } from '../../src/core/model/ids.ts'

export type MembershipOptions = Readonly<{
  /** The directory ‹data›/promhive. */
  directory: string
  /** Name of the hive on its NATS servers. */
  hive: string
  /** This node's name. */
  name: string
  /** Null if it could not be determined. The node then keeps its zone, because a change would move replicas. */
  zone: string | null
  /** Where others reach this node's HTTP server. */
  address: string
  /**
   * Returns the current address and the SHA-256 of the HTTP server's certificate ('' for none). Default: `address`, no
   * certificate.
   */
  reachedBy?: () => ReachedBy
  /** The node's memory for series. Default: no limit. */
  headBytes?: number
  /**
   * Moves existing samples in the data directory aside, so that the node can join an existing hive; null if there are
   * none.
   */
  setDataAside: (() => Promise<void>) | null
  /** Whether this node may found a hive on empty NATS servers. False if the hive is known to exist. Default: true. */
  mayFound?: boolean
  /** How long a new node waits for the first response of NATS. Default: a minute. */
  natsWaitMs?: number
  /** How long a node may be down before its replicas are replaced. Default and minimum: `lostMs`. */
  replaceAfterMs?: number
  /** Default: `work`. */
  minority?: MinorityPolicy
  /** Whether most members of this table are known to run with a secret that this node lacks. */
  isLockedOut?: (table: ClusterTable) => boolean
  /** The number of shards and of replicas per shard. Both apply only if this node founds the hive. */
  shards: number
  copies: number
  /** Becomes the table's field of this name if this node founds the hive. Default: false. */
  isDenseByDefault?: boolean
  /** Number of slots that targets and rule groups are hashed into. The default is enough for 64 nodes. */
  workSlots?: number
}>
export type Joined = Readonly<{
  number: NodeId
  localTable: LocalTable
  /** Whether the node had left the hive before this start. */
  wasDrained: boolean
}>
export type ReachedBy = Required<Pick<ClusterNode, 'address' | 'certificate'>>
export type MembershipDependencies = Readonly<{
  table: Table
  bus: Bus
  clock: Clock
  random: Random
  disk: Disk
  logger: Logger
}>

const joinDeadlineMs = 60_000
const nodesMax = 64
const hiveIdBytes = 8
const secretBytes = 32
/** Node numbers start at 1. */
const noNode: NodeId = 0

/**
 * Founds a hive if NATS has none, joins the existing one, or rejoins it as the same node. Throws with the reason if it
 * cannot.
 */
export async function join(
  options: MembershipOptions,
  deps: MembershipDependencies & Pick<LocalTableDependencies, 'isDiskSlow' | 'invariants'>,
): Promise<Joined> {
  const { directory } = options
  makeDurableDirectory(deps.disk, directory)
  // The hive's id (`hive`), its name (`called`) and the node's number, as an earlier start has saved them; null for a
  // new node
  const identity = readIdentity(deps.disk, directory)
  const isMember = identity !== null
  const localTable = new LocalTable({ ...deps, path: `${directory}/table.json` }, isMember)
  if (isMember && identity.called !== options.hive)
    throw new PromhiveError(
      'CONFIG_INVALID',
      `cannot join hive ${options.hive}: ${directory} belongs to hive ${identity.called}`,
    )

  const showsDrain = (table: ClusterTable | null): boolean =>
    isMember && table !== null && hasLeft(nodeOf(table, identity.number))
  // Check the saved table first: if an operator took this node back while it was down, the table in NATS no longer
  // shows the drain
  const wasDrained = showsDrain(localTable.table)

  // A returning member can start from the table on its disk, so it does not wait for NATS
  const canStartWithoutNats = isMember && localTable.table !== null
  const natsWaitMs = canStartWithoutNats ? 0 : (options.natsWaitMs ?? joinDeadlineMs)
  let tableInNats: ClusterTable | null
  try {
    tableInNats = await untilAvailable(deps, () => localTable.refresh(), natsWaitMs)
  } catch (thrown) {
    const isNatsDown = thrown instanceof PromhiveError && thrown.code === 'UNAVAILABLE'
    const isMemberWithTable = isMember && localTable.table !== null
    if (!isNatsDown || !isMemberWithTable) throw thrown
    deps.logger.warn(
      { err: messageOf(thrown) },
      'NATS is down: this node starts with its saved list of members and shards, and spools new samples',
    )
    return { number: identity.number, localTable, wasDrained }
  }

  if (isMember) checkOtherHive(options, identity, localTable, tableInNats)

  // The hive may have moved to other NATS servers. A member starts as during an outage, and lost-table.ts then searches
  // for the hive.
  const isMemberWithTable = isMember && localTable.table !== null
  if (tableInNats === null && isMemberWithTable) return { number: identity.number, localTable, wasDrained }

  if (tableInNats === null) {
    // A missing table must not lead to a second hive
    const hiveExists = options.mayFound === false || (await isAnyMemberConnected(deps))
    if (hiveExists) tableInNats = await waitForRestoredTable(localTable, deps)
    else await foundHive(localTable, options, deps)
  }

  await checkReleases(localTable, identity?.number, deps)
  const number = await becomeMember(localTable, options, identity, deps)
  return { number, localTable, wasDrained: wasDrained || showsDrain(tableInNats) }
}

function waitForRestoredTable(localTable: LocalTable, deps: MembershipDependencies): Promise<ClusterTable> {
  deps.logger.warn({}, 'NATS has lost the table of the hive: this node waits until an existing member restores it')
  const readTable = async (): Promise<ClusterTable> => {
    const table = await localTable.refresh()
    if (table !== null) return table
    throw new PromhiveError('UNAVAILABLE', 'NATS has lost the table of the hive, and no member has restored it')
  }
  return untilAvailable(deps, readTable, joinDeadlineMs)
}

/** Writes the first table. If another node is faster, this node adopts that node's table. */
async function foundHive(
  localTable: LocalTable,
  options: MembershipOptions,
  deps: MembershipDependencies,
): Promise<void> {
  // A restored backup says which machine scrapes each loopback target.
  const { value: restored, problem } = readTargetOwners(deps.disk, restoredOwnersPath(options))
  if (problem !== null)
    deps.logger.warn(
      { path: restoredOwnersPath(options), err: problem },
      'Cannot read the machines of the restored targets on loopback: repeat `promhive cluster assign` for them',
    )

  // `awaitedOwners` lists the nodes of the backup, each of which gets its loopback targets back when it joins
  const table = { ...firstTable(options, deps), awaitedOwners: restored?.nodes }
  await untilAvailable(deps, () => localTable.create(table), joinDeadlineMs)
  await untilAvailable(deps, () => localTable.refresh(), joinDeadlineMs)
}

function restoredOwnersPath({ directory }: MembershipOptions): string {
  return `${directoryOf(directory)}/${targetOwnersFile}`
}

/** Records the membership in the table and on this node's disk. Returns the node's number. */
async function becomeMember(
  localTable: LocalTable,
  options: MembershipOptions,
  identity: Identity | null,
  deps: MembershipDependencies,
): Promise<NodeId> {
  const { directory } = options
  let number = await writeOwnEntry(localTable, options, identity)
  if (number === 'must-set-data-aside') {
    deps.logger.info({ hive: options.hive }, 'This node has existing samples, which it adds to the hive')
    await options.setDataAside!()
    makeDurableDirectory(deps.disk, directory)
    number = (await writeOwnEntry(localTable, { ...options, setDataAside: null }, identity)) as NodeId
  }

  // The node is a member now, so it saves the table and its identity for the next start
  localTable.startSaving()
  writeIdentity(deps.disk, directory, { hive: localTable.table!.hive, called: options.hive, number })
  // Only the table says now who scrapes loopback targets. A later hive on this directory must not read the old file
  deps.disk.remove(directoryOf(restoredOwnersPath(options)))

  const name = nodeOf(localTable.table!, number)?.name ?? options.name
  if (name !== options.name)
    deps.logger.warn({ node: name, wanted: options.name }, 'Another node of the hive has this name')
  return number
}

/**
 * NATS may hold the table of another hive of the same name. Normally, the younger of the two hives joins the older one
 * later. Throws CONFIG_INVALID in the two cases in which that is impossible.
 */
function checkOtherHive(
  options: MembershipOptions,
  identity: Identity,
  localTable: LocalTable,
  tableInNats: ClusterTable | null,
): void {
  const { directory } = options
  const otherTable = localTable.otherHiveTable ?? tableInNats
  if (otherTable === null || otherTable.hive === identity.hive) return

  // Without a saved table of its own, this node has just adopted the other hive's
  const hasLostOwnTable = localTable.table === otherTable
  // A hive's scope is the word in the names of its streams and subjects that keeps it apart from other hives
  const usesSameStreams = scopeOf(localTable.table!) === scopeOf(otherTable)
  if (hasLostOwnTable || usesSameStreams)
    throw new PromhiveError(
      'CONFIG_INVALID',
      `cannot join hive ${options.hive}: ${directory} belongs to another one of this name: use the servers it was on, or another data directory. ` +
        'If a new node has founded that hive, see "A new node on empty servers" in docs/runbook.md',
    )
}

/**
 * A table without nodes, whose shards and work are unassigned until `writeOwnEntry` adds the founder. Each shard has a
 * row, with the nodes whose replicas are in sync (`ready`) or being built (`learning`). `work` has the node of each
 * slot.
 */
function firstTable(
  { shards, copies, isDenseByDefault = false, workSlots = slotsDefault }: MembershipOptions,
  { random, clock }: MembershipDependencies,
): ClusterTable {
  return {
    format: tableFormat,
    revision: 1,
    hive: randomHex(random, hiveIdBytes),
    foundedMs: Math.max(0, Math.round(clock.nowMs())),
    ...(isDenseByDefault && { isDenseByDefault }),
    secret: randomHex(random, secretBytes),
    copies,
    nodes: [],
    rows: Array.from({ length: shards }, () => ({ ready: [], learning: [] })),
    work: Array.from({ length: workSlots }, () => noNode),
  }
}

export function randomHex(random: Random, bytes: number): string {
  return Buffer.from(random.bytes(bytes)).toString('hex')
}

/** The node's memory for series, as the table stores it: 0 for no limit. */
export function headBytesOf({ headBytes = Infinity }: MembershipOptions): number {
  return headBytes === Infinity ? 0 : headBytes
}

/** The address and certificate by which others reach this node now. */
export function reachedBy({ address, reachedBy: readCurrent }: MembershipOptions): ReachedBy {
  return readCurrent?.() ?? { address, certificate: '' }
}

/**
 * Adds this node to the table, or updates its entry.
 * @returns the node's number. A new node with samples of its own must set them aside before it joins other nodes.
 */
async function writeOwnEntry(
  localTable: LocalTable,
  options: MembershipOptions,
  identity: Identity | null,
): Promise<NodeId | 'must-set-data-aside'> {
  const { name } = options
  const { address, certificate } = reachedBy(options)
  // The callback runs again whenever another node wins the write, and its last run sets these two variables
  let number = identity?.number ?? noNode
  let mustSetDataAside = false
  await localTable.change((table) => {
    // A node without an identity may already have an entry, if it missed the response to its write or lost its disk.
    // The node reuses the entry's number, because the shards assigned to that number would otherwise have no node.
    const isThisNode = (node: ClusterNode): boolean => node.name === name && node.address === address && !hasLeft(node)
    const oldEntry = identity === null ? table.nodes.find(isThisNode) : nodeOf(table, number)

    const isFounder = table.nodes.length === 0
    const isNewNode = identity === null && oldEntry === undefined
    const hasSamples = options.setDataAside !== null
    mustSetDataAside = isNewNode && hasSamples && !isFounder
    if (mustSetDataAside) return null

    if (oldEntry === undefined || hasLeft(oldEntry)) checkRoom(table, name, 'CONFIG_INVALID')
    number = oldEntry?.number ?? unusedNumber(table, identity)

    const isNameTaken = table.nodes.some((node) => node.name === name && node.number !== number && !hasLeft(node))
    const state = oldEntry?.state === 'draining' ? 'draining' : 'member'
    const node: ClusterNode = {
      number,
      name: isNameTaken ? `${name}-${number}` : name,
      formerNames: oldEntry?.formerNames,
      zone: options.zone ?? oldEntry?.zone ?? '',
      address,
      certificate,
      reads: currentProtocol,
      headBytes: headBytesOf(options),
      // The node's spool may still have writes of its previous run
      receivesWrites: oldEntry?.receivesWrites,
      state,
      incarnation: oldEntry?.incarnation,
    }
    const isUnchanged = JSON.stringify(oldEntry) === JSON.stringify(node)
    if (isUnchanged) return null

    const entry = withFormerNames(node, oldEntry === undefined ? [] : [oldEntry.name])
    // In a hive that was restored from a backup, the node also gets back its loopback targets
    return withRestoredTargets({ ...table, ...withEntry(table, entry) }, entry, { isFounder })
  }, joinDeadlineMs)
  return mustSetDataAside ? 'must-set-data-aside' : number
}

/** A number above all others. A node that the table has lost keeps its old number if that is higher. */
function unusedNumber({ nodes }: ClusterTable, identity: Identity | null): NodeId {
  const highest = Math.max(noNode, largest(nodes.map(({ number }) => number)))
  return Math.max(identity?.number ?? noNode, highest + 1)
}

/** Adds or replaces a node's entry. The founder also gets a replica of every shard, and all the work. */
function withEntry(table: ClusterTable, node: ClusterNode): Partial<ClusterTable> {
  const { number } = node
  const nodes = [...table.nodes.filter((other) => other.number !== number), node].sort((a, b) => a.number - b.number)
  const isFounder = table.nodes.length === 0
  if (!isFounder) return { nodes }

  return { nodes, rows: table.rows.map(() => ({ ready: [number], learning: [] })), work: table.work.map(() => number) }
}

/** Throws if the hive cannot take one more member. Nodes that have left stay in the table, but do not count. */
export function checkRoom(table: ClusterTable, name: string, code: 'CONFIG_INVALID' | 'BAD_REQUEST'): void {
  if (currentNodes(table).length >= nodesMax)
    throw new PromhiveError(
      code,
      `cannot add ${name} to the hive: it has ${nodesMax} nodes, which is the maximum. Drain those that will not return`,
    )
}

/**
 * Whether any member of the hive is connected to these NATS servers. If none is, NATS fails the request immediately.
 */
async function isAnyMemberConnected({ bus }: MembershipDependencies): Promise<boolean> {
  try {
    await sendRequest(bus, subjects.anyMember, null, replyMs)
    return true
  } catch (thrown) {
    // UNAVAILABLE means that nobody subscribes. Any other error means that a member subscribes but did not respond.
    if (thrown instanceof PromhiveError) return thrown.code !== 'UNAVAILABLE'
    throw thrown
  }
}

/** Retries `work` while it throws UNAVAILABLE, for up to `deadlineMs`. */
async function untilAvailable<T>(
  { clock, logger }: Pick<MembershipDependencies, 'clock' | 'logger'>,
  work: () => Promise<T>,
  deadlineMs: number,
): Promise<T> {
  const endMs = clock.monotonicMs() + deadlineMs
  let loggedMessage = ''
  for (;;) {
    try {
      return await work()
    } catch (thrown) {
      const isUnavailable = thrown instanceof PromhiveError && thrown.code === 'UNAVAILABLE'
      if (!isUnavailable || clock.monotonicMs() >= endMs) throw thrown

      const { message } = thrown
      if (message !== loggedMessage) logger.warn({ why: message }, 'Cannot join the hive yet: waiting for NATS')
      loggedMessage = message
      await clock.sleep(pollEveryMs)
    }
  }
}
