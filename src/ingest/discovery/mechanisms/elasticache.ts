// Caches of ElastiCache: serverless ones, and the nodes of clusters.
// Source: prometheus discovery/aws/elasticache.go; API version 2015-02-02.
import { concurrencyLimit } from '../../../core/base/concurrency-limit.ts'
import type { Labels } from '../../../core/model/labels.ts'
import { AwsAccount } from '../../../core/cloud/aws.ts'
import { requestXml, tagged, xmlTags } from '../aws/calls.ts'
import { metaOf } from '../aws/fields.ts'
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
const ofServerless = `
  ARN:arn ServerlessCacheName:name Status Engine FullEngineVersion MajorEngineVersion Description CreateTime KmsKeyId UserGroupId DailySnapshotTime
  SnapshotRetentionLimit`
const ofClusters = `
  ARN:arn CacheClusterId CacheClusterStatus AtRestEncryptionEnabled AuthTokenEnabled AuthTokenLastModifiedDate:auth_token_last_modified AutoMinorVersionUpgrade
  CacheClusterCreateTime CacheNodeType CacheSubnetGroupName ClientDownloadLandingPage Engine EngineVersion IpDiscovery NetworkType NumCacheNodes
  PreferredAvailabilityZone PreferredMaintenanceWindow PreferredOutpostArn ReplicationGroupId ReplicationGroupLogDeliveryEnabled SnapshotRetentionLimit
  SnapshotWindow TransitEncryptionEnabled TransitEncryptionMode`
const ofPendingChanges =
  'AuthTokenStatus CacheNodeType EngineVersion NumCacheNodes TransitEncryptionEnabled TransitEncryptionMode'
const ofNodes = `
  CacheNodeId:id CacheNodeStatus:status CacheNodeCreateTime:create_time CustomerAvailabilityZone:availability_zone CustomerOutpostArn SourceCacheNodeId
  ParameterGroupStatus`

function open(options: ElasticacheDiscovery, config: string, ports: DiscoveryPorts): Mechanism {
  const account = new AwsAccount(options, ports)
  const service = { service: 'elasticache', endpoint: options.endpoint, version: '2015-02-02' }
  const chosen: Readonly<Record<string, string[]>> = { serverlesscache: [], replicationgroup: [] }
  for (const arn of options.clusters) {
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
    /** Requests the configured caches, or all if none are configured. */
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
      metaOf(cache, ofServerless, start),
      metaOf(cache.get('Endpoint'), 'Address Port', `${start}endpoint_`),
      metaOf(cache.get('ReaderEndpoint'), 'Address Port', `${start}reader_endpoint_`),
      indexed(`${start}security_group_id`, cache.get('SecurityGroupIds').all()),
      indexed(`${start}subnet_id`, cache.get('SubnetIds').all()),
      metaOf(limits.get('DataStorage'), 'Maximum Minimum Unit', `${start}cache_usage_limit_data_storage_`),
      metaOf(limits.get('ECPUPerSecond'), 'Maximum Minimum', `${start}cache_usage_limit_ecpu_per_second_`),
      // the names before Prometheus 3.17, which remain until 4.0
      metaOf(cache.get('ReaderEndpoint'), 'Address Port', `${start}endpoint_reader_`),
      metaOf(limits.get('DataStorage'), 'Maximum Minimum Unit', `${start}cache_usage_limit_data_storage`),
      metaOf(limits.get('ECPUPerSecond'), 'Maximum Minimum', `${start}cache_usage_limit_ecpu_per_second`),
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
      const all = { ...metaOf(log, 'DestinationType LogFormat LogType Status Message'), ...more }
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
    metaOf(cluster, ofClusters, start),
    metaOf(cluster.get('ConfigurationEndpoint'), 'Address Port', `${start}configuration_endpoint_`),
    metaOf(cluster.get('NotificationConfiguration'), 'TopicArn TopicStatus', `${start}notification_`),
    metaOf(pending, ofPendingChanges, `${start}pending_modified_values_`),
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
        metaOf(node, ofNodes, `${start}node_`),
        metaOf(node.get('Endpoint'), 'Address Port', `${start}node_endpoint_`),
      ),
    )
}
