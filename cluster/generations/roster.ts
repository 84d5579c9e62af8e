// The roster is what a node must know to find its hive without NATS: the generation (the set of nodes that run NATS),
// and a contact for each node. A contact is an address with a version, which its node increases when the address
// changes.
//
// The file is outside ‹data›/promhive, which is emptied when a node brings samples into a hive.
//
//   ‹data›/cluster/roster.json   {generation, own, contacts, check}
import type { ClusterTable } from '../../protocols/bus/cluster-table.ts'
import type { Contact } from '../../protocols/bus/member-messages.ts'
import { generationShape, type Generation } from '../../protocols/bus/nats-generation.ts'
import { count, list, object, text } from '../../src/core/base/shape.ts'
import type { NodeId } from '../../src/core/model/ids.ts'
import type { Address } from '../../src/core/model/net/address.ts'
import { isLoopbackUrl } from '../../src/core/model/net/url.ts'
import type { Disk } from '../../src/core/ports/disk.ts'
import { readState, writeState, type StateFormat } from '../../src/core/ports/state-file.ts'
import { parsePeerAddress, peerUrl, type NodeOptions } from './addresses.ts'
import type { LocalNetwork } from './ports.ts'

/** The number of a joining node, until the hive assigns one. */
export const unnumbered: NodeId = 0

export type RosterState = Readonly<{ generation: Generation; own: Contact; contacts: readonly Contact[] }>

const contact = object({ node: count, host: text, port: count, version: count })
const format: StateFormat<RosterState> = {
  shape: object({ generation: generationShape, own: contact, contacts: list(contact) }),
}

const pathIn = (dataDirectory: string): string => `${dataDirectory}/cluster/roster.json`

/** Null if the file is missing or damaged. */
export function readRoster(disk: Disk, dataDirectory: string): RosterState | null {
  return readState(disk, pathIn(dataDirectory), format).value
}

/** The contacts of all nodes in the table. They get the lowest version, because the table may be outdated. */
export const contactsIn = ({ nodes }: ClusterTable): Contact[] =>
  nodes.map(({ number, address }) => ({ ...parsePeerAddress(address, address), node: number, version: 0 }))

const isLoopback = (host: string): boolean => isLoopbackUrl(peerUrl({ host, port: 0 }))
const isSame = (a: Address, b: Address): boolean => a.host === b.host && a.port === b.port

export class Roster {
  onChange: () => void = () => {}
  #state: RosterState
  /** The state that was last written to the file. */
  #saved: RosterState | null = null
  /** Whether flags set this node's address. Otherwise the node learns it from other nodes. */
  readonly #isAddressGiven: boolean
  readonly #network: Pick<LocalNetwork, 'hasAddress'>

  constructor(state: RosterState, { listen, advertised }: NodeOptions, network: Pick<LocalNetwork, 'hasAddress'>) {
    this.#state = state
    this.#isAddressGiven = advertised !== null
    this.#network = network
    this.#moveTo(advertised ?? { host: state.own.host, port: listen.port })
  }

  get generation(): Generation {
    return this.#state.generation
  }

  get own(): Contact {
    return this.#state.own
  }

  get others(): readonly Contact[] {
    return this.#state.contacts.filter(({ node }) => node !== this.own.node)
  }

  get all(): readonly Contact[] {
    return this.own.node === unnumbered ? this.others : [this.own, ...this.others]
  }

  adopt(generation: Generation): void {
    this.#change({ generation })
  }

  setNumber(node: NodeId): void {
    this.#change({ own: { ...this.own, node } })
  }

  /** Keeps the newest address of each node. */
  merge(contacts: readonly Contact[]): void {
    const { own } = this
    // After a restore of the data directory, others may remember this node at another address, with a version that is
    // at least as high. Raise the version, so that the current address wins
    const remembered = contacts.find(({ node }) => node === own.node)
    if (remembered !== undefined && remembered.version >= own.version && !isSame(remembered, own))
      this.#change({ own: { ...own, version: remembered.version + 1 } })

    const known = new Map(this.others.map((one) => [one.node, one]))
    // For an unknown node, -1 lets any version win
    const newer = contacts.filter(
      ({ node, version }) => node !== own.node && version > (known.get(node)?.version ?? -1),
    )
    for (const one of newer) known.set(one.node, one)
    if (newer.length > 0) this.#change({ contacts: [...known.values()] })
  }

  /**
   * Takes note of a host under which another machine knows this one. The first node learns its address in this way, and
   * so does a machine that has got a new one. An address that the machine still has is kept, because it may have
   * several.
   */
  noteOwnHost(host: string): void {
    const { host: current, port } = this.own
    if (this.#isAddressGiven || host === '' || host === current || isLoopback(host)) return

    const hasNewAddress = this.#network.hasAddress(host) && !this.#network.hasAddress(current)
    if (isLoopback(current) || hasNewAddress) this.#moveTo({ host, port })
  }

  /** Does nothing if the file is up to date. */
  save(disk: Disk, dataDirectory: string): void {
    if (this.#saved !== this.#state) writeState(disk, pathIn(dataDirectory), format, this.#state)
    this.#saved = this.#state
  }

  #moveTo({ host, port }: Address): void {
    const { own } = this
    if (!isSame(own, { host, port })) this.#change({ own: { node: own.node, host, port, version: own.version + 1 } })
  }

  #change(fields: Partial<RosterState>): void {
    this.#state = { ...this.#state, ...fields }
    this.onChange()
  }
}
