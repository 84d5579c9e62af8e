// AWS has several separate partitions, each with its own domains. Source: aws-sdk-go-v2 internal/endpoints,
// partitions.json, and the endpoint rules of each service.
type Partition = Readonly<{ domain: string; dualStackDomain: string }>

const commercial: Partition = { domain: 'amazonaws.com', dualStackDomain: 'api.aws' }
const partitions: readonly (Partition & Readonly<{ regions: RegExp }>)[] = [
  { regions: /^cn-/, domain: 'amazonaws.com.cn', dualStackDomain: 'api.amazonwebservices.com.cn' },
  { regions: /^eusc-/, domain: 'amazonaws.eu', dualStackDomain: 'api.amazonwebservices.eu' },
  { regions: /^us-iso-/, domain: 'c2s.ic.gov', dualStackDomain: 'api.aws.ic.gov' },
  { regions: /^us-isob-/, domain: 'sc2s.sgov.gov', dualStackDomain: 'api.aws.scloud' },
  { regions: /^eu-isoe-/, domain: 'cloud.adc-e.uk', dualStackDomain: 'api.cloud-aws.adc-e.uk' },
  { regions: /^us-isof-/, domain: 'csp.hci.ic.gov', dualStackDomain: 'api.aws.hci.ic.gov' },
]

/** In GovCloud, the ordinary hosts of these services comply with FIPS, so there is no `-fips` host for IPv4 only. */
const alwaysFipsInGovCloud = ['ec2', 'elasticache', 'kafka', 'rds', 'sns', 'sts']

/** `isDualStack`: reachable by IPv4 and IPv6. */
export type HostVariant = Readonly<{ isFips: boolean; isDualStack: boolean }>

const partitionOf = (region: string): Partition => partitions.find(({ regions }) => regions.test(region)) ?? commercial

/** The end of host names in a region: `sts.<region>.<domain>`. */
export const awsDomain = (region: string): string => partitionOf(region).domain

/** The host of a service other than S3. */
export function awsHost(service: string, region: string, { isFips, isDualStack }: HostVariant): string {
  const { domain, dualStackDomain } = partitionOf(region)
  const isGovCloud = region.startsWith('us-gov-')
  // Kafka's dual-stack host is named `kafka-api`, and has no `-fips` variant in GovCloud
  const isKafkaApi = service === 'kafka' && isDualStack
  const isAlwaysFips = isGovCloud && (isKafkaApi || (!isDualStack && alwaysFipsInGovCloud.includes(service)))

  const name = `${isKafkaApi ? 'kafka-api' : service}${isFips && !isAlwaysFips ? '-fips' : ''}`
  return `${name}.${region}.${isDualStack ? dualStackDomain : domain}`
}
