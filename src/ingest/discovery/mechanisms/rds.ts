// Databases of RDS in clusters. Source: prometheus discovery/aws/rds.go; API version 2014-10-31.
import { concurrencyLimit } from '../../../core/base/concurrency-limit.ts'
import type { Labels } from '../../../core/model/labels.ts'
import { AwsAccount } from '../../../core/cloud/aws.ts'
import { requestXml, filterParameters, tagMeta, xmlTags } from '../aws/calls.ts'
import { xmlMeta, type Elements } from '../aws/fields.ts'
import { checkConcurrency, clusterFields, concurrencyField, filters } from '../aws/section.ts'
import { httpSection, type OptionsOf, httpClientFields } from '../section.ts'
import { allPages } from '../../../core/cloud/api.ts'
import { pollingApi } from '../polling-api.ts'
import type { DiscoveryPorts, Mechanism } from '../mechanism.ts'
import { hostPort, type Meta, targetLabels } from '../meta-labels.ts'
import type { Xml } from '../../../core/cloud/xml.ts'

const section = httpSection('rds', {
  goType: 'aws.RDSSDConfig',
  fields: {
    ...clusterFields,
    filters,
    ...concurrencyField({ defaultRequests: 10 }),
    ...httpClientFields(),
  },
  check: checkConcurrency('rds'),
})
export type RdsDiscovery = OptionsOf<typeof section>

export const rdsDiscovery = { ...section, open }

/** For each label, the XML element with its value. Clusters and instances both have these. */
const commonElements: Elements = {
  activity_stream_kinesis_stream_name: 'ActivityStreamKinesisStreamName',
  activity_stream_kms_key_id: 'ActivityStreamKmsKeyId',
  activity_stream_mode: 'ActivityStreamMode',
  activity_stream_status: 'ActivityStreamStatus',
  allocated_storage: 'AllocatedStorage',
  auto_minor_version_upgrade: 'AutoMinorVersionUpgrade',
  automatic_restart_time: 'AutomaticRestartTime',
  aws_backup_recovery_point_arn: 'AwsBackupRecoveryPointArn',
  backup_retention_period: 'BackupRetentionPeriod',
  character_set_name: 'CharacterSetName',
  copy_tags_to_snapshot: 'CopyTagsToSnapshot',
  db_system_id: 'DBSystemId',
  database_insights_mode: 'DatabaseInsightsMode',
  deletion_protection: 'DeletionProtection',
  engine: 'Engine',
  engine_lifecycle_support: 'EngineLifecycleSupport',
  engine_version: 'EngineVersion',
  iam_database_authentication_enabled: 'IAMDatabaseAuthenticationEnabled',
  iops: 'Iops',
  kms_key_id: 'KmsKeyId',
  latest_restorable_time: 'LatestRestorableTime',
  master_username: 'MasterUsername',
  monitoring_interval: 'MonitoringInterval',
  monitoring_role_arn: 'MonitoringRoleArn',
  multi_az: 'MultiAZ',
  network_type: 'NetworkType',
  percent_progress: 'PercentProgress',
  performance_insights_enabled: 'PerformanceInsightsEnabled',
  performance_insights_kms_key_id: 'PerformanceInsightsKMSKeyId',
  performance_insights_retention_period: 'PerformanceInsightsRetentionPeriod',
  preferred_backup_window: 'PreferredBackupWindow',
  preferred_maintenance_window: 'PreferredMaintenanceWindow',
  publicly_accessible: 'PubliclyAccessible',
  storage_encrypted: 'StorageEncrypted',
  storage_encryption_type: 'StorageEncryptionType',
  storage_throughput: 'StorageThroughput',
  storage_type: 'StorageType',
  upgrade_rollout_order: 'UpgradeRolloutOrder',
}

const clusterElements: Elements = {
  ...commonElements,
  backtrack_consumed_change_records: 'BacktrackConsumedChangeRecords',
  backtrack_window: 'BacktrackWindow',
  capacity: 'Capacity',
  clone_group_id: 'CloneGroupId',
  cluster_create_time: 'ClusterCreateTime',
  cluster_scalability_type: 'ClusterScalabilityType',
  cross_account_clone: 'CrossAccountClone',
  arn: 'DBClusterArn',
  identifier: 'DBClusterIdentifier',
  instance_class: 'DBClusterInstanceClass',
  parameter_group: 'DBClusterParameterGroup',
  subnet_group: 'DBSubnetGroup',
  database_name: 'DatabaseName',
  resource_id: 'DbClusterResourceId',
  earliest_backtrack_time: 'EarliestBacktrackTime',
  earliest_restorable_time: 'EarliestRestorableTime',
  endpoint: 'Endpoint',
  engine_mode: 'EngineMode',
  global_cluster_identifier: 'GlobalClusterIdentifier',
  global_write_forwarding_requested: 'GlobalWriteForwardingRequested',
  global_write_forwarding_status: 'GlobalWriteForwardingStatus',
  hosted_zone_id: 'HostedZoneId',
  http_endpoint_enabled: 'HttpEndpointEnabled',
  io_optimized_next_allowed_modification_time: 'IOOptimizedNextAllowedModificationTime',
  local_write_forwarding_status: 'LocalWriteForwardingStatus',
  port: 'Port',
  reader_endpoint: 'ReaderEndpoint',
  replication_source_identifier: 'ReplicationSourceIdentifier',
  serverless_v2_platform_version: 'ServerlessV2PlatformVersion',
  status: 'Status',
}

const instanceElements: Elements = {
  ...commonElements,
  activity_stream_engine_native_audit_fields_included: 'ActivityStreamEngineNativeAuditFieldsIncluded',
  activity_stream_policy_status: 'ActivityStreamPolicyStatus',
  automation_mode: 'AutomationMode',
  availability_zone: 'AvailabilityZone',
  backup_target: 'BackupTarget',
  ca_certificate_identifier: 'CACertificateIdentifier',
  custom_iam_instance_profile: 'CustomIamInstanceProfile',
  customer_owned_ip_enabled: 'CustomerOwnedIpEnabled',
  db_cluster_identifier: 'DBClusterIdentifier',
  arn: 'DBInstanceArn',
  class: 'DBInstanceClass',
  identifier: 'DBInstanceIdentifier',
  status: 'DBInstanceStatus',
  db_name: 'DBName',
  port: 'DbInstancePort',
  resource_id: 'DbiResourceId',
  dedicated_log_volume: 'DedicatedLogVolume',
  enhanced_monitoring_resource_arn: 'EnhancedMonitoringResourceArn',
  instance_create_time: 'InstanceCreateTime',
  is_storage_config_upgrade_available: 'IsStorageConfigUpgradeAvailable',
  license_model: 'LicenseModel',
  max_allocated_storage: 'MaxAllocatedStorage',
  multi_tenant: 'MultiTenant',
  nchar_character_set_name: 'NcharCharacterSetName',
  promotion_tier: 'PromotionTier',
  read_replica_source_db_cluster_identifier: 'ReadReplicaSourceDBClusterIdentifier',
  read_replica_source_db_instance_identifier: 'ReadReplicaSourceDBInstanceIdentifier',
  replica_mode: 'ReplicaMode',
  resume_full_automation_mode_time: 'ResumeFullAutomationModeTime',
  secondary_availability_zone: 'SecondaryAvailabilityZone',
  storage_volume_status: 'StorageVolumeStatus',
  tde_credential_arn: 'TdeCredentialArn',
  timezone: 'Timezone',
}

const endpointElements: Elements = {
  address: 'Address',
  hosted_zone_id: 'HostedZoneId',
  port: 'Port',
}

function open(options: RdsDiscovery, configName: string, ports: DiscoveryPorts): Mechanism {
  const account = new AwsAccount(options, ports)
  const service = { service: 'rds', endpoint: options.endpoint, version: '2014-10-31' }
  return pollingApi(options, configName, ports, async (api) => {
    const limited = concurrencyLimit(options.requestConcurrency)
    /** For the type `DBCluster`, requests `DescribeDBClusters`, and returns each `DBCluster` in `DBClusters`. */
    const describe = (resourceType: string, parameters: Readonly<Record<string, string>>): Promise<Xml[]> =>
      allPages(async (Marker) => {
        const page = await limited(() =>
          requestXml(api, account, service, `Describe${resourceType}s`, { ...parameters, MaxRecords: '100', Marker }),
        )
        return { items: page.get(`${resourceType}s`).all(resourceType), next: page.get('Marker').text }
      })

    const namedClusters = options.clusters.map((DBClusterIdentifier) => describe('DBCluster', { DBClusterIdentifier }))
    const clusters =
      namedClusters.length > 0 ? (await Promise.all(namedClusters)).flat() : await describe('DBCluster', {})
    const targets = clusters.map(async (cluster) => {
      const clusterFilter = { name: 'db-cluster-id', values: [cluster.get('DBClusterArn').text] }
      const instances = await describe('DBInstance', filterParameters([clusterFilter, ...options.filters], 'nested'))
      return clusterTargets(cluster, instances, options.port)
    })
    return (await Promise.all(targets)).flat()
  })
}

function clusterTargets(cluster: Xml, instances: readonly Xml[], port: number): Labels[] {
  const tagsOf = (namePrefix: string, resource: Xml): Meta =>
    tagMeta(namePrefix, xmlTags(resource.get('TagList').all('Tag')))
  const common = { ...xmlMeta(cluster, clusterElements, 'cluster_'), ...tagsOf('cluster_tag_', cluster) }
  const members = cluster.get('DBClusterMembers').all('DBClusterMember')
  const writerFlags = new Map(
    members.map((member) => [member.get('DBInstanceIdentifier').text, member.get('IsClusterWriter').text]),
  )
  return instances.map((instance) => {
    const endpoint = instance.get('Endpoint')
    // A database that is being created has no address yet
    const host = endpoint.get('Address').text
    const hasAddress = host !== '' && endpoint.get('Port').text !== ''
    return targetLabels(
      '__meta_rds_',
      hasAddress ? hostPort(host, port) : '',
      common,
      xmlMeta(instance, instanceElements, 'instance_'),
      xmlMeta(endpoint, endpointElements, 'instance_endpoint_'),
      xmlMeta(instance.get('ListenerEndpoint'), endpointElements, 'instance_listener_endpoint_'),
      {
        instance_is_cluster_writer: writerFlags.get(instance.get('DBInstanceIdentifier').text),
        instance_subnet_group: instance.get('DBSubnetGroup', 'DBSubnetGroupName').text,
      },
      tagsOf('instance_tag_', instance),
    )
  })
}
