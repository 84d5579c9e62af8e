// Instances of Vultr. Source: prometheus discovery/vultr.
import { alwaysPrinted, duration, int } from '../../../core/schema/schema.ts'
import type { Labels } from '../../../core/model/labels.ts'
import { httpSection, type OptionsOf, withHttp } from '../section.ts'
import { listIn } from '../../../core/cloud/api.ts'
import { pollingApi } from '../polling-api.ts'
import type { DiscoveryPorts, Mechanism } from '../mechanism.ts'
import { fieldsOf, hostPort, listed, targetLabels } from '../meta-labels.ts'

const section = httpSection('vultr', {
  fields: withHttp({}, { refresh_interval: alwaysPrinted(duration(), 60_000), port: alwaysPrinted(int(), 80) }),
})
type VultrDiscovery = OptionsOf<typeof section>

export const vultrDiscovery = { ...section, open }

type Instance = Readonly<{ main_ip?: string; features?: readonly string[] | null; tags?: readonly string[] | null }>
type ApiResponse = Readonly<{
  instances?: readonly Instance[] | null
  meta?: Readonly<{ links?: Readonly<{ next?: string }> }>
}>

const url = 'https://api.vultr.com/v2/instances?per_page=100'

function open(options: VultrDiscovery, config: string, ports: DiscoveryPorts): Mechanism {
  return pollingApi(options, config, ports, async (api) => {
    const targets: Labels[] = []
    let cursor = ''
    do {
      const response: ApiResponse = await api.json(cursor === '' ? url : `${url}&cursor=${encodeURIComponent(cursor)}`)
      for (const instance of listIn<Instance>(response, 'instances')) targets.push(targetOf(instance, options.port))
      cursor = response.meta?.links?.next ?? ''
    } while (cursor !== '')
    return targets
  })
}

const ofInstances = `
  id label os os_id=0 region plan main_ip v6_main_ip:main_ipv6 internal_ip hostname server_status vcpu_count=0 ram:ram_mb=0
  allowed_bandwidth:allowed_bandwidth_gb=0 disk:disk_gb=0`

function targetOf(instance: Instance, port: number): Labels {
  const lists = { features: listed(instance.features), tags: listed(instance.tags) }
  return targetLabels(
    '__meta_vultr_instance_',
    hostPort(instance.main_ip ?? '', port),
    fieldsOf(instance, ofInstances),
    lists,
  )
}
