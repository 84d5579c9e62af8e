// AWS and its services.
import { expect } from 'vitest'
import type { ServedRequest } from '../../../../src/core/ports/simulated/http.ts'
import type { Example } from '../examples.ts'

const aws = 'region: eu-west-2, access_key: AK, secret_key: SK'
const action = (request: ServedRequest): string => /\.(\w+)$/.exec(request.headers['x-amz-target'] ?? '')![1]!

/** A cluster of ECS with a task on Fargate, one on a machine, and one that has no address yet. */
const ecsAnswers = {
  'http://ecs:8080/': (_: string, request: ServedRequest) =>
    ({
      ListClusters: { clusterArns: ['arn:c'] },
      DescribeClusters: {
        clusters: [{ clusterArn: 'arn:c', clusterName: 'c', tags: [{ key: 'env', value: 'prod' }] }],
      },
      ListServices: { serviceArns: ['arn:s'] },
      DescribeServices: {
        services: [{ serviceArn: 'arn:s', serviceName: 'web', status: 'ACTIVE', tags: [{ key: 'a', value: 'b' }] }],
      },
      ListTasks: { taskArns: ['arn:t1', 'arn:t2', 'arn:t3'] },
      DescribeTasks: {
        tasks: [
          {
            taskArn: 'arn:t1',
            group: 'service:web',
            launchType: 'FARGATE',
            lastStatus: 'RUNNING',
            attachments: [
              {
                type: 'ElasticNetworkInterface',
                details: [
                  { name: 'privateIPv4Address', value: '10.0.0.1' },
                  { name: 'networkInterfaceId', value: 'eni-1' },
                  { name: 'subnetId', value: 'subnet-1' },
                ],
              },
            ],
            tags: [{ key: 't', value: '1' }],
          },
          { taskArn: 'arn:t2', group: 'family:batch', launchType: 'EC2', containerInstanceArn: 'arn:i' },
          { taskArn: 'arn:t3', group: 'service:web' },
        ],
      },
      DescribeContainerInstances: { containerInstances: [{ containerInstanceArn: 'arn:i', ec2InstanceId: 'i-1' }] },
    })[action(request)],
  'http://ec2:8080/': (body: string) =>
    body.includes('DescribeNetworkInterfaces')
      ? `<DescribeNetworkInterfacesResponse><networkInterfaceSet><item><networkInterfaceId>eni-1</networkInterfaceId>
          <association><publicIp>192.0.2.1</publicIp></association></item></networkInterfaceSet></DescribeNetworkInterfacesResponse>`
      : `<DescribeInstancesResponse><reservationSet><item><instancesSet><item><instanceId>i-1</instanceId><instanceType>t3.micro</instanceType>
          <privateIpAddress>10.0.0.9</privateIpAddress><ipAddress>192.0.2.9</ipAddress><subnetId>subnet-9</subnetId>
          <tagSet><item><key>m</key><value>n</value></item></tagSet></item></instancesSet></item></reservationSet></DescribeInstancesResponse>`,
}
const ecsTargets = [
  '10.0.0.1:9100{_cluster=c,_cluster_arn=arn:c,_ip_address=10.0.0.1,_last_status=RUNNING,_launch_type=FARGATE,_network_mode=awsvpc,_public_ip=192.0.2.1,_region=eu-west-2,_service=web,_service_arn=arn:s,_service_status=ACTIVE,_subnet_id=subnet-1,_tag_cluster_env=prod,_tag_service_a=b,_tag_task_t=1,_task_arn=arn:t1,_task_group=service:web}',
  '10.0.0.9:9100{_cluster=c,_cluster_arn=arn:c,_container_instance_arn=arn:i,_ec2_instance_id=i-1,_ec2_instance_private_ip=10.0.0.9,_ec2_instance_public_ip=192.0.2.9,_ec2_instance_type=t3.micro,_ip_address=10.0.0.9,_launch_type=EC2,_network_mode=bridge,_public_ip=192.0.2.9,_region=eu-west-2,_subnet_id=subnet-9,_tag_cluster_env=prod,_tag_ec2_m=n,_task_arn=arn:t2,_task_group=family:batch}',
]

export const awsExamples: readonly Example[] = [
  {
    name: 'ec2: signed requests, page after page',
    section: `ec2_sd_configs: [{endpoint: "http://ec2:8080", ${aws}, filters: [{name: "tag:a", values: [b, c]}]}]`,
    answers: {
      'http://ec2:8080/': (body: string) =>
        body.includes('DescribeAvailabilityZones')
          ? '<DescribeAvailabilityZonesResponse><availabilityZoneInfo><item><zoneName>eu-west-2a</zoneName><zoneId>euw2-az2</zoneId></item></availabilityZoneInfo></DescribeAvailabilityZonesResponse>'
          : body.includes('NextToken')
            ? '<DescribeInstancesResponse><reservationSet><item><ownerId>1</ownerId><instancesSet><item><instanceId>i-2</instanceId><imageId>ami-2</imageId><instanceState><name>running</name></instanceState><instanceType>t3.nano</instanceType><placement><availabilityZone>eu-west-2b</availabilityZone></placement><privateIpAddress>10.0.0.2</privateIpAddress></item></instancesSet></item></reservationSet></DescribeInstancesResponse>'
            : `<DescribeInstancesResponse><reservationSet><item><ownerId>1</ownerId><instancesSet><item><instanceId>i-1</instanceId><imageId>ami-1</imageId>
              <instanceState><code>16</code><name>running</name></instanceState><privateDnsName>ip-10-0-0-1.internal</privateDnsName><dnsName>ec2.example</dnsName>
              <instanceType>t3.micro</instanceType><placement><availabilityZone>eu-west-2a</availabilityZone></placement><subnetId>subnet-1</subnetId><vpcId>vpc-1</vpcId>
              <privateIpAddress>10.0.0.1</privateIpAddress><ipAddress>192.0.2.1</ipAddress><architecture>x86_64</architecture>
              <tagSet><item><key>Name</key><value>web &amp; shop</value></item></tagSet>
              <networkInterfaceSet><item><subnetId>subnet-1</subnetId><attachment><deviceIndex>1</deviceIndex></attachment>
              <ipv6AddressesSet><item><ipv6Address>2001:db8::1</ipv6Address><isPrimaryIpv6>true</isPrimaryIpv6></item></ipv6AddressesSet></item></networkInterfaceSet>
              </item></instancesSet></item></reservationSet><nextToken>more</nextToken></DescribeInstancesResponse>`,
    },
    targets: [
      '10.0.0.1:80{_ami=ami-1,_architecture=x86_64,_availability_zone=eu-west-2a,_availability_zone_id=euw2-az2,_default_ipv6_address=2001:db8::1,_instance_id=i-1,_instance_state=running,_instance_type=t3.micro,_ipv6_addresses=,2001:db8::1,,_owner_id=1,_primary_ipv6_addresses=,,2001:db8::1,,_primary_subnet_id=subnet-1,_private_dns_name=ip-10-0-0-1.internal,_private_ip=10.0.0.1,_public_dns_name=ec2.example,_public_ip=192.0.2.1,_region=eu-west-2,_subnet_id=,subnet-1,,_tag_Name=web & shop,_vpc_id=vpc-1}',
      '10.0.0.2:80{_ami=ami-2,_availability_zone=eu-west-2b,_instance_id=i-2,_instance_state=running,_instance_type=t3.nano,_owner_id=1,_private_ip=10.0.0.2,_region=eu-west-2}',
    ],
    asked(requests) {
      expect(requests[1]!.headers['authorization']).toContain('Credential=AK/20231114/eu-west-2/ec2/aws4_request')
      expect(new TextDecoder().decode(requests[1]!.body)).toContain(
        'Filter.1.Name=tag%3Aa&Filter.1.Value.1=b&Filter.1.Value.2=c',
      )
    },
  },
  {
    name: 'lightsail',
    omitsEmptyLists: true,
    section: `lightsail_sd_configs: [{endpoint: "http://sail:8080", ${aws}}]`,
    answers: {
      'http://sail:8080/': {
        instances: [
          {
            name: 'web',
            blueprintId: 'debian_12',
            bundleId: 'nano_3_0',
            supportCode: '1/i-1',
            privateIpAddress: '172.26.0.1',
            state: { name: 'running' },
            location: { availabilityZone: 'eu-west-2a' },
            tags: [{ key: 'a', value: 'b' }, { key: 'only' }],
          },
        ],
      },
    },
    targets: [
      '172.26.0.1:80{_availability_zone=eu-west-2a,_blueprint_id=debian_12,_bundle_id=nano_3_0,_instance_name=web,_instance_state=running,_instance_support_code=1/i-1,_private_ip=172.26.0.1,_region=eu-west-2,_tag_a=b}',
    ],
  },
  {
    name: 'ecs: tasks with interfaces of their own, and those of a machine',
    section: `ecs_sd_configs: [{endpoint: "http://ecs:8080", port: 9100, ${aws}}]`,
    environment: { AWS_ENDPOINT_URL_EC2: 'http://ec2:8080' },
    answers: ecsAnswers,
    omitsEmptyLists: true,
    targets: ecsTargets,
  },
  {
    name: 'aws: the same by role',
    section: `aws_sd_configs: [{role: ecs, endpoint: "http://ecs:8080", port: 9100, clusters: ["arn:c"], ${aws}}]`,
    environment: { AWS_ENDPOINT_URL_EC2: 'http://ec2:8080' },
    answers: ecsAnswers,
    omitsEmptyLists: true,
    targets: ecsTargets,
    asked: (requests) =>
      expect(requests.some((request) => request.headers['x-amz-target']?.endsWith('ListClusters'))).toBe(false),
  },
  {
    name: 'msk: brokers and controllers',
    section: `msk_sd_configs: [{endpoint: "http://kafka:8080", port: 11001, ${aws}}]`,
    answers: {
      'http://kafka:8080/api/v2/clusters?clusterTypeFilter=PROVISIONED&maxResults=100': {
        clusterInfoList: [
          {
            clusterArn: 'arn:aws:kafka:c/1',
            clusterName: 'c',
            clusterType: 'PROVISIONED',
            state: 'ACTIVE',
            currentVersion: 'K1',
            tags: { 'a-b': 'c' },
            provisioned: {
              currentBrokerSoftwareInfo: {
                kafkaVersion: '3.9.0',
                configurationArn: 'arn:conf',
                configurationRevision: 2,
              },
              openMonitoring: {
                prometheus: { jmxExporter: { enabledInBroker: true }, nodeExporter: { enabledInBroker: false } },
              },
            },
          },
        ],
      },
      'http://kafka:8080/v1/clusters/arn%3Aaws%3Akafka%3Ac%2F1/nodes?maxResults=100': {
        nextToken: 'two',
        nodeInfoList: [
          {
            nodeARN: 'arn:n1',
            instanceType: 'm5.large',
            brokerNodeInfo: {
              brokerId: 1,
              attachedENIId: 'eni-1',
              clientSubnet: 'subnet-1',
              clientVpcIpAddress: '10.0.0.1',
              endpoints: ['b-1.example', 'b-1a.example'],
            },
          },
        ],
      },
      'http://kafka:8080/v1/clusters/arn%3Aaws%3Akafka%3Ac%2F1/nodes?maxResults=100&nextToken=two': {
        nodeInfoList: [
          { nodeARN: 'arn:n2', controllerNodeInfo: { endpoints: ['c-1.example'] } },
          { nodeARN: 'arn:zookeeper' },
        ],
      },
    },
    omitsEmptyLists: true,
    targets: [
      'b-1.example:11001{_broker_client_subnet=subnet-1,_broker_client_vpc_ip=10.0.0.1,_broker_endpoint_index=0,_broker_id=1,_broker_node_exporter_enabled=false,_cluster_arn=arn:aws:kafka:c/1,_cluster_configuration_arn=arn:conf,_cluster_configuration_revision=2,_cluster_jmx_exporter_enabled=true,_cluster_kafka_version=3.9.0,_cluster_name=c,_cluster_state=ACTIVE,_cluster_tag_a_b=c,_cluster_type=PROVISIONED,_cluster_version=K1,_node_arn=arn:n1,_node_attached_eni=eni-1,_node_instance_type=m5.large,_node_type=BROKER}',
      'b-1a.example:11001{_broker_client_subnet=subnet-1,_broker_client_vpc_ip=10.0.0.1,_broker_endpoint_index=1,_broker_id=1,_broker_node_exporter_enabled=false,_cluster_arn=arn:aws:kafka:c/1,_cluster_configuration_arn=arn:conf,_cluster_configuration_revision=2,_cluster_jmx_exporter_enabled=true,_cluster_kafka_version=3.9.0,_cluster_name=c,_cluster_state=ACTIVE,_cluster_tag_a_b=c,_cluster_type=PROVISIONED,_cluster_version=K1,_node_arn=arn:n1,_node_attached_eni=eni-1,_node_instance_type=m5.large,_node_type=BROKER}',
      'c-1.example:11001{_cluster_arn=arn:aws:kafka:c/1,_cluster_configuration_arn=arn:conf,_cluster_configuration_revision=2,_cluster_jmx_exporter_enabled=true,_cluster_kafka_version=3.9.0,_cluster_name=c,_cluster_state=ACTIVE,_cluster_tag_a_b=c,_cluster_type=PROVISIONED,_cluster_version=K1,_controller_endpoint_index=0,_node_arn=arn:n2,_node_type=CONTROLLER}',
    ],
  },
  {
    name: 'mq: an endpoint of each broker',
    section: `mq_sd_configs: [{endpoint: "http://mq:8080", ${aws}}]`,
    answers: {
      'http://mq:8080/v1/brokers?maxResults=100': { brokerSummaries: [{ brokerId: 'b-1' }], nextToken: 'two' },
      'http://mq:8080/v1/brokers?maxResults=100&nextToken=two': { brokerSummaries: [{ brokerId: 'b-2' }] },
      'http://mq:8080/v1/brokers/b-1': {
        brokerId: 'b-1',
        brokerName: 'orders',
        engineType: 'ACTIVEMQ',
        created: '2024-05-06T07:08:09.123Z',
        autoMinorVersionUpgrade: true,
        configurations: { current: { id: 'c-1', revision: 3 }, history: [{ id: 'c-1', revision: 2 }] },
        encryptionOptions: { useAwsOwnedKey: false, kmsKeyId: 'k' },
        ldapServerMetadata: { hosts: ['l1', 'l2'], roleSearchSubtree: false },
        logs: { audit: true, auditLogGroup: 'lg', pending: { general: true } },
        pendingLdapServerMetadata: { userBase: 'dc=x' },
        securityGroups: ['sg-1', 'sg-2'],
        subnetIds: ['subnet-1'],
        tags: { 'a b': 'c' },
        brokerInstances: [
          { endpoints: ['ssl://b-1-1.example:61617', 'https://b-1-1.example:8443'], ipAddress: '10.0.0.1' },
          { endpoints: ['https://b-1-2.example:8443'], ipAddress: '10.0.0.2' },
        ],
      },
      'http://mq:8080/v1/brokers/b-2': {
        brokerId: 'b-2',
        engineType: 'RABBITMQ',
        brokerInstances: [{ endpoints: ['amqps://b-2.example:5671', 'https://b-2.example'] }],
      },
    },
    targets: [
      'b-1-1.example:8443{_auto_minor_version_upgrade=true,_broker_id=b-1,_broker_instance_endpoint=https://b-1-1.example:8443,_broker_instance_ip_address=10.0.0.1,_broker_name=orders,_configurations_current_id=c-1,_configurations_current_revision=3,_created=2024-05-06T07:08:09Z,_encryption_options_kms_key_id=k,_encryption_options_use_aws_owned_key=false,_engine_type=ACTIVEMQ,_ldap_server_metadata_hosts=l1,l2,_ldap_server_metadata_role_search_subtree=false,_logs_audit=true,_logs_audit_log_group=lg,_logs_pending_general=true,_pending_ldap_server_metadata_user_base=dc=x,_security_groups=sg-1,sg-2,_subnet_ids=subnet-1,_tags_a_b=c}',
      'b-1-2.example:8443{_auto_minor_version_upgrade=true,_broker_id=b-1,_broker_instance_endpoint=https://b-1-2.example:8443,_broker_instance_ip_address=10.0.0.2,_broker_name=orders,_configurations_current_id=c-1,_configurations_current_revision=3,_created=2024-05-06T07:08:09Z,_encryption_options_kms_key_id=k,_encryption_options_use_aws_owned_key=false,_engine_type=ACTIVEMQ,_ldap_server_metadata_hosts=l1,l2,_ldap_server_metadata_role_search_subtree=false,_logs_audit=true,_logs_audit_log_group=lg,_logs_pending_general=true,_pending_ldap_server_metadata_user_base=dc=x,_security_groups=sg-1,sg-2,_subnet_ids=subnet-1,_tags_a_b=c}',
      'b-2.example{_broker_id=b-2,_broker_instance_endpoint=https://b-2.example,_engine_type=RABBITMQ}',
    ],
  },
  {
    name: 'elasticache: serverless caches and nodes of clusters, with their tags',
    section: `elasticache_sd_configs: [{endpoint: "http://cache:8080", ${aws}}]`,
    answers: {
      'http://cache:8080/': (body: string) => {
        if (body.includes('DescribeServerlessCaches'))
          return `<DescribeServerlessCachesResponse><DescribeServerlessCachesResult><ServerlessCaches><member><ARN>arn:s</ARN>
            <ServerlessCacheName>s</ServerlessCacheName><Status>available</Status><Engine>valkey</Engine><CreateTime>2024-05-06T07:08:09.123Z</CreateTime>
            <Endpoint><Address>s.example</Address><Port>6379</Port></Endpoint><ReaderEndpoint><Address>r.example</Address><Port>6380</Port></ReaderEndpoint>
            <SecurityGroupIds><SecurityGroupId>sg-1</SecurityGroupId><SecurityGroupId>sg-2</SecurityGroupId></SecurityGroupIds>
            <CacheUsageLimits><DataStorage><Maximum>10</Maximum><Unit>GB</Unit></DataStorage></CacheUsageLimits>
            </member></ServerlessCaches></DescribeServerlessCachesResult></DescribeServerlessCachesResponse>`
        if (body.includes('DescribeCacheClusters'))
          return `<DescribeCacheClustersResponse><DescribeCacheClustersResult><CacheClusters><CacheCluster><ARN>arn:c</ARN><CacheClusterId>c</CacheClusterId>
            <NumCacheNodes>1</NumCacheNodes><CacheParameterGroup><CacheParameterGroupName>pg</CacheParameterGroupName></CacheParameterGroup>
            <SecurityGroups><member><SecurityGroupId>sg-1</SecurityGroupId><Status>active</Status></member></SecurityGroups>
            <LogDeliveryConfigurations><LogDeliveryConfiguration><LogType>slow-log</LogType><DestinationDetails><CloudWatchLogsDetails><LogGroup>lg</LogGroup>
            </CloudWatchLogsDetails></DestinationDetails></LogDeliveryConfiguration></LogDeliveryConfigurations>
            <CacheNodes><CacheNode><CacheNodeId>0001</CacheNodeId><Endpoint><Address>c.example</Address><Port>11211</Port></Endpoint></CacheNode></CacheNodes>
            </CacheCluster></CacheClusters></DescribeCacheClustersResult></DescribeCacheClustersResponse>`
        const tag = body.includes('arn%3As') ? '<Tag><Key>a b</Key><Value>serverless</Value></Tag>' : ''
        return `<ListTagsForResourceResponse><ListTagsForResourceResult><TagList>${tag}</TagList></ListTagsForResourceResult></ListTagsForResourceResponse>`
      },
    },
    targets: [
      'c.example:11211{_cache_cluster_arn=arn:c,_cache_cluster_cache_cluster_id=c,_cache_cluster_cache_parameter_group=pg,_cache_cluster_log_delivery_configuration_log_group_0=lg,_cache_cluster_log_delivery_configuration_log_type_0=slow-log,_cache_cluster_node_endpoint_address=c.example,_cache_cluster_node_endpoint_port=11211,_cache_cluster_node_id=0001,_cache_cluster_num_cache_nodes=1,_cache_cluster_security_group_membership_id_0=sg-1,_cache_cluster_security_group_membership_status_0=active,_deployment_option=node}',
      's.example:6379{_deployment_option=serverless,_serverless_cache_arn=arn:s,_serverless_cache_cache_usage_limit_data_storage_maximum=10,_serverless_cache_cache_usage_limit_data_storage_unit=GB,_serverless_cache_cache_usage_limit_data_storagemaximum=10,_serverless_cache_cache_usage_limit_data_storageunit=GB,_serverless_cache_create_time=2024-05-06T07:08:09Z,_serverless_cache_endpoint_address=s.example,_serverless_cache_endpoint_port=6379,_serverless_cache_endpoint_reader_address=r.example,_serverless_cache_endpoint_reader_port=6380,_serverless_cache_engine=valkey,_serverless_cache_name=s,_serverless_cache_reader_endpoint_address=r.example,_serverless_cache_reader_endpoint_port=6380,_serverless_cache_security_group_id_0=sg-1,_serverless_cache_security_group_id_1=sg-2,_serverless_cache_status=available,_serverless_cache_tag_a_b=serverless}',
    ],
  },
  {
    name: 'rds: databases of a cluster',
    section: `rds_sd_configs: [{endpoint: "http://rds:8080", port: 9104, filters: [{name: engine, values: [aurora-mysql]}], ${aws}}]`,
    answers: {
      'http://rds:8080/': (body: string) =>
        body.includes('DescribeDBClusters')
          ? `<DescribeDBClustersResponse><DescribeDBClustersResult><DBClusters><DBCluster><DBClusterArn>arn:c</DBClusterArn><MultiAZ>true</MultiAZ>
              <DBClusterIdentifier>c</DBClusterIdentifier><DBSubnetGroup>sn</DBSubnetGroup><KmsKeyId>k</KmsKeyId><Port>3306</Port>
              <DBClusterMembers><DBClusterMember><DBInstanceIdentifier>i</DBInstanceIdentifier><IsClusterWriter>true</IsClusterWriter></DBClusterMember></DBClusterMembers>
              <TagList><Tag><Key>env</Key><Value>prod</Value></Tag></TagList></DBCluster></DBClusters></DescribeDBClustersResult></DescribeDBClustersResponse>`
          : `<DescribeDBInstancesResponse><DescribeDBInstancesResult><DBInstances><DBInstance><DBInstanceArn>arn:i</DBInstanceArn><DbInstancePort>0</DbInstancePort>
              <DBInstanceIdentifier>i</DBInstanceIdentifier><Endpoint><Address>i.example</Address><Port>3306</Port><HostedZoneId>Z</HostedZoneId></Endpoint>
              <InstanceCreateTime>2024-05-06T07:08:09.123Z</InstanceCreateTime><DBSubnetGroup><DBSubnetGroupName>sn</DBSubnetGroupName></DBSubnetGroup>
              <TagList><Tag><Key>a</Key><Value>b</Value></Tag></TagList></DBInstance></DBInstances></DescribeDBInstancesResult></DescribeDBInstancesResponse>`,
    },
    targets: [
      'i.example:9104{_cluster_arn=arn:c,_cluster_identifier=c,_cluster_kms_key_id=k,_cluster_multi_az=true,_cluster_port=3306,_cluster_subnet_group=sn,_cluster_tag_env=prod,_instance_arn=arn:i,_instance_endpoint_address=i.example,_instance_endpoint_hosted_zone_id=Z,_instance_endpoint_port=3306,_instance_identifier=i,_instance_instance_create_time=2024-05-06T07:08:09Z,_instance_is_cluster_writer=true,_instance_port=0,_instance_subnet_group=sn,_instance_tag_a=b}',
    ],
    asked: (requests) =>
      expect(new TextDecoder().decode(requests[1]!.body)).toContain(
        'Filters.Filter.1.Name=db-cluster-id&Filters.Filter.1.Values.Value.1=arn%3Ac&Filters.Filter.2.Name=engine&Filters.Filter.2.Values.Value.1=aurora-mysql',
      ),
  },
]
