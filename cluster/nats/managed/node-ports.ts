// In a hive that runs NATS itself, each node uses three consecutive ports: for requests of other nodes (the peer port),
// for clients of its NATS server, and for the connections between NATS servers (routes). This file derives, checks and
// reserves them.
import { createServer, type Server } from 'node:net'
import { messageOf, PromhiveError } from '../../../src/base/errors.ts'
import { errnoOf } from '../../../src/base/file-errors.ts'
import { parseAddress, printAddress, type Address } from '../../../src/model/net/address.ts'
import { openSocket } from '../../../src/ports/node/net/dial.ts'
import { listenTcp } from '../../../src/ports/node/net/listen.ts'

export const defaultPeerPort = 7090
const peerPortMax = 65_533
const connectMs = 3_000

export const clientAddress = ({ host, port }: Address): Address => ({ host, port: port + 1 })
export const routeAddress = ({ host, port }: Address): Address => ({ host, port: port + 2 })
export const allAddresses = (peer: Address): Address[] => [peer, clientAddress(peer), routeAddress(peer)]

/**
 * Reads `HOST`, `HOST:PORT`, or a URL as the status of the hive shows it.
 * @param what names the argument in an error.
 */
export function parsePeerAddress(text: string, what: string, defaultPort = defaultPeerPort): Address {
  const address = parseAddress(text.trim().replace(/^https:\/\/|\/$/g, ''), defaultPort)
  if (address !== null && /^[\w.:-]*$/.test(address.host) && address.port > 0 && address.port <= peerPortMax)
    return address
  throw new PromhiveError(
    'CONFIG_INVALID',
    `cannot use ${what}: give HOST or HOST:PORT, with a port from 1 to ${peerPortMax}`,
  )
}

/** Those ports of another node that accept no connection. */
export async function closedPorts(peer: Address): Promise<number[]> {
  const addresses = allAddresses(peer)
  const areOpen = await Promise.all(addresses.map(acceptsConnection))
  return addresses.filter((_, i) => !areOpen[i]).map(({ port }) => port)
}

export async function acceptsConnection(address: Address): Promise<boolean> {
  const socket = await openSocket(address, connectMs, AbortSignal.timeout(connectMs)).catch(() => null)
  socket?.destroy()
  return socket !== null
}

/** @throws PromhiveError UNAVAILABLE, with the cure. */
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
  readonly #servers = new Map<number, Server>()

  /** Releases all other ports. Throws like `listenOn`. */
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
}

/** Throws like `listenOn` unless all ports of a node are free. */
export async function checkPortsAreFree(peer: Address): Promise<void> {
  const ports = new ReservedPorts()
  try {
    await ports.holdOnly(allAddresses(peer))
  } finally {
    await ports.holdOnly([])
  }
}
