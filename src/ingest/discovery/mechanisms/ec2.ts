// Instances of EC2. Source: prometheus discovery/aws/ec2.go.
import { metaOf, type Elements } from '../aws/fields.ts'
import { messageOf } from '../../../core/base/errors.ts'
import type { Labels } from '../../../core/model/labels.ts'
import { AwsAccount } from '../../../core/cloud/aws.ts'
import { requestXml, filterParameters, tagged, xmlTags } from '../aws/calls.ts'
import { filters, machineFields } from '../aws/section.ts'
import { httpSection, type OptionsOf, withHttp } from '../section.ts'
import { allPages } from '../../../core/cloud/api.ts'
import { pollingApi } from '../polling-api.ts'
import type { DiscoveryPorts, Mechanism } from '../mechanism.ts'
import { hostPort, listed, targetLabels } from '../meta-labels.ts'
import type { Xml } from '../../../core/cloud/xml.ts'

const section = httpSection('ec2', {
  goType: 'aws.EC2SDConfig',
  fields: withHttp({ ...machineFields, filters }, {}),
  check: (value, report) => {
    value.filters.forEach(({ values }, i) => {
      if (values.length === 0) report(['filters', i, 'values'], 'EC2 SD configuration filter values cannot be empty')
    })
  },
})
export type Ec2Discovery = OptionsOf<typeof section>

export const ec2Discovery = { ...section, open }

export const ec2Version = '2016-11-15'

function open(options: Ec2Discovery, config: string, ports: DiscoveryPorts): Mechanism {
  const account = new AwsAccount(options, ports)
  const service = { service: 'ec2', endpoint: options.endpoint, version: ec2Version }
  const filters = filterParameters(options.filters)
  /** Ids of zones by their names. Ids, unlike names, are the same for all accounts. Requested once. */
  let zones: ReadonlyMap<string, string> | null = null
  return pollingApi(options, config, ports, async (api) => {
    const region = await account.region(api)
    try {
      zones ??= new Map(
        (await requestXml(api, account, service, 'DescribeAvailabilityZones', {}))
          .get('availabilityZoneInfo')
          .all('item')
          .map((zone) => [zone.get('zoneName').text, zone.get('zoneId').text]),
      )
    } catch (thrown) {
      ports.log.debug({ discovery: 'ec2', err: messageOf(thrown) }, 'Unable to describe availability zones')
    }
    const reservations = await allPages(async (token) => {
      const page = await requestXml(api, account, service, 'DescribeInstances', {
        ...filters,
        MaxResults: '1000',
        NextToken: token,
      })
      return { items: page.get('reservationSet').all('item'), next: page.get('nextToken').text }
    })
    return reservations.flatMap((reservation) => {
      const around = { owner: reservation.get('ownerId').text, region, zones, port: options.port }
      return reservation
        .get('instancesSet')
        .all('item')
        .flatMap((instance) => targetOf(instance, around))
    })
  })
}

const instanceElements: Elements = {
  ami: 'imageId',
  architecture: 'architecture',
  availability_zone: ['placement', 'availabilityZone'],
  instance_id: 'instanceId',
  instance_lifecycle: 'instanceLifecycle',
  instance_state: ['instanceState', 'name'],
  instance_type: 'instanceType',
  platform: 'platform',
  private_dns_name: 'privateDnsName',
  private_ip: 'privateIpAddress',
  public_ip: 'ipAddress',
  vpc_id: 'vpcId',
}

type TargetContext = Readonly<{
  owner: string
  region: string
  zones: ReadonlyMap<string, string> | null
  port: number
}>

/** Empty if the instance has no private address. */
function targetOf(instance: Xml, { owner, region, zones, port }: TargetContext): Labels[] {
  const text = (...path: string[]): string => instance.get(...path).text
  const inVpc = text('vpcId') !== ''
  const interfaces = inVpc
    ? instance
        .get('networkInterfaceSet')
        .all('item')
        .filter((one) => one.get('subnetId').exists)
    : []
  const ipv6: string[] = []
  /** Primary IPv6 addresses by the index of their interface; '' for interfaces without one. */
  const primary: string[] = []
  for (const one of interfaces) {
    const place = one.get('attachment', 'deviceIndex').text
    for (const item of one.get('ipv6AddressesSet').all('item')) {
      const address = item.get('ipv6Address').text
      if (address === '') continue
      ipv6.push(address)
      if (item.get('isPrimaryIpv6').text !== 'true' || !/^\d+$/.test(place)) continue
      while (primary.length <= Number(place)) primary.push('')
      primary[Number(place)] = address
    }
  }
  const defaultIpv6 = [...primary, ...ipv6].find((address) => address !== '') ?? ''
  const address = text('privateIpAddress') || defaultIpv6
  if (address === '') return []
  // `listed` joins items as `,a,b,`. An instance in a VPC with no subnets to list gets `,,`, as in Prometheus.
  const tags = xmlTags(instance.get('tagSet').all('item'), 'key', 'value')
  return [
    targetLabels('__meta_ec2_', hostPort(address, port), tagged('tag_', tags), {
      ...metaOf(instance, instanceElements),
      availability_zone_id: zones?.get(text('placement', 'availabilityZone')),
      default_ipv6_address: defaultIpv6,
      ipv6_addresses: listed(ipv6),
      owner_id: owner,
      primary_ipv6_addresses: listed(primary),
      primary_subnet_id: inVpc ? text('subnetId') : '',
      public_dns_name: text('ipAddress') === '' ? '' : text('dnsName'),
      region,
      subnet_id: inVpc ? listed([...new Set(interfaces.map((one) => one.get('subnetId').text))]) || ',,' : '',
    }),
  ]
}
