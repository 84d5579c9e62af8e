// The checks that a new node, the applicant, makes before it joins a hive. Most use the introduction, in which a member
// describes the hive. Each error says how to fix the problem. Its code is UNAVAILABLE if waiting may help, and
// CONFIG_INVALID otherwise.
import { decodeTable, type ClusterTable } from '../../protocols/bus/cluster-table.ts'
import type { Introduction } from '../../protocols/bus/member-messages.ts'
import { isTooOld, upgradeAdvice } from '../../protocols/bus/protocol.ts'
import { currentNodes } from '../../protocols/http/node-states.ts'
import { utf8Bytes } from '../../src/core/base/bytes.ts'
import { PromhiveError } from '../../src/core/base/errors.ts'
import { errnoOf } from '../../src/core/base/file-errors.ts'
import { printAddress, type Address } from '../../src/core/model/net/address.ts'
import { isOlderVersion } from '../versions.ts'
import { peerUrl, type NodeOptions } from './addresses.ts'
import type { LocalNetwork, PeerClient } from './ports.ts'

/** `skewMsMax` is how far the applicant's clock may differ from that of the hive. */
export type Applicant = NodeOptions & Readonly<{ release: string; freeBytes: number; nowMs: number; skewMsMax: number }>

/** Disk space in addition to the replicas: for NATS, and for the records that wait while NATS is down (the spool). */
const spareBytes = 64e6
const bytesPerMb = 1e6

const refusal = (why: string): Error => new PromhiveError('CONFIG_INVALID', `cannot join: ${why}`)
const temporaryRefusal = (why: string): Error => new PromhiveError('UNAVAILABLE', `cannot join: ${why}`)

export const tableOf = ({ table }: Introduction): ClusterTable => decodeTable(utf8Bytes(table))

/**
 * Where other nodes will reach the new node: at its configured address, or else at `seenAs`, the IP address from which
 * the member has received its request.
 */
export const addressOf = ({ advertised, listen }: NodeOptions, { seenAs }: Introduction): Address =>
  advertised ?? { host: seenAs, port: listen.port }

/** Resolves `seed`, an address that the operator gave. Throws unless a node with the same secret listens there. */
export async function findMember(client: PeerClient, seed: Address): Promise<Address> {
  const seedText = printAddress(seed)
  const { kind, ip } = await client.identify(seed).catch((thrown: unknown) => {
    const isHostUnknown = (thrown as NodeJS.ErrnoException).syscall === 'getaddrinfo'
    const why = isHostUnknown
      ? `this machine cannot resolve ${seed.host}, so give the IP address of a member`
      : `${seedText} does not respond (${errnoOf(thrown) || 'timeout'}), so check that a hive runs there, and open its TCP ports ${seed.port} to ${seed.port + 2}`
    throw new PromhiveError('UNAVAILABLE', why)
  })

  if (kind === 'member') return { host: ip, port: seed.port }
  const why =
    kind === 'otherSecret'
      ? `the hive at ${seedText} has another secret, so copy the secret from that machine`
      : `${seedText} is not the peer port of a hive, so leave out the port, or give that of the member's --cluster.listen-address`
  throw new PromhiveError('CONFIG_INVALID', why)
}

const drainAdvice = (node: string): string =>
  `run \`promhive cluster drain --dead ${node}\` on a member if that machine is gone`

/** For example, 0.9 for 0.9.1. */
const withoutPatch = (version: string): string => version.split('.', 2).join('.')

/** Checks release, clock, name, address, disk space and quorum, none of which needs a further request. */
export function checkApplicant(applicant: Applicant, introduction: Introduction): void {
  const { name, release, freeBytes } = applicant
  const nodes = currentNodes(tableOf(introduction))

  if (isOlderVersion(withoutPatch(release), withoutPatch(introduction.release)))
    throw refusal(
      `this is Promhive ${release} and the hive runs ${introduction.release}, so upgrade this machine first`,
    )

  const tooOld = nodes.filter((node) => introduction.alive.includes(node.number) && isTooOld(node))
  if (tooOld.length > 0) throw refusal(upgradeAdvice(tooOld.map((node) => node.name)))

  const skewMs = applicant.nowMs - introduction.nowMs
  if (Math.abs(skewMs) > applicant.skewMsMax) {
    const skew = `${Math.round(Math.abs(skewMs) / 1000)} s ${skewMs > 0 ? 'ahead of' : 'behind'}`
    throw refusal(
      `the clock of this machine is ${skew} the member's, so synchronize both, as with \`timedatectl set-ntp true\``,
    )
  }

  if (nodes.some((node) => node.name === name))
    throw refusal(`the hive already has a node ${name}, so give another --cluster.name, or ${drainAdvice(name)}`)

  const url = peerUrl(addressOf(applicant, introduction))
  const occupant = nodes.find(({ address }) => address === url)
  if (occupant !== undefined)
    throw refusal(
      `the node ${occupant.name} has the address ${url}, so give another --cluster.address, or ${drainAdvice(occupant.name)}`,
    )

  const neededBytes = introduction.usedBytes + spareBytes
  if (freeBytes < neededBytes)
    throw refusal(
      `the data needs ${Math.ceil(neededBytes / bytesPerMb)} MB and ${Math.floor(freeBytes / bytesPerMb)} MB are free, so make room first`,
    )

  if (!introduction.hasQuorum)
    throw temporaryRefusal(
      'NATS does not work in the hive at the moment, so see `promhive cluster status` on a member, and try again',
    )
}

/** Tests all ports between this machine and every live member, in both directions. */
export async function checkPorts(
  node: NodeOptions,
  introduction: Introduction,
  { client, network }: Readonly<{ client: PeerClient; network: LocalNetwork }>,
): Promise<void> {
  const ownAddress = addressOf(node, introduction)
  const namesByNumber = new Map(currentNodes(tableOf(introduction)).map(({ number, name }) => [number, name]))
  // `contacts` has the address of each node
  const liveMembers = introduction.greeting.contacts.filter((contact) => introduction.alive.includes(contact.node))

  const checkMember = async (member: Address, name: string): Promise<void> => {
    const closedOnMember = await network.closedPorts(member)
    if (closedOnMember.length > 0)
      throw temporaryRefusal(
        `this machine cannot reach ${name} at ${member.host}, so open TCP port ${closedOnMember.join(', ')} in the firewall there`,
      )

    // Asks the member which ports of this machine it cannot reach
    const closedOnApplicant = await client.send(member, 'probe', ownAddress)
    if (closedOnApplicant.length > 0)
      throw temporaryRefusal(
        `${name} cannot reach this machine at ${ownAddress.host}, so open TCP port ${closedOnApplicant.join(', ')} in the firewall here, or give another --cluster.address`,
      )
  }

  // Members can only probe ports on which something listens
  await network.whileListening(node.listen, () =>
    Promise.all(liveMembers.map((member) => checkMember(member, namesByNumber.get(member.node) ?? member.host))),
  )
}
