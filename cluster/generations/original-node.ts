// Keeps a copy of a data directory, such as a cloned machine, from starting while its original runs. The check through
// NATS (actors/membership/one-process.ts) comes too late for a hive that manages NATS: by then, the copy has announced
// its address and started a second NATS server of the same name.
//
// The check uses greetings: direct requests, to which a node responds with its number and the addresses (contacts) of
// all nodes that it knows.
import type { Greeting } from '../../protocols/bus/member-messages.ts'
import { relationOf } from '../../protocols/bus/nats-generation.ts'
import { printAddress, type Address } from '../../src/core/model/net/address.ts'
import type { PeerClient } from './ports.ts'
import { type RosterState, unnumbered } from './roster.ts'

/** The original may be busy. A restart on the same machine does not wait, because its own port refuses at once. */
const originalTimeoutMs = 5_000
/** Short, because a dead machine delays every start by this time. */
const otherTimeoutMs = 1_000

/**
 * The address at which another process responds as this node; null if none does. Must be called before this process
 * opens its own peer port.
 */
export async function findOriginal(stored: RosterState, client: Pick<PeerClient, 'send'>): Promise<Address | null> {
  const { own, contacts, generation } = stored
  // The greeting is anonymous, like that of a joining node, so that no receiver takes this process for the original.
  // `unnumbered` is no node's number. The empty fields report no change of the servers, no problem and no files
  const greeting = {
    node: unnumbered,
    generation,
    contacts: [],
    preparation: null,
    problem: '',
    targetsDigest: '',
    routesDigest: '',
  }
  const greet = async (address: Address, timeoutMs: number): Promise<Greeting | null> => {
    // With an empty `dialed`, the receiver learns nothing about its own address
    const response = await client.send(address, 'greet', { greeting, dialed: '' }, timeoutMs).catch(() => null)
    if (response === null) return null
    // A generation, the set of nodes that run NATS, also identifies its hive, and the side of a hive that has split
    const relation = relationOf(response.greeting.generation, generation)
    const isOfOtherHive = relation === 'foreign' || relation === 'diverged'
    return isOfOtherHive ? null : response.greeting
  }

  // The original may have moved since the copy was made, so ask the other nodes for its address
  const others = contacts.filter(({ node }) => node !== own.node)
  const responses = await Promise.all(others.map((other) => greet(other, otherTimeoutMs)))
  const remembered = responses.flatMap((response) => response?.contacts ?? []).filter(({ node }) => node === own.node)
  const addresses = [...new Map([own, ...remembered].map((contact) => [printAddress(contact), contact])).values()]

  const found = await Promise.all(addresses.map((address) => greet(address, originalTimeoutMs)))
  return addresses.find((_, i) => found[i]?.node === own.node) ?? null
}
