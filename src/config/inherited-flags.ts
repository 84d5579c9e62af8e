// A server has one set of users for all its ports. So its embedded Alertmanager and Pushgateway take its web
// configuration, and the Alertmanager also its hosts, unless their own flags say otherwise.
import { isLoopback, isWildcard, printAddress, splitHostPort } from '../core/model/net/address.ts'

export type EmbeddedPart = 'alertmanager' | 'pushgateway'

export const defaultAlertmanagerPort = 9093

/** The flags of `promhive serve` that decide what its parts inherit. */
type ListenerFlags = Readonly<{
  'web.listen-address': readonly string[]
  'web.config.file': string
  'web.access.file': string
  'web.access.except-separate-listeners': boolean
  'alertmanager.config.file': string
  'alertmanager.web.config.file': string
  'pushgateway.web.listen-address': readonly string[]
}>

type InheritedFlags = Readonly<{
  'alertmanager.web.listen-address'?: readonly string[]
  'alertmanager.web.config.file'?: string
  'pushgateway.web.config.file'?: string
}>

export function embeddedParts(flags: ListenerFlags): EmbeddedPart[] {
  const parts: EmbeddedPart[] = []
  if (flags['alertmanager.config.file'] !== '') parts.push('alertmanager')
  if (flags['pushgateway.web.listen-address'].some((address) => address !== '')) parts.push('pushgateway')
  return parts
}

/**
 * The values that the running parts take from the server.
 * @param given the names of the flags on the command line.
 */
export function inheritedFlags(flags: ListenerFlags, given: ReadonlySet<string>): InheritedFlags {
  const parts = embeddedParts(flags)
  const takesWebConfig = (part: EmbeddedPart): boolean =>
    parts.includes(part) && !given.has(`${part}.web.config.file`) && !listsSharingParts(flags, given)
  const takesHosts = parts.includes('alertmanager') && !given.has('alertmanager.web.listen-address')
  return {
    ...(takesWebConfig('alertmanager') && { 'alertmanager.web.config.file': flags['web.config.file'] }),
    ...(takesWebConfig('pushgateway') && { 'pushgateway.web.config.file': flags['web.config.file'] }),
    ...(takesHosts && { 'alertmanager.web.listen-address': alertmanagerAddressesBeside(flags['web.listen-address']) }),
  }
}

/**
 * Whether the flags name each part that has the server's users, as `init` and `user` wrote them up to 0.11. The senders
 * of the other parts have no login, and a cron job does not repeat a refused push. The server warns of these parts.
 */
function listsSharingParts(flags: ListenerFlags, given: ReadonlySet<string>): boolean {
  if (flags['web.access.file'] !== '') return flags['web.access.except-separate-listeners']
  return given.has('alertmanager.web.config.file') && flags['alertmanager.web.config.file'] === flags['web.config.file']
}

/**
 * The Alertmanager's usual port on each host of the server. Loopback is added, because `alerting`, scrape jobs and
 * local scripts usually name `localhost:9093`.
 */
function alertmanagerAddressesBeside(serverAddresses: readonly string[]): string[] {
  const hosts = new Set(serverAddresses.map((address) => splitHostPort(address).host))
  // `fd:3` is a socket that is already open, and names no host
  if (hosts.has('fd') || hosts.values().some(isWildcard)) return [`:${defaultAlertmanagerPort}`]

  // A name may resolve to loopback, and the second listener would then fail
  const mayHaveLoopback = serverAddresses.some(isLoopback) || !hosts.values().every(isIpAddress)
  if (!mayHaveLoopback) hosts.add('127.0.0.1')
  return Array.from(hosts, (host) => printAddress({ host, port: defaultAlertmanagerPort }))
}

const isIpAddress = (host: string): boolean => host.includes(':') || /^[\d.]+$/.test(host)
