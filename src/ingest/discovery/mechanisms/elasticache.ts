// Caches of ElastiCache: serverless ones, and the nodes of clusters.
// Source: prometheus discovery/aws/elasticache.go; API version 2015-02-02.
import { concurrencyLimit } from '../../../core/base/concurrency-limit.ts'
import type { Labels } from '../../../core/model/labels.ts'
import { AwsAccount } from '../../../core/cloud/aws.ts'
import { requestXml, tagMeta, xmlTags } from '../aws/calls.ts'
import { xmlMeta, type Elements } from '../aws/fields.ts'
import { checkConcurrency, clusterFields, concurrencyField } from '../aws/section.ts'
import { httpSection, type OptionsOf, httpClientFields } from '../section.ts'
import { allPages } from '../../../core/cloud/api.ts'
import { pollingApi } from '../polling-api.ts'
import type { DiscoveryPorts, Mechanism } from '../mechanism.ts'
import { hostPort, type Meta, targetLabels } from '../meta-labels.ts'
import type { Xml } from '../../../core/cloud/xml.ts'

const section = httpSection('elasticache', {
  goType: 'aws.ElasticacheSDConfig',
  fields: { ...clusterFields, ...concurrencyField({ defaultRequests: 10 }), ...httpClientFields() },
  check: checkConcurrency('elasticache'),
})
export type ElasticacheDiscovery = OptionsOf<typeof section>

export const elasticacheDiscovery = { ...section, open }

const prefix = '__meta_elasticache_'

// These tables have, for each label, the XML element with its value.
const endpointElements: Elements = { address: 'Address', port: 'Port' }
const dataStorageElements: Elements = { maximum: 'Maximum', minimum: 'Minimum', unit: 'Unit' }
const ecpuElements: Elements = { maximum: 'Maximum', minimum: 'Minimum' }
const notificationElements: Elements = { topic_arn: 'TopicArn', topic_status: 'TopicStatus' }

const serverlessElements: Elements = {
  arn: 'ARN',
  name: 'ServerlessCacheName',
  status: 'Status',
  engine: 'Engine',
  full_engine_version: 'FullEngineVersion',
  major_engine_version: 'MajorEngineVersion',
  description: 'Description',
  create_time: 'CreateTime',
  kms_key_id: 'KmsKeyId',
  user_group_id: 'UserGroupId',
  daily_snapshot_time: 'DailySnapshotTime',
  snapshot_retention_limit: 'SnapshotRetentionLimit',
}

const clusterElements: Elements = {
  arn: 'ARN',
  cache_cluster_id: 'CacheClusterId',
  cache_cluster_status: 'CacheClusterStatus',
  at_rest_encryption_enabled: 'AtRestEncryptionEnabled',
  auth_token_enabled: 'AuthTokenEnabled',
  auth_token_last_modified: 'AuthTokenLastModifiedDate',
  auto_minor_version_upgrade: 'AutoMinorVersionUpgrade',
  cache_cluster_create_time: 'CacheClusterCreateTime',
  cache_node_type: 'CacheNodeType',
  cache_subnet_group_name: 'CacheSubnetGroupName',
  client_download_landing_page: 'ClientDownloadLandingPage',
  engine: 'Engine',
  engine_version: 'EngineVersion',
  ip_discovery: 'IpDiscovery',
  network_type: 'NetworkType',
  num_cache_nodes: 'NumCacheNodes',
  preferred_availability_zone: 'PreferredAvailabilityZone',
  preferred_maintenance_window: 'PreferredMaintenanceWindow',
  preferred_outpost_arn: 'PreferredOutpostArn',
  replication_group_id: 'ReplicationGroupId',
  replication_group_log_delivery_enabled: 'ReplicationGroupLogDeliveryEnabled',
  snapshot_retention_limit: 'SnapshotRetentionLimit',
  snapshot_window: 'SnapshotWindow',
  transit_encryption_enabled: 'TransitEncryptionEnabled',
  transit_encryption_mode: 'TransitEncryptionMode',
}

const pendingChangesElements: Elements = {
  auth_token_status: 'AuthTokenStatus',
  cache_node_type: 'CacheNodeType',
  engine_version: 'EngineVersion',
  num_cache_nodes: 'NumCacheNodes',
  transit_encryption_enabled: 'TransitEncryptionEnabled',
  transit_encryption_mode: 'TransitEncryptionMode',
}

const nodeElements: Elements = {
  id: 'CacheNodeId',
  status: 'CacheNodeStatus',
  create_time: 'CacheNodeCreateTime',
  availability_zone: 'CustomerAvailabilityZone',
  customer_outpost_arn: 'CustomerOutpostArn',
  source_cache_node_id: 'SourceCacheNodeId',
  parameter_group_status: 'ParameterGroupStatus',
}

const logDeliveryElements: Elements = {
  destination_type: 'DestinationType',
  log_format: 'LogFormat',
  log_type: 'LogType',
  status: 'Status',
  message: 'Message',
}

/** A request for this name describes all caches. */
const anyName = ''

function open(options: ElasticacheDiscovery, configName: string, ports: DiscoveryPorts): Mechanism {
  const account = new AwsAccount(options, ports)
  const service = { service: 'elasticache', endpoint: options.endpoint, version: '2015-02-02' }
  /** The names of the configured caches, by their resource type. */
  const namesByType: Readonly<Record<string, string[]>> = { serverlesscache: [], replicationgroup: [] }
  for (const arn of options.clusters) {
    const [_arn, _partition, _service, _region, _account, type = '', name = ''] = arn.split(':')
    if (namesByType[type] !== undefined && name !== '') namesByType[type].push(name)
    else
      ports.log.warn(
        { discovery: 'elasticache', config: configName, arn },
        'Skipping a resource that is neither a serverless cache nor a replication group',
      )
  }

  return pollingApi(options, configName, ports, async (api) => {
    const limited = concurrencyLimit(options.requestConcurrency)
    const request = (action: string, parameters: Readonly<Record<string, string>>): Promise<Xml> =>
      limited(() => requestXml(api, account, service, action, parameters))

    /** Requests the configured caches of a type, or all if none are configured. */
    const describeCaches = async (type: string, describe: (name: string) => Promise<Xml[]>): Promise<Xml[]> => {
      const configuredNames = namesByType[type]!
      const names = configuredNames.length > 0 ? configuredNames : [anyName]
      return (await Promise.all(names.map(describe))).flat()
    }
    const [caches, cacheClusters] = await Promise.all([
      describeCaches('serverlesscache', (ServerlessCacheName) =>
        allPages(async (NextToken) => {
          const page = await request('DescribeServerlessCaches', { MaxResults: '50', NextToken, ServerlessCacheName })
          return { items: page.get('ServerlessCaches').all('member'), next: page.get('NextToken').text }
        }),
      ),
      describeCaches('replicationgroup', (CacheClusterId) =>
        allPages(async (Marker) => {
          const page = await request('DescribeCacheClusters', {
            MaxRecords: '100',
            Marker,
            ShowCacheNodeInfo: 'true',
            CacheClusterId,
          })
          return { items: page.get('CacheClusters').all('CacheCluster'), next: page.get('Marker').text }
        }),
      ),
    ])

    const requestTags = async (cache: Xml, labelPrefix: string): Promise<Meta> => {
      const ResourceName = cache.get('ARN').text
      if (ResourceName === '') return {}
      const response = await request('ListTagsForResource', { ResourceName })
      return tagMeta(labelPrefix, xmlTags(response.get('TagList').all('Tag')))
    }
    const targets = await Promise.all([
      ...caches.map(async (cache) => serverlessTargets(cache, await requestTags(cache, 'serverless_cache_tag_'))),
      ...cacheClusters.map(async (cluster) =>
        clusterTargets(cluster, await requestTags(cluster, 'cache_cluster_tag_')),
      ),
    ])
    return targets.flat()
  })
}

/** '' if host or port is missing. */
function endpointAddress(endpoint: Xml): string {
  const host = endpoint.get('Address').text
  const port = endpoint.get('Port').text
  return host === '' || port === '' ? '' : hostPort(host, port)
}

/** `security_group_id_0`, `security_group_id_1`, … */
function indexedMeta(name: string, items: readonly Xml[]): Meta {
  return Object.fromEntries(items.map((item, i) => [`${name}_${i}`, item.text]))
}

function serverlessTargets(cache: Xml, tags: Meta): Labels[] {
  const namePrefix = 'serverless_cache_'
  const dataStorage = cache.get('CacheUsageLimits', 'DataStorage')
  const ecpu = cache.get('CacheUsageLimits', 'ECPUPerSecond')
  return [
    targetLabels(
      prefix,
      endpointAddress(cache.get('Endpoint')),
      { deployment_option: 'serverless' },
      xmlMeta(cache, serverlessElements, namePrefix),
      xmlMeta(cache.get('Endpoint'), endpointElements, `${namePrefix}endpoint_`),
      xmlMeta(cache.get('ReaderEndpoint'), endpointElements, `${namePrefix}reader_endpoint_`),
      indexedMeta(`${namePrefix}security_group_id`, cache.get('SecurityGroupIds').all()),
      indexedMeta(`${namePrefix}subnet_id`, cache.get('SubnetIds').all()),
      xmlMeta(dataStorage, dataStorageElements, `${namePrefix}cache_usage_limit_data_storage_`),
      xmlMeta(ecpu, ecpuElements, `${namePrefix}cache_usage_limit_ecpu_per_second_`),
      // The next three have the names from before Prometheus 3.17, which remain until 4.0
      xmlMeta(cache.get('ReaderEndpoint'), endpointElements, `${namePrefix}endpoint_reader_`),
      xmlMeta(dataStorage, dataStorageElements, `${namePrefix}cache_usage_limit_data_storage`),
      xmlMeta(ecpu, ecpuElements, `${namePrefix}cache_usage_limit_ecpu_per_second`),
      tags,
    ),
  ]
}

function clusterTargets(cluster: Xml, tags: Meta): Labels[] {
  const namePrefix = 'cache_cluster_'
  const pending = cluster.get('PendingModifiedValues')
  const nodesToRemove = pending.get('CacheNodeIdsToRemove').all('CacheNodeId')
  const logDeliveries = cluster.get('LogDeliveryConfigurations').all('LogDeliveryConfiguration')
  const securityGroups = cluster.get('SecurityGroups').all('member')

  const common: readonly Meta[] = [
    {
      deployment_option: 'node',
      [`${namePrefix}cache_parameter_group`]: cluster.get('CacheParameterGroup', 'CacheParameterGroupName').text,
      [`${namePrefix}pending_modified_values_cache_node_ids_to_remove`]: nodesToRemove.map(({ text }) => text).join(),
    },
    xmlMeta(cluster, clusterElements, namePrefix),
    xmlMeta(cluster.get('ConfigurationEndpoint'), endpointElements, `${namePrefix}configuration_endpoint_`),
    xmlMeta(cluster.get('NotificationConfiguration'), notificationElements, `${namePrefix}notification_`),
    xmlMeta(pending, pendingChangesElements, `${namePrefix}pending_modified_values_`),
    ...logDeliveries.map((delivery, i) => logDeliveryMeta(delivery, `${namePrefix}log_delivery_configuration_`, i)),
    ...securityGroups.map((group, i) => ({
      [`${namePrefix}security_group_membership_id_${i}`]: group.get('SecurityGroupId').text,
      [`${namePrefix}security_group_membership_status_${i}`]: group.get('Status').text,
    })),
    tags,
  ]

  const nodes = cluster.get('CacheNodes').all('CacheNode')
  return nodes.map((node) =>
    targetLabels(
      prefix,
      endpointAddress(node.get('Endpoint')),
      ...common,
      xmlMeta(node, nodeElements, `${namePrefix}node_`),
      xmlMeta(node.get('Endpoint'), endpointElements, `${namePrefix}node_endpoint_`),
    ),
  )
}

/** A cluster may deliver several logs, so the name of each label ends with the index of its delivery. */
function logDeliveryMeta(delivery: Xml, namePrefix: string, index: number): Meta {
  const details = delivery.get('DestinationDetails')
  const meta = {
    ...xmlMeta(delivery, logDeliveryElements),
    log_group: details.get('CloudWatchLogsDetails', 'LogGroup').text,
    delivery_stream: details.get('KinesisFirehoseDetails', 'DeliveryStream').text,
  }
  return Object.fromEntries(Object.entries(meta).map(([name, value]) => [`${namePrefix}${name}_${index}`, value]))
}
