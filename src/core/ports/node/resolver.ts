// Looks up DNS records with the name servers and search domains of the machine.
// Source of the order of names: resolv.conf(5), prometheus discovery/dns.
import { getServers } from 'node:dns'
import { readFileSync, statSync } from 'node:fs'
import { isIP } from 'node:net'
import { messageOf, PromhiveError } from '../../base/errors.ts'
import { ifUsable } from '../../base/file-errors.ts'
import { parseAddress, splitHostPort } from '../../model/net/address.ts'
import type { RecordOf, RecordType, Resolver } from '../resolver.ts'
import { NameServers } from './net/name-servers.ts'

export type ResolverOptions = Readonly<{
  /** Replaces the system's name servers: `address` or `address:port`. */
  servers?: readonly string[]
  /** File with search domains and name servers. It is read again when it changes. */
  resolvConf?: string
  /** Limit for the first attempt with each server. The second and last attempt has twice as long. */
  timeoutMs?: number
}>

/** The settings from resolv.conf. `version` changes whenever the file does. */
type System = Readonly<{ servers: NameServers; search: readonly string[]; ndots: number; version: string }>

export function nodeResolver({
  servers,
  resolvConf = '/etc/resolv.conf',
  timeoutMs = 2_000,
}: ResolverOptions = {}): Resolver {
  let system: System | null = null
  const current = (): System => {
    const version = versionOf(resolvConf)
    if (system === null || system.version !== version) {
      const { listed, isTcpOnly, ...domains } = readResolvConf(resolvConf)
      // The servers of the options, or else those of the file, or else Node's
      const addresses = (servers ?? (listed.length > 0 ? listed : getServers())).flatMap(
        (server) => parseAddress(server, 53) ?? [],
      )
      system = { servers: new NameServers(addresses, timeoutMs, isTcpOnly), ...domains, version }
    }
    return system
  }
  return {
    async resolve<T extends RecordType>(name: string, type: T): Promise<readonly RecordOf[T][]> {
      const { servers, search, ndots } = current()
      let failure: unknown = null
      for (const candidate of namesToTry(name, search, ndots)) {
        try {
          const found = await servers.query(candidate, type)
          // The name exists, possibly without such records, so no other names are tried
          if (found !== null) return found as unknown as readonly RecordOf[T][]
        } catch (thrown) {
          failure ??= thrown // another name may exist
        }
      }
      if (failure === null) return []
      throw new PromhiveError(
        'DISCOVERY',
        `cannot resolve ${type} records of ${name}: ${messageOf(failure)}`,
        { name, type },
        failure,
      )
    },
  }
}

/**
 * The names to try. A name that ends with a dot is complete. For one with fewer dots than `ndots`, the search domains
 * come first.
 */
function namesToTry(name: string, search: readonly string[], ndots: number): string[] {
  if (name.endsWith('.')) return [name.slice(0, -1)]
  const searched = search.map((domain) => (domain === '' ? name : `${name}.${domain}`))
  return name.split('.').length > ndots ? [name, ...searched] : [...searched, name]
}

function versionOf(path: string): string {
  const stat = statSync(path, { throwIfNoEntry: false })
  return stat === undefined ? '' : `${stat.ino} ${stat.size} ${stat.mtimeMs} ${stat.ctimeMs}`
}

function readResolvConf(path: string): { listed: string[]; isTcpOnly: boolean; search: string[]; ndots: number } {
  const listed: string[] = []
  let isTcpOnly = false
  let search: string[] = []
  let ndots = 1
  for (const line of (ifUsable(() => readFileSync(path, 'utf8')) ?? '').split('\n')) {
    const [word, ...rest] = line
      .replace(/[#;].*/, '')
      .trim()
      .split(/\s+/)
    if (word === 'nameserver' && isIP(splitHostPort(rest[0] ?? '').host) !== 0) listed.push(rest[0]!)
    if (word === 'domain') search = rest.slice(0, 1)
    if (word === 'search') search = rest
    if (word !== 'options') continue
    isTcpOnly ||= rest.some((option) => /^(use-?vc|tcp)$/.test(option))
    const given = rest.findLast((option) => /^ndots:\d+$/.test(option))
    if (given !== undefined) ndots = Math.min(15, Number(given.slice('ndots:'.length)))
  }
  return { listed, isTcpOnly, search: search.map((domain) => domain.replace(/\.$/, '')), ndots }
}
