// Instances of Google Compute Engine. Source: prometheus discovery/gce.
import { appendAll } from '../../../core/base/append-all.ts'
import { alwaysPrinted, duration, field, int, text } from '../../../core/schema/schema.ts'
import type { Labels } from '../../../core/model/labels.ts'
import { googleLogin } from '../../../core/cloud/google.ts'
import { discoverySection, type OptionsOf, plainOptions } from '../section.ts'
import { listOf } from '../../../core/cloud/api.ts'
import { pollingApi } from '../polling-api.ts'
import type { DiscoveryPorts, Mechanism } from '../mechanism.ts'
import { keyed, listed, targetLabels } from '../meta-labels.ts'

const section = discoverySection('gce', {
  fields: {
    project: alwaysPrinted(text()),
    zone: alwaysPrinted(text()),
    filter: field(text()),
    refresh_interval: field(duration(), 60_000),
    port: alwaysPrinted(int(), 80),
    tag_separator: field(text(), ','),
  },
  check: (value, report) => {
    if (value.project === '') report('project', 'GCE SD configuration requires a project')
    if (value.zone === '') report('zone', 'GCE SD configuration requires a zone')
  },
  options: plainOptions,
})
type GceDiscovery = OptionsOf<typeof section>

export const gceDiscovery = { ...section, open }

type Interface = Readonly<{
  name?: string
  networkIP?: string
  accessConfigs?: readonly Readonly<{ type?: string; natIP?: string }>[]
  network?: string
  subnetwork?: string
}>
type Instance = Readonly<{
  networkInterfaces?: readonly Interface[]
  tags?: Readonly<{ items?: readonly string[] }>
  metadata?: Readonly<{ items?: readonly Readonly<{ key: string; value?: string }>[] }>
  labels?: Readonly<Record<string, string>>
  zone?: string
  id?: string
  name?: string
  status?: string
  machineType?: string
}>

const scope = 'https://www.googleapis.com/auth/compute.readonly'

function open(options: GceDiscovery, config: string, ports: DiscoveryPorts): Mechanism {
  const { project, zone, filter, port, tagSeparator } = options
  const { http, authorize } = googleLogin(ports, scope)
  const url = `https://compute.googleapis.com/compute/v1/projects/${encodeURIComponent(project)}/zones/${encodeURIComponent(zone)}/instances`
  return pollingApi({ ...options, http }, config, ports, async (api) => {
    const headers = await authorize(api)
    const targets: Labels[] = []
    let next = ''
    do {
      const parameters = Object.entries({ filter, pageToken: next }).filter(([, value]) => value !== '')
      const query = parameters.length === 0 ? '' : `?${new URLSearchParams(parameters).toString()}`
      const page = await api.json<Readonly<{ items?: readonly Instance[]; nextPageToken?: string }>>(url + query, {
        headers,
      })
      for (const instance of listOf(page.items)) appendAll(targets, targetOf(instance, project, port, tagSeparator))
      next = page.nextPageToken ?? ''
    } while (next !== '')
    return targets
  })
}

function targetOf(instance: Instance, project: string, port: number, separator: string): Labels[] {
  const interfaces = instance.networkInterfaces ?? []
  const [first] = interfaces
  if (first === undefined) return []
  const nat = first.accessConfigs?.[0]
  const metadata = (instance.metadata?.items ?? []).flatMap(({ key, value }) =>
    value === undefined ? [] : [[key, value]],
  )
  return [
    targetLabels(
      '__meta_gce_',
      `${first.networkIP ?? ''}:${port}`,
      keyed('interface_ipv4_', Object.fromEntries(interfaces.map((one) => [one.name ?? '', one.networkIP ?? '']))),
      keyed('metadata_', Object.fromEntries(metadata)),
      keyed('label_', instance.labels),
      {
        project,
        zone: instance.zone,
        instance_id: instance.id,
        instance_name: instance.name,
        instance_status: instance.status,
        machine_type: instance.machineType,
        network: first.network,
        subnetwork: first.subnetwork,
        private_ip: first.networkIP,
        public_ip: nat?.type === 'ONE_TO_ONE_NAT' ? nat.natIP : '',
        tags: listed(instance.tags?.items, separator),
      },
    ),
  ]
}
