// Targets from DNS records, with one group per name. Source: prometheus discovery/dns.
import { messageOf } from '../../../core/base/errors.ts'
import { alwaysPrinted, duration, field, int, list, text } from '../../../core/schema/schema.ts'
import { type Labels, labelsFrom } from '../../../core/model/labels.ts'
import { printAddress } from '../../../core/model/net/address.ts'
import type { TargetGroup } from '../../../core/model/target-group.ts'
import type { Resolver } from '../../../core/ports/resolver.ts'
import { discoverySection, type OptionsOf, plainOptions } from '../section.ts'
import type { DiscoveryPorts, Mechanism } from '../mechanism.ts'
import { refreshing } from '../refresh.ts'

const section = discoverySection('dns', {
  fields: {
    names: alwaysPrinted(list(text())),
    refresh_interval: field(duration(), 30_000),
    type: alwaysPrinted(text(), 'SRV'),
    port: alwaysPrinted(int()),
  },
  check: (value, report) => {
    if (value.names.length === 0) report('names', 'DNS-SD config must contain at least one SRV record name')
    const type = value.type.toUpperCase()
    if (!['SRV', 'A', 'AAAA', 'MX', 'NS'].includes(type)) report('type', `invalid DNS-SD records type ${value.type}`)
    else if (type !== 'SRV' && value.port === 0)
      report('port', 'a port is required in DNS-SD configs for all record types except SRV')
  },
  options: (value) => ({
    ...plainOptions(value),
    type: value.type.toUpperCase() as 'SRV' | 'A' | 'AAAA' | 'MX' | 'NS',
  }),
})
type DnsDiscovery = OptionsOf<typeof section>

export const dnsDiscovery = { ...section, open }

function open(options: DnsDiscovery, config: string, ports: DiscoveryPorts): Mechanism {
  const { metrics, log, resolver, trouble } = ports
  const refresh = async (): Promise<readonly TargetGroup[]> => {
    const groups = await Promise.all(
      options.names.map(async (name): Promise<TargetGroup | null> => {
        metrics.dnsLookups.inc()
        try {
          const targets = await targetsOf(resolver, name, options)
          // null clears the problem that status pages show for this name.
          trouble(name, null)
          return { source: name, targets, labels: [] }
        } catch (thrown) {
          metrics.dnsLookupFailures.inc()
          trouble(name, messageOf(thrown))
          log.error({ discovery: 'dns', config, name, err: messageOf(thrown) }, 'Error refreshing DNS targets')
          return null
        }
      }),
    )
    return groups.filter((group) => group !== null) // names whose query failed keep their targets
  }
  return refreshing({ name: 'dns', config, intervalMs: options.refreshIntervalMs, refresh }, ports)
}

async function targetsOf(resolver: Resolver, name: string, { type, port }: DnsDiscovery): Promise<Labels[]> {
  const target = (address: string, meta: Readonly<Record<string, string>> = {}): Labels =>
    labelsFrom([
      ['__address__', address],
      ['__meta_dns_name', name],
      ['__meta_dns_srv_record_target', meta['srv'] ?? ''],
      ['__meta_dns_srv_record_port', meta['port'] ?? ''],
      ['__meta_dns_mx_record_target', meta['mx'] ?? ''],
      ['__meta_dns_ns_record_target', meta['ns'] ?? ''],
    ])
  const hostPort = (host: string, at: number): string => printAddress({ host: host.replace(/\.+$/, ''), port: at })
  switch (type) {
    case 'SRV':
      return (await resolver.resolve(name, 'SRV')).map((r) =>
        target(hostPort(r.target, r.port), { srv: r.target, port: String(r.port) }),
      )
    case 'A':
    case 'AAAA':
      return (await resolver.resolve(name, type)).map((r) => target(hostPort(r.address, port)))
    case 'MX':
      return (await resolver.resolve(name, 'MX')).map((r) => target(hostPort(r.target, port), { mx: r.target }))
    case 'NS':
      return (await resolver.resolve(name, 'NS')).map((r) => target(hostPort(r.target, port), { ns: r.target }))
  }
}
