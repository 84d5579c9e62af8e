// Keeps a copy of a data directory, such as a cloned machine, from starting while its original runs. The check through
// NATS (actors/membership/one-process.ts) comes too late for a hive that manages NATS: by then, the copy has announced
// its address and started a second NATS server of the same name.
//
// The check uses greetings: direct requests, to which a node responds with its number and the addresses (contacts) of
// all nodes that it knows.
import type { Greeting } from '../../protocols/bus/member-messages.ts'
import { relationOf, type Generation } from '../../protocols/bus/nats-generation.ts'
import { printAddress, type Address } from '../../src/core/model/net/address.ts'
import type { PeerClient } from './ports.ts'
import { type RosterState, unnumbered } from './roster.ts'

/**
 * Long, because the original may be busy. An ordinary restart is not delayed, because the node's own port is still
 * closed, and refuses the connection at once.
 */
const originalTimeoutMs = 5_000
/** Short, because a dead machine delays every start by this time. */
const otherTimeoutMs = 1_000

/**
 * The address at which another process responds as this node; null if none does. Must be called before this process
 * opens its own peer port.
 */
export async function findOriginal(stored: RosterState, client: Pick<PeerClient, 'send'>): Promise<Address | null> {
  const { own: ownContact, contacts, generation } = stored
  const greeting = anonymousGreeting(generation)

  const greet = async (address: Address, timeoutMs: number): Promise<Greeting | null> => {
    // `dialed` usually tells the receiver its own address. An empty one tells it nothing
    const response = await client.send(address, 'greet', { greeting, dialed: '' }, timeoutMs).catch(() => null)
    if (response === null) return null

    // A generation, the set of nodes that run NATS, also identifies its hive, and the side of a hive that has split
    const relation = relationOf(response.greeting.generation, generation)
    const isOfOtherHive = relation === 'foreign' || relation === 'diverged'
    return isOfOtherHive ? null : response.greeting
  }

  // The original may have moved since the copy was made, so ask the other nodes for its address
  const otherContacts = contacts.filter(({ node }) => node !== ownContact.node)
  const greetingsOfOthers = await Promise.all(otherContacts.map((other) => greet(other, otherTimeoutMs)))
  const reportedContacts = greetingsOfOthers.flatMap((response) => response?.contacts ?? [])
  const contactsOfThisNode = [ownContact, ...reportedContacts.filter(({ node }) => node === ownContact.node)]
  const candidates = withoutDuplicates(contactsOfThisNode)

  const candidateGreetings = await Promise.all(candidates.map((address) => greet(address, originalTimeoutMs)))
  return candidates.find((_, i) => candidateGreetings[i]?.node === ownContact.node) ?? null
}

/**
 * A greeting without a node's number, like that of a joining node, so that no receiver takes this process for the
 * original. The empty fields report no change of the servers, no problem and no files.
 */
function anonymousGreeting(generation: Generation): Greeting {
  return {
    node: unnumbered,
    generation,
    contacts: [],
    preparation: null,
    problem: '',
    targetsDigest: '',
    routesDigest: '',
  }
}

function withoutDuplicates(addresses: readonly Address[]): Address[] {
  const byText = new Map(addresses.map((address) => [printAddress(address), address]))
  return [...byText.values()]
}
