// The roster is what a node must know to find its hive without NATS: the generation (the set of nodes that run NATS),
// and a contact for each node. A contact is an address with a version, which its node increases when the address
// changes.
//
// The file is outside ‹data›/promhive, because that folder is emptied when a server joins a hive with its own samples.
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

/** `own` is the contact of this node. */
export type RosterState = Readonly<{ generation: Generation; own: Contact; contacts: readonly Contact[] }>

const contactShape = object({ node: count, host: text, port: count, version: count })
const format: StateFormat<RosterState> = {
  shape: object({ generation: generationShape, own: contactShape, contacts: list(contactShape) }),
}

/** Lower than the version of any contact. */
const versionOfUnknownNode = -1

const rosterPath = (dataDirectory: string): string => `${dataDirectory}/cluster/roster.json`

/** Null if the file is missing or damaged. */
export function readRoster(disk: Disk, dataDirectory: string): RosterState | null {
  return readState(disk, rosterPath(dataDirectory), format).value
}

/** The contacts of all nodes in the table. They get the lowest version, because the table may be outdated. */
export const contactsIn = ({ nodes }: ClusterTable): Contact[] =>
  nodes.map(({ number, address }) => ({ ...parsePeerAddress(address, address), node: number, version: 0 }))

const isLoopback = (host: string): boolean => isLoopbackUrl(peerUrl({ host, port: 0 }))
const isSameAddress = (a: Address, b: Address): boolean => a.host === b.host && a.port === b.port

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
    this.#setOwnAddress(advertised ?? { host: state.own.host, port: listen.port })
  }

  get generation(): Generation {
    return this.#state.generation
  }

  get ownContact(): Contact {
    return this.#state.own
  }

  get otherContacts(): readonly Contact[] {
    return this.#state.contacts.filter(({ node }) => node !== this.ownContact.node)
  }

  /** Includes this node's contact once the node has a number. */
  get allContacts(): readonly Contact[] {
    return this.ownContact.node === unnumbered ? this.otherContacts : [this.ownContact, ...this.otherContacts]
  }

  adopt(generation: Generation): void {
    this.#update({ generation })
  }

  setNumber(node: NodeId): void {
    this.#update({ own: { ...this.ownContact, node } })
  }

  /** Keeps the newest address of each node. */
  merge(contacts: readonly Contact[]): void {
    const { ownContact } = this
    // After a restore of the data directory, others may remember this node at another address, with a version that is
    // at least as high. Raise the version, so that the current address wins
    const remembered = contacts.find(({ node }) => node === ownContact.node)
    const hasOtherAddress = remembered !== undefined && !isSameAddress(remembered, ownContact)
    if (hasOtherAddress && remembered.version >= ownContact.version)
      this.#update({ own: { ...ownContact, version: remembered.version + 1 } })

    const contactsByNode = new Map(this.otherContacts.map((contact) => [contact.node, contact]))
    const isNewer = ({ node, version }: Contact): boolean =>
      version > (contactsByNode.get(node)?.version ?? versionOfUnknownNode)
    const newerContacts = contacts.filter((contact) => contact.node !== ownContact.node && isNewer(contact))
    for (const contact of newerContacts) contactsByNode.set(contact.node, contact)
    if (newerContacts.length > 0) this.#update({ contacts: [...contactsByNode.values()] })
  }

  /**
   * Takes note of a host under which another machine knows this one. The first node learns its address in this way, and
   * so does a machine whose address has changed. An address that the machine still has is kept, because it may have
   * several.
   * @param host '' if the other machine has named none.
   */
  noteOwnHost(host: string): void {
    if (this.#isAddressGiven || host === '') return
    const { host: currentHost, port } = this.ownContact
    if (host === currentHost || isLoopback(host)) return

    const hasNewAddress = this.#network.hasAddress(host) && !this.#network.hasAddress(currentHost)
    if (isLoopback(currentHost) || hasNewAddress) this.#setOwnAddress({ host, port })
  }

  /** Does nothing if the file is up to date. */
  save(disk: Disk, dataDirectory: string): void {
    if (this.#saved !== this.#state) writeState(disk, rosterPath(dataDirectory), format, this.#state)
    this.#saved = this.#state
  }

  #setOwnAddress({ host, port }: Address): void {
    if (isSameAddress(this.ownContact, { host, port })) return

    const { node, version } = this.ownContact
    this.#update({ own: { node, host, port, version: version + 1 } })
  }

  #update(fields: Partial<RosterState>): void {
    this.#state = { ...this.#state, ...fields }
    this.onChange()
  }
}
