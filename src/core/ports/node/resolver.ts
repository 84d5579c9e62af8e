// Looks up DNS records with the name servers and search domains of the machine.
// Source of the order of names: resolv.conf(5), prometheus discovery/dns.
import { getServers } from 'node:dns'
import { readFileSync, statSync } from 'node:fs'
import { isIP } from 'node:net'
import { messageOf, PromhiveError } from '../../base/errors.ts'
import { unlessUnusable } from '../../base/file-errors.ts'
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
type ResolvSettings = Readonly<{ servers: NameServers; search: readonly string[]; ndots: number; version: string }>

const dnsPort = 53
/** resolv.conf(5) caps `ndots` at this value. */
const ndotsMax = 15

export function nodeResolver({
  servers,
  resolvConf = '/etc/resolv.conf',
  timeoutMs = 2_000,
}: ResolverOptions = {}): Resolver {
  let settings: ResolvSettings | null = null
  const currentSettings = (): ResolvSettings => {
    const version = versionOf(resolvConf)
    if (settings === null || settings.version !== version) {
      const { fileServers, isTcpOnly, ...domains } = readResolvConf(resolvConf)
      // The servers of the options, or else those of the file, or else Node's
      const chosenServers = servers ?? (fileServers.length > 0 ? fileServers : getServers())
      const addresses = chosenServers.flatMap((server) => parseAddress(server, dnsPort) ?? [])
      settings = { servers: new NameServers(addresses, timeoutMs, isTcpOnly), ...domains, version }
    }
    return settings
  }
  return {
    async resolve<T extends RecordType>(name: string, type: T): Promise<readonly RecordOf[T][]> {
      const { servers, search, ndots } = currentSettings()
      let failure: unknown = null
      for (const candidate of namesToTry(name, search, ndots)) {
        try {
          const records = await servers.query(candidate, type)
          // The name exists, possibly without such records, so no other names are tried
          if (records !== null) return records as unknown as readonly RecordOf[T][]
        } catch (thrown) {
          // The error is reported only if none of the remaining names exists
          failure ??= thrown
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

function readResolvConf(path: string): { fileServers: string[]; isTcpOnly: boolean; search: string[]; ndots: number } {
  const fileServers: string[] = []
  let isTcpOnly = false
  let search: string[] = []
  let ndots = 1

  const text = unlessUnusable(() => readFileSync(path, 'utf8')) ?? ''
  for (const line of text.split('\n')) {
    const withoutComment = line.replace(/[#;].*/, '')
    const [keyword, ...args] = withoutComment.trim().split(/\s+/)
    if (keyword === 'nameserver') {
      const [server = ''] = args
      const isIpAddress = isIP(splitHostPort(server).host) !== 0
      if (isIpAddress) fileServers.push(server)
    }
    if (keyword === 'domain') search = args.slice(0, 1)
    if (keyword === 'search') search = args
    if (keyword !== 'options') continue

    isTcpOnly ||= args.some((option) => /^(use-?vc|tcp)$/.test(option))
    const ndotsOption = args.findLast((option) => /^ndots:\d+$/.test(option))
    if (ndotsOption !== undefined) ndots = Math.min(ndotsMax, Number(ndotsOption.slice('ndots:'.length)))
  }
  return { fileServers, isTcpOnly, search: search.map((domain) => domain.replace(/\.$/, '')), ndots }
}
