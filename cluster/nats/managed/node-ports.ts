// Checks and reserves the three consecutive ports of a node on the real network: one for requests of other nodes, and
// two for its NATS server (cluster/generations/addresses.ts). `peer` is the address of the first.
import { createServer, type Server } from 'node:net'
import { networkInterfaces } from 'node:os'
import { messageOf, PromhiveError } from '../../../src/core/base/errors.ts'
import { errnoOf } from '../../../src/core/base/file-errors.ts'
import { printAddress, type Address } from '../../../src/core/model/net/address.ts'
import { openSocket } from '../../../src/core/ports/node/net/dial.ts'
import { listenTcp } from '../../../src/core/ports/node/net/listen.ts'
import { allAddresses } from '../../generations/addresses.ts'
import type { LocalNetwork } from '../../generations/ports.ts'

const connectTimeoutMs = 3_000

/** The ports of another node that accept no connection. */
async function closedPorts(peer: Address): Promise<number[]> {
  const addresses = allAddresses(peer)
  const areOpen = await Promise.all(addresses.map(acceptsConnection))
  return addresses.filter((_, i) => !areOpen[i]).map(({ port }) => port)
}

async function acceptsConnection(address: Address): Promise<boolean> {
  const socket = await openSocket(address, connectTimeoutMs, AbortSignal.timeout(connectTimeoutMs)).catch(() => null)
  socket?.destroy()
  return socket !== null
}

/** @throws PromhiveError UNAVAILABLE, with advice for the operator. */
export async function listenOn(server: Server, address: Address): Promise<void> {
  try {
    await listenTcp(server, address)
  } catch (thrown) {
    const why = errnoOf(thrown) === 'EADDRINUSE' ? 'another program has the port' : messageOf(thrown)
    throw new PromhiveError(
      'UNAVAILABLE',
      `cannot listen on ${printAddress(address)} (${why}): free it, or choose the first of three other ports with --cluster.listen-address`,
    )
  }
}

/**
 * Holds ports that are needed later. No other program can take them meanwhile, and a new node can test whether they are
 * reachable.
 */
export class ReservedPorts {
  /** By port: a listener that closes every connection at once. */
  readonly #servers = new Map<number, Server>()

  /** Listens on these addresses, and releases all other ports. Throws like `listenOn`. */
  async holdOnly(addresses: readonly Address[]): Promise<void> {
    for (const [port, server] of this.#servers) {
      if (addresses.some((address) => address.port === port)) continue
      server.close()
      this.#servers.delete(port)
    }

    for (const address of addresses.filter(({ port }) => !this.#servers.has(port))) {
      // A failure to accept a connection is of no consequence here
      const server = createServer((socket) => socket.destroy()).on('error', () => {})
      await listenOn(server, address)
      this.#servers.set(address.port, server)
    }
  }

  releaseAll(): Promise<void> {
    return this.holdOnly([])
  }
}

/** Accepts connections on all ports of this node while the task runs. */
async function whileListening(peer: Address, task: () => Promise<unknown>): Promise<void> {
  const ports = new ReservedPorts()
  try {
    await ports.holdOnly(allAddresses(peer))
    await task()
  } finally {
    await ports.releaseAll()
  }
}

/** Throws like `listenOn` unless all ports of a node are free. */
export const checkPortsAreFree = (peer: Address): Promise<void> => whileListening(peer, async () => {})

function hasAddress(host: string): boolean {
  return Object.values(networkInterfaces()).some((addresses) => addresses?.some(({ address }) => address === host))
}

export const localNetwork: LocalNetwork = { hasAddress, closedPorts, whileListening }
