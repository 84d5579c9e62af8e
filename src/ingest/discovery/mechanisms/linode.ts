// Instances of Linode and their addresses. Source: prometheus discovery/linode.
import { appendAll } from '../../../core/base/append-all.ts'
import { alwaysPrinted, duration, field, int, text } from '../../../core/schema/schema.ts'
import type { Labels } from '../../../core/model/labels.ts'
import { httpSection, type OptionsOf, withHttp } from '../section.ts'
import { type Api, listIn } from '../../../core/cloud/api.ts'
import { pollingApi } from '../polling-api.ts'
import type { DiscoveryPorts, Mechanism } from '../mechanism.ts'
import { hostPort, listed, targetLabels, type Meta } from '../meta-labels.ts'

const section = httpSection('linode', {
  fields: withHttp(
    {},
    {
      refresh_interval: alwaysPrinted(duration(), 60_000),
      port: alwaysPrinted(int(), 80),
      tag_separator: field(text(), ','),
      region: field(text()),
    },
  ),
})
type LinodeDiscovery = OptionsOf<typeof section>

export const linodeDiscovery = { ...section, open }

type Instance = Readonly<{
  ipv4?: readonly string[] | null
  ipv6?: string | null
  tags?: readonly string[] | null
  backups?: Readonly<{ enabled?: boolean }>
  specs?: Readonly<{ disk?: number; memory?: number; transfer?: number; gpus?: number; vcpus?: number }>
  id?: number
  label?: string
  image?: string
  region?: string
  type?: string
  status?: string
  group?: string
  hypervisor?: string
}>
type Ip = Readonly<{ address: string; public?: boolean; rdns?: string | null }>
type Range = Readonly<{ range?: string; prefix?: number; route_target?: string | null }>

const instanceMeta = (instance: Instance): Meta => ({
  instance_id: instance.id,
  instance_label: instance.label,
  image: instance.image,
  region: instance.region,
  type: instance.type,
  status: instance.status,
  group: instance.group,
  hypervisor: instance.hypervisor,
  gpus: instance.specs?.gpus ?? 0,
  specs_vcpus: instance.specs?.vcpus ?? 0,
})

/** Instances rarely change: while the account has no events, they are only requested at every tenth refresh. */
const quietRefreshesMax = 10

function open(options: LinodeDiscovery, config: string, ports: DiscoveryPorts): Mechanism {
  // LINODE_URL works as in Linode's own clients
  const base = `${(ports.environment['LINODE_URL'] || 'https://api.linode.com').replace(/\/+$/, '')}/v4`
  /** The last targets, when they were last known to be current, and the refreshes since then that found no events. */
  let known: { targets: readonly Labels[]; atMs: number; quiet: number } | null = null
  /** False once the token has turned out not to permit reading events. */
  let hasEvents = true
  return pollingApi(options, config, ports, async (api) => {
    const nowMs = ports.clock.nowMs()
    if (known !== null && hasEvents) {
      const since = JSON.stringify({ created: { '+gte': new Date(known.atMs).toISOString().slice(0, 19) } })
      try {
        const events = await api.json<Readonly<{ data?: readonly unknown[] }>>(
          `${base}/account/events?page=1&page_size=25`,
          {
            headers: { 'x-filter': since },
          },
        )
        if (listIn(events, 'data').length === 0 && ++known.quiet < quietRefreshesMax) {
          known.atMs = nowMs
          return known.targets
        }
      } catch (thrown) {
        // the token may permit reading instances, but not events
        if ((thrown as { detail?: { status?: unknown } }).detail?.status !== 401) throw thrown
        hasEvents = false
      }
    }
    try {
      known = { targets: await instances(api, base, options), atMs: nowMs, quiet: 0 }
      return known.targets
    } catch (thrown) {
      ports.metrics.linodeFailures.inc()
      throw thrown
    }
  })
}

async function pages<T>(api: Api, url: string, region: string): Promise<T[]> {
  const found: T[] = []
  const headers: Record<string, string> = region === '' ? {} : { 'x-filter': JSON.stringify({ region }) }
  for (let page = 1; ; page++) {
    const response = await api.json<Readonly<{ data?: readonly T[] | null; pages?: number }>>(
      `${url}?page=${page}&page_size=500`,
      {
        headers,
      },
    )
    appendAll(found, listIn<T>(response, 'data'))
    if (page >= (response.pages ?? 1)) return found
  }
}

async function instances(api: Api, base: string, { region, port, tagSeparator }: LinodeDiscovery): Promise<Labels[]> {
  const found = await pages<Instance>(api, `${base}/linode/instances`, region)
  const ips = new Map((await pages<Ip>(api, `${base}/networking/ips`, region)).map((ip) => [ip.address, ip]))
  const ranges = await pages<Range>(api, `${base}/networking/ipv6/ranges`, region)
  return found.flatMap((instance) => {
    const own = (instance.ipv4 ?? []).flatMap((address) => ips.get(address) ?? [])
    if ((instance.ipv4 ?? []).length === 0) return []
    const publicIp = own.find((ip) => ip.public === true)
    const privateIp = own.find((ip) => ip.public !== true)
    // The instance's automatically configured IPv6 address, without its prefix length.
    const slaac = instance.ipv6?.split('/')[0]
    const ipv6 = slaac === undefined ? undefined : ips.get(slaac)
    /** The reverse DNS name. The text `null` counts as none. */
    const name = (ip: Ip | undefined): string => (ip?.rdns === 'null' ? '' : (ip?.rdns ?? ''))
    const specs = instance.specs ?? {}
    const bytes = (mebibytes = 0): number => mebibytes * 2 ** 20
    return [
      targetLabels('__meta_linode_', hostPort(publicIp?.address ?? '', port), instanceMeta(instance), {
        private_ipv4: privateIp?.address,
        public_ipv4: publicIp?.address,
        public_ipv6: ipv6?.address,
        private_ipv4_rdns: name(privateIp),
        public_ipv4_rdns: name(publicIp),
        public_ipv6_rdns: name(ipv6),
        backups: instance.backups?.enabled === true ? 'enabled' : 'disabled',
        specs_disk_bytes: bytes(specs.disk),
        specs_memory_bytes: bytes(specs.memory),
        specs_transfer_bytes: (specs.transfer ?? 0) * 2 ** 30,
        tags: listed(instance.tags, tagSeparator),
        extra_ips: listed(
          own.filter((ip) => ip !== publicIp && ip !== privateIp).map(({ address }) => address),
          tagSeparator,
        ),
        ipv6_ranges: listed(
          ranges
            .filter((range) => slaac !== undefined && range.route_target === slaac)
            .map((range) => `${range.range}/${range.prefix}`),
          tagSeparator,
        ),
      }),
    ]
  })
}
