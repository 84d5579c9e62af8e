// Droplets and database clusters of DigitalOcean. Source: prometheus discovery/digitalocean.
import { appendAll } from '../../../core/base/append-all.ts'
import { alwaysPrinted, duration, int, oneOf, type Schema } from '../../../core/schema/schema.ts'
import { type Labels, quote } from '../../../core/model/labels.ts'
import { isNull } from '../../../core/yaml/scalar.ts'
import { checkHttpClient, discoverySection, type OptionsOf, optionsWithHttp, withHttp } from '../section.ts'
import { type Api, listIn } from '../../../core/cloud/api.ts'
import { pollingApi } from '../polling-api.ts'
import type { DiscoveryPorts, Mechanism } from '../mechanism.ts'
import { hostPort, listed, targetLabels, type Meta } from '../meta-labels.ts'

const role = oneOf(['droplets', 'databases'], (name) => `unknown DigitalOcean SD role ${quote(name)}`)

/** The schema of `httpclient`, a field that Prometheus prints by mistake, always as null. */
const nothing: Schema<null> = {
  read: (node, reader, path) =>
    isNull(node) ? null : reader.problem(node.at, path, 'httpclient cannot be configured'),
  zero: () => null,
  isZero: () => true,
  print: () => null,
}

const section = discoverySection('digitalocean', {
  fields: withHttp(
    {},
    {
      refresh_interval: alwaysPrinted(duration(), 60_000),
      port: alwaysPrinted(int(), 80),
      role: alwaysPrinted(role, 'droplets'),
      httpclient: alwaysPrinted(nothing),
    },
  ),
  check: (value, report) => {
    if (value.role === '') report('role', 'role missing (one of: droplets, databases)')
    return checkHttpClient(value, report)
  },
  options: ({ httpclient: _, ...value }) => ({
    ...optionsWithHttp(value),
    role: value.role as 'droplets' | 'databases',
  }),
})
type DigitaloceanDiscovery = OptionsOf<typeof section>

export const digitaloceanDiscovery = { ...section, open }

type Address = Readonly<{ ip_address?: string; type?: string }>
type Droplet = Readonly<{
  features?: readonly string[] | null
  tags?: readonly string[] | null
  networks?: Readonly<{ v4?: readonly Address[] | null; v6?: readonly Address[] | null }> | null
  id?: number
  name?: string
  image?: Readonly<{ slug?: string; name?: string }> | null
  region?: Readonly<{ slug?: string }> | null
  size_slug?: string
  status?: string
  vpc_uuid?: string
}>
type Database = Readonly<{
  tags?: readonly string[] | null
  connection?: Readonly<{ host?: string }> | null
  private_connection?: Readonly<{ host?: string }> | null
  id?: string
  name?: string
  engine?: string
  version?: string
  status?: string
  region?: string
  size?: string
  num_nodes?: number
}>
type Page = Readonly<{ links?: Readonly<{ pages?: Readonly<{ next?: string }> | null }> | null }>

const base = 'https://api.digitalocean.com/v2'
const prefix = '__meta_digitalocean_'

const dropletMeta = (droplet: Droplet): Meta => ({
  droplet_id: droplet.id,
  droplet_name: droplet.name,
  image: droplet.image?.slug,
  image_name: droplet.image?.name,
  region: droplet.region?.slug,
  size: droplet.size_slug,
  status: droplet.status,
  vpc: droplet.vpc_uuid,
})

const databaseMeta = (cluster: Database): Meta => ({
  db_id: cluster.id,
  db_name: cluster.name,
  db_engine: cluster.engine,
  db_version: cluster.version,
  db_status: cluster.status,
  db_region: cluster.region,
  db_size: cluster.size,
  db_num_nodes: cluster.num_nodes ?? 0,
  db_host: cluster.connection?.host,
  db_private_host: cluster.private_connection?.host,
})

function open(options: DigitaloceanDiscovery, config: string, ports: DiscoveryPorts): Mechanism {
  return pollingApi(options, config, ports, (api) =>
    options.role === 'databases' ? databases(api, options) : droplets(api, options),
  )
}

async function pages<T>(api: Api, what: string): Promise<T[]> {
  const found: T[] = []
  for (let page = 1; ; page++) {
    const response: Page & Readonly<Record<string, unknown>> = await api.json(
      `${base}/${what}?page=${page}&per_page=200`,
    )
    appendAll(found, listIn<T>(response, what))
    if ((response.links?.pages?.next ?? '') === '') return found
  }
}

async function droplets(api: Api, { port }: DigitaloceanDiscovery): Promise<Labels[]> {
  return (await pages<Droplet>(api, 'droplets')).flatMap((droplet) => {
    const v4 = droplet.networks?.v4 ?? []
    if (v4.length === 0) return [] // it is being created
    const address = (of: readonly Address[], type: string): string =>
      of.find((one) => one.type === type)?.ip_address ?? ''
    const publicIp = address(v4, 'public')
    return [
      targetLabels(prefix, hostPort(publicIp, port), dropletMeta(droplet), {
        private_ipv4: address(v4, 'private'),
        public_ipv4: publicIp,
        public_ipv6: address(droplet.networks?.v6 ?? [], 'public'),
        features: listed(droplet.features),
        tags: listed(droplet.tags),
      }),
    ]
  })
}

async function databases(api: Api, { port }: DigitaloceanDiscovery): Promise<Labels[]> {
  return (await pages<Database>(api, 'databases')).map((cluster) => {
    const host = cluster.private_connection?.host || cluster.connection?.host || ''
    return targetLabels(
      prefix,
      host === '' ? '' : hostPort(host, port),
      databaseMeta(cluster),
      // The tag is not sanitized, because a label name may contain any text
      Object.fromEntries((cluster.tags ?? []).map((tag) => [`db_tag_${tag}`, true])),
    )
  })
}
