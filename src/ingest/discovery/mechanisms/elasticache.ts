// Caches of ElastiCache: serverless ones, and the nodes of clusters.
// Source: prometheus discovery/aws/elasticache.go; API version 2015-02-02.
import { concurrencyLimit } from '../../../core/base/concurrency-limit.ts'
import type { Labels } from '../../../core/model/labels.ts'
import { AwsAccount } from '../../../core/cloud/aws.ts'
import { requestXml, tagged, xmlTags } from '../aws/calls.ts'
import { metaOf, type Elements } from '../aws/fields.ts'
import { checkConcurrency, clusterFields, concurrency } from '../aws/section.ts'
import { httpSection, type OptionsOf, withHttp } from '../section.ts'
import { allPages } from '../../../core/cloud/api.ts'
import { pollingApi } from '../polling-api.ts'
import type { DiscoveryPorts, Mechanism } from '../mechanism.ts'
import { hostPort, type Meta, targetLabels } from '../meta-labels.ts'
import type { Xml } from '../../../core/cloud/xml.ts'

const section = httpSection('elasticache', {
  goType: 'aws.ElasticacheSDConfig',
  fields: withHttp({ ...clusterFields, ...concurrency(10) }, {}),
  check: checkConcurrency('elasticache'),
})
export type ElasticacheDiscovery = OptionsOf<typeof section>

export const elasticacheDiscovery = { ...section, open }

const prefix = '__meta_elasticache_'

const endpointElements: Elements = { address: 'Address', port: 'Port' }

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

function open(options: ElasticacheDiscovery, config: string, ports: DiscoveryPorts): Mechanism {
  const account = new AwsAccount(options, ports)
  const service = { service: 'elasticache', endpoint: options.endpoint, version: '2015-02-02' }
  /** The names of the configured caches, by their resource type. */
  const chosen: Readonly<Record<string, string[]>> = { serverlesscache: [], replicationgroup: [] }
  for (const arn of options.clusters) {
    // arn:partition:elasticache:region:account:kind:name
    const [, , , , , kind = '', name = ''] = arn.split(':')
    if (chosen[kind] !== undefined && name !== '') chosen[kind].push(name)
    else
      ports.log.warn(
        { discovery: 'elasticache', config, arn },
        'Skipping a resource that is neither a serverless cache nor a replication group',
      )
  }
  return pollingApi(options, config, ports, async (api) => {
    const limited = concurrencyLimit(options.requestConcurrency)
    const ask = (action: string, parameters: Readonly<Record<string, string>>): Promise<Xml> =>
      limited(() => requestXml(api, account, service, action, parameters))
    /** Requests the configured caches, or all if none are configured. The name '' requests all. */
    const each = async (kind: string, find: (name: string) => Promise<Xml[]>): Promise<Xml[]> =>
      (await Promise.all((chosen[kind]!.length > 0 ? chosen[kind]! : ['']).map(find))).flat()
    const [caches, cacheClusters] = await Promise.all([
      each('serverlesscache', (ServerlessCacheName) =>
        allPages(async (NextToken) => {
          const page = await ask('DescribeServerlessCaches', { MaxResults: '50', NextToken, ServerlessCacheName })
          return { items: page.get('ServerlessCaches').all('member'), next: page.get('NextToken').text }
        }),
      ),
      each('replicationgroup', (CacheClusterId) =>
        allPages(async (Marker) => {
          const page = await ask('DescribeCacheClusters', {
            MaxRecords: '100',
            Marker,
            ShowCacheNodeInfo: 'true',
            CacheClusterId,
          })
          return { items: page.get('CacheClusters').all('CacheCluster'), next: page.get('Marker').text }
        }),
      ),
    ])
    /** Requests a cache's tags, and builds its targets. `start` is the prefix of the tags' labels. */
    const withTags = async (
      cache: Xml,
      targetsOf: (cache: Xml, tags: Meta) => Labels[],
      start: string,
    ): Promise<Labels[]> => {
      const ResourceName = cache.get('ARN').text
      const tags =
        ResourceName === '' ? [] : (await ask('ListTagsForResource', { ResourceName })).get('TagList').all('Tag')
      return targetsOf(cache, tagged(start, xmlTags(tags)))
    }
    const targets = await Promise.all([
      ...caches.map((cache) => withTags(cache, serverlessTargets, 'serverless_cache_tag_')),
      ...cacheClusters.map((cluster) => withTags(cluster, clusterTargets, 'cache_cluster_tag_')),
    ])
    return targets.flat()
  })
}

/** '' if host or port is missing. */
function addressOf(endpoint: Xml): string {
  const host = endpoint.get('Address').text
  const port = endpoint.get('Port').text
  return host === '' || port === '' ? '' : hostPort(host, port)
}

/** `security_group_id_0`, `security_group_id_1`, … */
function indexed(name: string, items: readonly Xml[]): Meta {
  return Object.fromEntries(items.map((item, i) => [`${name}_${i}`, item.text]))
}

function serverlessTargets(cache: Xml, tags: Meta): Labels[] {
  const start = 'serverless_cache_'
  const limits = cache.get('CacheUsageLimits')
  return [
    targetLabels(
      prefix,
      addressOf(cache.get('Endpoint')),
      { deployment_option: 'serverless' },
      metaOf(cache, serverlessElements, start),
      metaOf(cache.get('Endpoint'), endpointElements, `${start}endpoint_`),
      metaOf(cache.get('ReaderEndpoint'), endpointElements, `${start}reader_endpoint_`),
      indexed(`${start}security_group_id`, cache.get('SecurityGroupIds').all()),
      indexed(`${start}subnet_id`, cache.get('SubnetIds').all()),
      metaOf(
        limits.get('DataStorage'),
        { maximum: 'Maximum', minimum: 'Minimum', unit: 'Unit' },
        `${start}cache_usage_limit_data_storage_`,
      ),
      metaOf(
        limits.get('ECPUPerSecond'),
        { maximum: 'Maximum', minimum: 'Minimum' },
        `${start}cache_usage_limit_ecpu_per_second_`,
      ),
      // the names before Prometheus 3.17, which remain until 4.0
      metaOf(cache.get('ReaderEndpoint'), endpointElements, `${start}endpoint_reader_`),
      metaOf(
        limits.get('DataStorage'),
        { maximum: 'Maximum', minimum: 'Minimum', unit: 'Unit' },
        `${start}cache_usage_limit_data_storage`,
      ),
      metaOf(
        limits.get('ECPUPerSecond'),
        { maximum: 'Maximum', minimum: 'Minimum' },
        `${start}cache_usage_limit_ecpu_per_second`,
      ),
      tags,
    ),
  ]
}

function clusterTargets(cluster: Xml, tags: Meta): Labels[] {
  const start = 'cache_cluster_'
  const pending = cluster.get('PendingModifiedValues')
  const removed = pending.get('CacheNodeIdsToRemove').all('CacheNodeId')
  const logs = cluster
    .get('LogDeliveryConfigurations')
    .all('LogDeliveryConfiguration')
    .map((log, i) => {
      const details = log.get('DestinationDetails')
      const more = {
        log_group: details.get('CloudWatchLogsDetails', 'LogGroup').text,
        delivery_stream: details.get('KinesisFirehoseDetails', 'DeliveryStream').text,
      }
      const all = {
        ...metaOf(log, {
          destination_type: 'DestinationType',
          log_format: 'LogFormat',
          log_type: 'LogType',
          status: 'Status',
          message: 'Message',
        }),
        ...more,
      }
      return Object.fromEntries(
        Object.entries(all).map(([name, value]) => [`${start}log_delivery_configuration_${name}_${i}`, value]),
      )
    })
  const groups = cluster
    .get('SecurityGroups')
    .all('member')
    .map((group, i) => ({
      [`${start}security_group_membership_id_${i}`]: group.get('SecurityGroupId').text,
      [`${start}security_group_membership_status_${i}`]: group.get('Status').text,
    }))
  const common: readonly Meta[] = [
    {
      deployment_option: 'node',
      [`${start}cache_parameter_group`]: cluster.get('CacheParameterGroup', 'CacheParameterGroupName').text,
      [`${start}pending_modified_values_cache_node_ids_to_remove`]: removed.map(({ text }) => text).join(),
    },
    metaOf(cluster, clusterElements, start),
    metaOf(cluster.get('ConfigurationEndpoint'), endpointElements, `${start}configuration_endpoint_`),
    metaOf(
      cluster.get('NotificationConfiguration'),
      { topic_arn: 'TopicArn', topic_status: 'TopicStatus' },
      `${start}notification_`,
    ),
    metaOf(pending, pendingChangesElements, `${start}pending_modified_values_`),
    ...logs,
    ...groups,
    tags,
  ]
  return cluster
    .get('CacheNodes')
    .all('CacheNode')
    .map((node) =>
      targetLabels(
        prefix,
        addressOf(node.get('Endpoint')),
        ...common,
        metaOf(node, nodeElements, `${start}node_`),
        metaOf(node.get('Endpoint'), endpointElements, `${start}node_endpoint_`),
      ),
    )
}
