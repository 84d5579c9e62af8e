// Instances of Lightsail. Source: prometheus discovery/aws/lightsail.go; API version 2016-11-28.
import { AwsAccount } from '../../../core/cloud/aws.ts'
import { requestJson, tagMeta } from '../aws/calls.ts'
import { machineFields } from '../aws/section.ts'
import { httpSection, type OptionsOf, httpClientFields } from '../section.ts'
import { allPages } from '../../../core/cloud/api.ts'
import { pollingApi } from '../polling-api.ts'
import type { DiscoveryPorts, Mechanism } from '../mechanism.ts'
import { hostPort, delimitedList, targetLabels, type Meta } from '../meta-labels.ts'

const section = httpSection('lightsail', {
  goType: 'aws.LightsailSDConfig',
  fields: { ...machineFields, ...httpClientFields() },
})
export type LightsailDiscovery = OptionsOf<typeof section>

export const lightsailDiscovery = { ...section, open }

type Instance = Readonly<{
  privateIpAddress?: string | null
  ipv6Addresses?: readonly string[] | null
  tags?: readonly Readonly<{ key?: string; value?: string }>[] | null
  location?: Readonly<{ availabilityZone?: string }> | null
  blueprintId?: string
  bundleId?: string
  name?: string
  state?: Readonly<{ name?: string }> | null
  supportCode?: string
  publicIpAddress?: string
}>

type Page = Readonly<{ instances?: readonly Instance[] | null; nextPageToken?: string }>

const instanceMeta = (instance: Instance): Meta => ({
  availability_zone: instance.location?.availabilityZone,
  blueprint_id: instance.blueprintId,
  bundle_id: instance.bundleId,
  instance_name: instance.name,
  instance_state: instance.state?.name,
  instance_support_code: instance.supportCode,
  private_ip: instance.privateIpAddress,
  public_ip: instance.publicIpAddress,
})

function open(options: LightsailDiscovery, configName: string, ports: DiscoveryPorts): Mechanism {
  const account = new AwsAccount(options, ports)
  const service = { service: 'lightsail', endpoint: options.endpoint }
  return pollingApi(options, configName, ports, async (api) => {
    const region = await account.region(api)
    const instances = await allPages(async (pageToken) => {
      const parameters = pageToken === '' ? {} : { pageToken }
      const page = await requestJson<Page>(api, account, service, 'Lightsail_20161128.GetInstances', parameters)
      return { items: page.instances, next: page.nextPageToken }
    })
    return instances.flatMap((instance) => {
      const address = instance.privateIpAddress
      if (!address) return []
      return [
        targetLabels(
          '__meta_lightsail_',
          hostPort(address, options.port),
          tagMeta('tag_', instance.tags),
          instanceMeta(instance),
          {
            ipv6_addresses: delimitedList(instance.ipv6Addresses),
            region,
          },
        ),
      ]
    })
  })
}
