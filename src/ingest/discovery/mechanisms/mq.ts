// Brokers of Amazon MQ, with a target for each HTTPS endpoint, which serves metrics.
// Source: prometheus discovery/aws/mq.go; API version 2017-11-27.
import { concurrencyLimit } from '../../../core/base/concurrency-limit.ts'
import type { Labels } from '../../../core/model/labels.ts'
import { AwsAccount } from '../../../core/cloud/aws.ts'
import { withoutFraction } from '../aws/fields.ts'
import { checkConcurrency, clusterFields, concurrencyField } from '../aws/section.ts'
import { httpSection, type OptionsOf, httpClientFields } from '../section.ts'
import { allPages, listIn, listOf, parseJson } from '../../../core/cloud/api.ts'
import { pollingApi } from '../polling-api.ts'
import type { DiscoveryPorts, Mechanism } from '../mechanism.ts'
import { prefixKeys, targetLabels, type Meta } from '../meta-labels.ts'

// Unlike the other AWS sections for clusters, this one has no `port` and no `clusters`.
const { port: _port, clusters: _clusters, ...fields } = clusterFields
const section = httpSection('mq', {
  goType: 'aws.MQSDConfig',
  fields: { ...fields, ...concurrencyField({ defaultRequests: 10 }), ...httpClientFields() },
  check: checkConcurrency('mq'),
})
export type MqDiscovery = OptionsOf<typeof section>

export const mqDiscovery = { ...section, open }

type Broker = Readonly<{
  brokerInstances?: readonly Readonly<{ endpoints?: readonly string[] | null; ipAddress?: string | null }>[] | null
  configurations?: Readonly<{ current?: Readonly<{ id?: string; revision?: number }> | null }> | null
  created?: string
  tags?: Readonly<Record<string, string>> | null
}>

/**
 * Fields that become labels unchanged. The labels' names are derived: `logs.auditLogGroup` becomes
 * `logs_audit_log_group`.
 */
const plainFields = [
  'authenticationStrategy',
  'autoMinorVersionUpgrade',
  'brokerArn',
  'brokerId',
  'brokerName',
  'brokerState',
  'dataReplicationMetadata',
  'dataReplicationMode',
  'deploymentMode',
  'encryptionOptions',
  'engineType',
  'engineVersion',
  'hostInstanceType',
  'ldapServerMetadata',
  'logs',
  'maintenanceWindowStartTime',
  'pendingAuthenticationStrategy',
  'pendingDataReplicationMetadata',
  'pendingDataReplicationMode',
  'pendingEngineVersion',
  'pendingHostInstanceType',
  'pendingLdapServerMetadata',
  'pendingSecurityGroups',
  'pendingStorageSize',
  'publiclyAccessible',
  'securityGroups',
  'storageSize',
  'storageType',
  'subnetIds',
]
const scheme = 'https://'

function open(options: MqDiscovery, configName: string, ports: DiscoveryPorts): Mechanism {
  const account = new AwsAccount(options, ports)
  const { endpoint } = options
  return pollingApi(options, configName, ports, async (api) => {
    const limited = concurrencyLimit(options.requestConcurrency)
    const get = <T>(path: string): Promise<T> =>
      limited(async () => parseJson<T>(await account.call(api, { service: 'mq', endpoint, path, headers: {} }), 'mq'))
    const brokers = await allPages(async (token) => {
      const query = new URLSearchParams({ maxResults: '100', ...(token !== '' && { nextToken: token }) })
      const page = await get<Readonly<{ nextToken?: string | null }>>(`/v1/brokers?${query.toString()}`)
      return { items: listIn<Readonly<{ brokerId?: string }>>(page, 'brokerSummaries'), next: page.nextToken }
    })
    const targets = brokers.map(async ({ brokerId = '' }) =>
      brokerTargets(await get<Broker>(`/v1/brokers/${encodeURIComponent(brokerId)}`)),
    )
    return (await Promise.all(targets)).flat()
  })
}

function brokerTargets(broker: Broker): Labels[] {
  const { id, revision } = broker.configurations?.current ?? {}
  const fieldValues = broker as Readonly<Record<string, unknown>>
  const plainPairs = plainFields.flatMap((name) => flatten(snakeCase(name), fieldValues[name]))
  const common: readonly Meta[] = [
    Object.fromEntries(plainPairs),
    {
      created: withoutFraction(broker.created ?? ''),
      configurations_current_id: id,
      configurations_current_revision: revision,
    },
    prefixKeys('tags_', broker.tags),
  ]
  return listOf(broker.brokerInstances).flatMap(({ endpoints, ipAddress }) =>
    listOf(endpoints)
      .filter((url) => url.startsWith(scheme))
      .map((url) =>
        targetLabels('__meta_mq_', url.slice(scheme.length), ...common, {
          broker_instance_endpoint: url,
          broker_instance_ip_address: ipAddress,
        }),
      ),
  )
}

/** Pairs of label name and value. Nested fields have the names of all levels. Lists are joined with commas. */
function flatten(name: string, value: unknown): [string, string][] {
  if (value === undefined || value === null) return []
  if (Array.isArray(value)) return [[name, value.join()]]
  if (typeof value === 'object')
    return Object.entries(value).flatMap(([key, nested]) => flatten(`${name}_${snakeCase(key)}`, nested))
  return [[name, String(value)]]
}

/** `kmsKeyId` → `kms_key_id`, `brokerARN` → `broker_arn` */
function snakeCase(name: string): string {
  return name
    .replace(/([a-z0-9])([A-Z])/g, '$1_$2')
    .replace(/([A-Z])([A-Z][a-z])/g, '$1_$2')
    .toLowerCase()
}
