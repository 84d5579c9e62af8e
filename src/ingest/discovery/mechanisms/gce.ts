// Instances of Google Compute Engine. Source: prometheus discovery/gce.
import { appendAll } from '../../../core/base/append-all.ts'
import { alwaysPrinted, duration, field, int, text } from '../../../core/schema/schema.ts'
import type { Labels } from '../../../core/model/labels.ts'
import { cloudHttpClientOptions } from '../../../core/model/http-options.ts'
import { googleLogin } from '../../../core/cloud/google.ts'
import { discoverySection, type OptionsOf, plainOptions } from '../section.ts'
import { listOf } from '../../../core/cloud/api.ts'
import { pollingApi } from '../polling-api.ts'
import type { DiscoveryPorts, Mechanism } from '../mechanism.ts'
import { prefixKeys, delimitedList, targetLabels } from '../meta-labels.ts'

/** An entry of `gce_sd_configs`. */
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

const oauthScope = 'https://www.googleapis.com/auth/compute.readonly'

function open(options: GceDiscovery, configName: string, ports: DiscoveryPorts): Mechanism {
  const { project, zone, filter, port, tagSeparator } = options
  const authorize = googleLogin(ports, oauthScope)
  const projectUrl = `https://compute.googleapis.com/compute/v1/projects/${encodeURIComponent(project)}`
  const url = `${projectUrl}/zones/${encodeURIComponent(zone)}/instances`
  return pollingApi({ ...options, http: cloudHttpClientOptions }, configName, ports, async (api) => {
    const headers = await authorize(api)
    const targets: Labels[] = []
    let pageToken = ''
    do {
      const parameters = Object.entries({ filter, pageToken }).filter(([, value]) => value !== '')
      const query = parameters.length === 0 ? '' : `?${new URLSearchParams(parameters).toString()}`
      const page = await api.json<Readonly<{ items?: readonly Instance[]; nextPageToken?: string }>>(url + query, {
        headers,
      })
      for (const instance of listOf(page.items))
        appendAll(targets, instanceTargets(instance, project, port, tagSeparator))
      pageToken = page.nextPageToken ?? ''
    } while (pageToken !== '')
    return targets
  })
}

/** One target; none if the instance has no network interface. */
function instanceTargets(instance: Instance, project: string, port: number, separator: string): Labels[] {
  const interfaces = instance.networkInterfaces ?? []
  const [firstInterface] = interfaces
  if (firstInterface === undefined) return []
  const accessConfig = firstInterface.accessConfigs?.[0]
  const ipsByInterface = Object.fromEntries(interfaces.map(({ name, networkIP }) => [name ?? '', networkIP ?? '']))
  const metadata = (instance.metadata?.items ?? []).flatMap(({ key, value }) =>
    value === undefined ? [] : [[key, value]],
  )
  return [
    targetLabels(
      '__meta_gce_',
      `${firstInterface.networkIP ?? ''}:${port}`,
      prefixKeys('interface_ipv4_', ipsByInterface),
      prefixKeys('metadata_', Object.fromEntries(metadata)),
      prefixKeys('label_', instance.labels),
      {
        project,
        zone: instance.zone,
        instance_id: instance.id,
        instance_name: instance.name,
        instance_status: instance.status,
        machine_type: instance.machineType,
        network: firstInterface.network,
        subnetwork: firstInterface.subnetwork,
        private_ip: firstInterface.networkIP,
        public_ip: accessConfig?.type === 'ONE_TO_ONE_NAT' ? accessConfig.natIP : '',
        tags: delimitedList(instance.tags?.items, separator),
      },
    ),
  ]
}
