// Databases of RDS in clusters. Source: prometheus discovery/aws/rds.go; API version 2014-10-31.
import { concurrencyLimit } from '../../../core/base/concurrency-limit.ts'
import type { Labels } from '../../../core/model/labels.ts'
import { AwsAccount } from '../../../core/cloud/aws.ts'
import { requestXml, filterParameters, tagged, xmlTags } from '../aws/calls.ts'
import { metaOf } from '../aws/fields.ts'
import { checkConcurrency, clusterFields, concurrency, filters } from '../aws/section.ts'
import { httpSection, type OptionsOf, withHttp } from '../section.ts'
import { allPages } from '../../../core/cloud/api.ts'
import { pollingApi } from '../polling-api.ts'
import type { DiscoveryPorts, Mechanism } from '../mechanism.ts'
import { hostPort, type Meta, targetLabels } from '../meta-labels.ts'
import type { Xml } from '../../../core/cloud/xml.ts'

const section = httpSection('rds', {
  goType: 'aws.RDSSDConfig',
  fields: withHttp({ ...clusterFields, filters, ...concurrency(10) }, {}),
  check: checkConcurrency('rds'),
})
export type RdsDiscovery = OptionsOf<typeof section>

export const rdsDiscovery = { ...section, open }

const ofBoth = `
  ActivityStreamKinesisStreamName ActivityStreamKmsKeyId ActivityStreamMode ActivityStreamStatus AllocatedStorage AutoMinorVersionUpgrade AutomaticRestartTime
  AwsBackupRecoveryPointArn BackupRetentionPeriod CharacterSetName CopyTagsToSnapshot DBSystemId DatabaseInsightsMode DeletionProtection Engine
  EngineLifecycleSupport EngineVersion IAMDatabaseAuthenticationEnabled Iops KmsKeyId LatestRestorableTime MasterUsername MonitoringInterval MonitoringRoleArn
  MultiAZ NetworkType PercentProgress PerformanceInsightsEnabled PerformanceInsightsKMSKeyId PerformanceInsightsRetentionPeriod PreferredBackupWindow
  PreferredMaintenanceWindow PubliclyAccessible StorageEncrypted StorageEncryptionType StorageThroughput StorageType UpgradeRolloutOrder`
const ofClusters = `${ofBoth}
  BacktrackConsumedChangeRecords BacktrackWindow Capacity CloneGroupId ClusterCreateTime ClusterScalabilityType CrossAccountClone DBClusterArn:arn
  DBClusterIdentifier:identifier DBClusterInstanceClass:instance_class DBClusterParameterGroup:parameter_group DBSubnetGroup:subnet_group DatabaseName
  DbClusterResourceId:resource_id EarliestBacktrackTime EarliestRestorableTime Endpoint EngineMode GlobalClusterIdentifier GlobalWriteForwardingRequested
  GlobalWriteForwardingStatus HostedZoneId HttpEndpointEnabled IOOptimizedNextAllowedModificationTime LocalWriteForwardingStatus Port ReaderEndpoint
  ReplicationSourceIdentifier ServerlessV2PlatformVersion Status`
const ofInstances = `${ofBoth}
  ActivityStreamEngineNativeAuditFieldsIncluded ActivityStreamPolicyStatus AutomationMode AvailabilityZone BackupTarget CACertificateIdentifier
  CustomIamInstanceProfile CustomerOwnedIpEnabled DBClusterIdentifier DBInstanceArn:arn DBInstanceClass:class DBInstanceIdentifier:identifier
  DBInstanceStatus:status DBName DbInstancePort:port DbiResourceId:resource_id DedicatedLogVolume EnhancedMonitoringResourceArn InstanceCreateTime
  IsStorageConfigUpgradeAvailable LicenseModel MaxAllocatedStorage MultiTenant NcharCharacterSetName PromotionTier ReadReplicaSourceDBClusterIdentifier
  ReadReplicaSourceDBInstanceIdentifier ReplicaMode ResumeFullAutomationModeTime SecondaryAvailabilityZone StorageVolumeStatus TdeCredentialArn Timezone`
const ofEndpoints = 'Address HostedZoneId Port'

function open(options: RdsDiscovery, config: string, ports: DiscoveryPorts): Mechanism {
  const account = new AwsAccount(options, ports)
  const service = { service: 'rds', endpoint: options.endpoint, version: '2014-10-31' }
  return pollingApi(options, config, ports, async (api) => {
    const limited = concurrencyLimit(options.requestConcurrency)
    /** For `DescribeDBClusters`, returns the elements `DBCluster` in `DBClusters`. */
    const describe = (what: string, parameters: Readonly<Record<string, string>>): Promise<Xml[]> =>
      allPages(async (Marker) => {
        const page = await limited(() =>
          requestXml(api, account, service, `Describe${what}s`, { ...parameters, MaxRecords: '100', Marker }),
        )
        return { items: page.get(`${what}s`).all(what), next: page.get('Marker').text }
      })
    const named = options.clusters.map((DBClusterIdentifier) => describe('DBCluster', { DBClusterIdentifier }))
    const clusters = named.length > 0 ? (await Promise.all(named)).flat() : await describe('DBCluster', {})
    const targets = clusters.map(async (cluster) => {
      const ofCluster = { name: 'db-cluster-id', values: [cluster.get('DBClusterArn').text] }
      const instances = await describe('DBInstance', filterParameters([ofCluster, ...options.filters], 'nested'))
      return targetsOf(cluster, instances, options.port)
    })
    return (await Promise.all(targets)).flat()
  })
}

function targetsOf(cluster: Xml, instances: readonly Xml[], port: number): Labels[] {
  const tags = (start: string, of: Xml): Meta => tagged(start, xmlTags(of.get('TagList').all('Tag')))
  const common = { ...metaOf(cluster, ofClusters, 'cluster_'), ...tags('cluster_tag_', cluster) }
  const members = cluster.get('DBClusterMembers').all('DBClusterMember')
  const isWriter = new Map(
    members.map((member) => [member.get('DBInstanceIdentifier').text, member.get('IsClusterWriter').text]),
  )
  return instances.map((instance) => {
    const endpoint = instance.get('Endpoint')
    // a database that is being created has no address yet
    const address = endpoint.get('Address').text
    return targetLabels(
      '__meta_rds_',
      address === '' || endpoint.get('Port').text === '' ? '' : hostPort(address, port),
      common,
      metaOf(instance, ofInstances, 'instance_'),
      metaOf(endpoint, ofEndpoints, 'instance_endpoint_'),
      metaOf(instance.get('ListenerEndpoint'), ofEndpoints, 'instance_listener_endpoint_'),
      {
        instance_is_cluster_writer: isWriter.get(instance.get('DBInstanceIdentifier').text),
        instance_subnet_group: instance.get('DBSubnetGroup', 'DBSubnetGroupName').text,
      },
      tags('instance_tag_', instance),
    )
  })
}
