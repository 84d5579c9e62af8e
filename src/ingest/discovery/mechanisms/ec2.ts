// Instances of EC2. Source: prometheus discovery/aws/ec2.go.
import { xmlMeta, type Elements } from '../aws/fields.ts'
import { messageOf } from '../../../core/base/errors.ts'
import type { Labels } from '../../../core/model/labels.ts'
import { AwsAccount } from '../../../core/cloud/aws.ts'
import { requestXml, filterParameters, tagMeta, ec2Tags } from '../aws/calls.ts'
import { filters, machineFields } from '../aws/section.ts'
import { httpSection, type OptionsOf, httpClientFields } from '../section.ts'
import { allPages } from '../../../core/cloud/api.ts'
import { pollingApi } from '../polling-api.ts'
import type { DiscoveryPorts, Mechanism } from '../mechanism.ts'
import { hostPort, delimitedList, targetLabels } from '../meta-labels.ts'
import type { Xml } from '../../../core/cloud/xml.ts'

const section = httpSection('ec2', {
  goType: 'aws.EC2SDConfig',
  fields: { ...machineFields, filters, ...httpClientFields() },
  check: (value, report) => {
    value.filters.forEach(({ values }, i) => {
      if (values.length === 0) report(['filters', i, 'values'], 'EC2 SD configuration filter values cannot be empty')
    })
  },
})
export type Ec2Discovery = OptionsOf<typeof section>

export const ec2Discovery = { ...section, open }

export const ec2Version = '2016-11-15'

function open(options: Ec2Discovery, configName: string, ports: DiscoveryPorts): Mechanism {
  const account = new AwsAccount(options, ports)
  const service = { service: 'ec2', endpoint: options.endpoint, version: ec2Version }
  const filterQuery = filterParameters(options.filters)
  /** Ids of zones by their names. Ids, unlike names, are the same for all accounts. Requested once. */
  let zoneIds: ReadonlyMap<string, string> | null = null
  return pollingApi(options, configName, ports, async (api) => {
    const region = await account.region(api)
    try {
      if (zoneIds === null) {
        const response = await requestXml(api, account, service, 'DescribeAvailabilityZones', {})
        const zones = response.get('availabilityZoneInfo').all('item')
        zoneIds = new Map(zones.map((zone) => [zone.get('zoneName').text, zone.get('zoneId').text]))
      }
    } catch (thrown) {
      ports.log.debug({ discovery: 'ec2', err: messageOf(thrown) }, 'Unable to describe availability zones')
    }

    const reservations = await allPages(async (token) => {
      const page = await requestXml(api, account, service, 'DescribeInstances', {
        ...filterQuery,
        MaxResults: '1000',
        NextToken: token,
      })
      return { items: page.get('reservationSet').all('item'), next: page.get('nextToken').text }
    })
    return reservations.flatMap((reservation) => {
      const context = { owner: reservation.get('ownerId').text, region, zoneIds, port: options.port }
      const instances = reservation.get('instancesSet').all('item')
      return instances.flatMap((instance) => instanceTargets(instance, context))
    })
  })
}

/** For each label, the XML element with its value, or the path to that element. */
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
  zoneIds: ReadonlyMap<string, string> | null
  port: number
}>

/** One target; none if the instance has neither a private IPv4 address nor an IPv6 address. */
function instanceTargets(instance: Xml, { owner, region, zoneIds, port }: TargetContext): Labels[] {
  const text = (...path: string[]): string => instance.get(...path).text
  const isInVpc = text('vpcId') !== ''
  const allInterfaces = isInVpc ? instance.get('networkInterfaceSet').all('item') : []
  const interfaces = allInterfaces.filter((networkInterface) => networkInterface.get('subnetId').exists)

  const { addresses: ipv6Addresses, primaryByDevice } = readIpv6Addresses(interfaces)
  const defaultIpv6 = [...primaryByDevice, ...ipv6Addresses].find((address) => address !== '') ?? ''
  const address = text('privateIpAddress') || defaultIpv6
  if (address === '') return []

  // `delimitedList` joins items as `,a,b,`. An instance in a VPC with no subnets to list gets `,,`, as in Prometheus.
  const subnetIds = new Set(interfaces.map((networkInterface) => networkInterface.get('subnetId').text))
  const subnetList = delimitedList([...subnetIds]) || ',,'
  return [
    targetLabels('__meta_ec2_', hostPort(address, port), tagMeta('tag_', ec2Tags(instance)), {
      ...xmlMeta(instance, instanceElements),
      availability_zone_id: zoneIds?.get(text('placement', 'availabilityZone')),
      default_ipv6_address: defaultIpv6,
      ipv6_addresses: delimitedList(ipv6Addresses),
      owner_id: owner,
      primary_ipv6_addresses: delimitedList(primaryByDevice),
      primary_subnet_id: isInVpc ? text('subnetId') : '',
      public_dns_name: text('ipAddress') === '' ? '' : text('dnsName'),
      region,
      subnet_id: isInVpc ? subnetList : '',
    }),
  ]
}

/** `primaryByDevice` has each primary address at the device index of its interface, and '' in the gaps. */
function readIpv6Addresses(interfaces: readonly Xml[]): { addresses: string[]; primaryByDevice: string[] } {
  const addresses: string[] = []
  const primaryByDevice: string[] = []
  for (const networkInterface of interfaces) {
    const deviceIndex = networkInterface.get('attachment', 'deviceIndex').text
    for (const item of networkInterface.get('ipv6AddressesSet').all('item')) {
      const address = item.get('ipv6Address').text
      if (address === '') continue
      addresses.push(address)

      const isPrimary = item.get('isPrimaryIpv6').text === 'true'
      if (!isPrimary || !/^\d+$/.test(deviceIndex)) continue
      while (primaryByDevice.length <= Number(deviceIndex)) primaryByDevice.push('')
      primaryByDevice[Number(deviceIndex)] = address
    }
  }
  return { addresses, primaryByDevice }
}
