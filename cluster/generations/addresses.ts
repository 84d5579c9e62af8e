// In a hive that runs NATS itself, each node uses three consecutive ports: for requests of other nodes (the peer port),
// for clients of its NATS server, and for the connections between NATS servers (routes).
import { PromhiveError } from '../../src/core/base/errors.ts'
import { isWildcard, parseAddress, printAddress, type Address } from '../../src/core/model/net/address.ts'

export type NodeOptions = Readonly<{
  name: string
  listen: Address
  /** Where others reach the peer port. Null: the node finds that out. */
  advertised: Address | null
}>

export const defaultPeerPort = 7090
/** Leaves room for the two ports that follow the peer port. */
const peerPortMax = 65_533
/** The characters of host names, and of IPv4 and IPv6 addresses. */
const hostPattern = /^[\w.:-]*$/

export const clientAddress = ({ host, port }: Address): Address => ({ host, port: port + 1 })
export const routeAddress = ({ host, port }: Address): Address => ({ host, port: port + 2 })
export const allAddresses = (peer: Address): Address[] => [peer, clientAddress(peer), routeAddress(peer)]

const isValidPeerPort = (port: number): boolean => port > 0 && port <= peerPortMax

/**
 * Reads `HOST`, `HOST:PORT`, or a URL as the status of the hive shows it.
 * @param what names the argument in an error.
 */
export function parsePeerAddress(text: string, what: string, defaultPort = defaultPeerPort): Address {
  const withoutSchemeAndSlash = text.trim().replace(/^https:\/\/|\/$/g, '')
  const address = parseAddress(withoutSchemeAndSlash, defaultPort)
  if (address !== null && hostPattern.test(address.host) && isValidPeerPort(address.port)) return address

  throw new PromhiveError(
    'CONFIG_INVALID',
    `cannot use ${what}: give HOST or HOST:PORT, with a port from 1 to ${peerPortMax}`,
  )
}

/** Where programs on this machine reach a listener. */
export const locally = ({ host, port }: Address): Address => ({ host: isWildcard(host) ? '127.0.0.1' : host, port })

export const peerUrl = (address: Address): string => `https://${printAddress(address)}`
