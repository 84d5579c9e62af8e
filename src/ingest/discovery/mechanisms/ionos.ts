// Servers of an IONOS data center. Source: prometheus discovery/ionos.
import { appendAll } from '../../../core/base/append-all.ts'
import { alwaysPrinted, duration, int, text } from '../../../core/schema/schema.ts'
import type { Labels } from '../../../core/model/labels.ts'
import { httpSection, type OptionsOf, withHttp } from '../section.ts'
import { listIn, listOf } from '../../../core/cloud/api.ts'
import { pollingApi } from '../polling-api.ts'
import type { DiscoveryPorts, Mechanism } from '../mechanism.ts'
import { hostPort, keyed, listed, targetLabels, type Meta } from '../meta-labels.ts'

const section = httpSection('ionos', {
  fields: withHttp(
    { datacenter_id: alwaysPrinted(text()) },
    { refresh_interval: alwaysPrinted(duration(), 60_000), port: alwaysPrinted(int(), 80) },
  ),
  check: (value, report) => {
    if (value.datacenter_id === '') report('datacenter_id', "datacenter id can't be empty")
  },
})
type IonosDiscovery = OptionsOf<typeof section>

export const ionosDiscovery = { ...section, open }

type Server = Readonly<{
  entities?: Readonly<{
    nics?: Readonly<{
      items?:
        | readonly Readonly<{
            properties?: Readonly<{ name?: string | null; ips?: readonly string[] | null }> | null
          }>[]
        | null
    }>
    volumes?: Readonly<{
      items?: readonly Readonly<{ properties?: Readonly<{ image?: string }> | null }>[] | null
    }> | null
  }> | null
  id?: string
  metadata?: Readonly<{ state?: string }> | null
  properties?: Readonly<{
    name?: string
    availabilityZone?: string
    cpuFamily?: string
    vmState?: string
    type?: string
    bootCdrom?: Readonly<{ id?: string }> | null
    bootVolume?: Readonly<{ id?: string }> | null
  }> | null
}>
type ApiResponse = Readonly<{ id?: string; items?: readonly Server[] | null }>

/** The number of servers that one request asks for. */
const pageServers = 1000

const serverMeta = (server: Server): Meta => ({
  id: server.id,
  lifecycle: server.metadata?.state,
  name: server.properties?.name,
  availability_zone: server.properties?.availabilityZone,
  cpu_family: server.properties?.cpuFamily,
  state: server.properties?.vmState,
  type: server.properties?.type,
  boot_cdrom_id: server.properties?.bootCdrom?.id,
  boot_volume_id: server.properties?.bootVolume?.id,
  boot_image_id: server.entities?.volumes?.items?.[0]?.properties?.image,
})

function open(options: IonosDiscovery, config: string, ports: DiscoveryPorts): Mechanism {
  const url = `https://api.ionos.com/cloudapi/v6/datacenters/${encodeURIComponent(options.datacenterId)}/servers`
  return pollingApi(options, config, ports, async (api) => {
    const targets: Labels[] = []
    for (let offset = 0; ; offset += pageServers) {
      const response = await api.json<ApiResponse>(`${url}?depth=3&limit=${pageServers}&offset=${offset}`)
      // for a data center without servers, the response has an id but no items
      const items = response.id === undefined ? listIn<Server>(response, 'items') : listOf(response.items)
      for (const server of items) appendAll(targets, targetOf(server, response.id, options.port))
      if (items.length < pageServers) return targets
    }
  })
}

/** Empty if the server has no address. `serversId` is the id of the data center's list of servers. */
function targetOf(server: Server, serversId: string | undefined, port: number): Labels[] {
  const byNic: Record<string, string[]> = {}
  let ips: string[] = []
  for (const { properties: nic } of server.entities?.nics?.items ?? []) {
    if (!nic) continue
    const name = nic.name ?? 'unnamed'
    // the last interface comes first, as in Prometheus
    ips = [...(nic.ips ?? []), ...ips]
    byNic[name] = [...(nic.ips ?? []), ...(byNic[name] ?? [])]
  }
  if (ips.length === 0) return []
  // `listed` joins addresses as `,a,b,`. An interface without addresses gets `,,`, as in Prometheus.
  const nicIps = Object.fromEntries(Object.entries(byNic).map(([name, of]) => [name, listed(of) || ',,']))
  return [
    targetLabels('__meta_ionos_server_', hostPort(ips[0]!, port), keyed('nic_ip_', nicIps), serverMeta(server), {
      ip: listed(ips),
      servers_id: serversId,
    }),
  ]
}
