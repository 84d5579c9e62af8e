// Everything that these clouds say of a machine is optional, even to themselves: what is missing gives no label,
// and what has no address gives no target.
import { checkExamples } from '../../../support/discovery/examples.ts'

const aws = 'region: eu-west-2, access_key: AK, secret_key: SK'
const instances = (...list: string[]): string =>
  `<DescribeInstancesResponse><reservationSet><item><instancesSet>${list.map((one) => `<item>${one}</item>`).join('')}</instancesSet></item></reservationSet></DescribeInstancesResponse>`
const operation = (target: string | undefined): string => /\.(\w+)$/.exec(target ?? '')![1]!

checkExamples([
  {
    name: 'ec2',
    section: `ec2_sd_configs: [{endpoint: "http://ec2:8080", ${aws}}]`,
    answers: {
      'http://ec2:8080/': (body: string) =>
        body.includes('DescribeAvailabilityZones')
          ? '<DescribeAvailabilityZonesResponse><availabilityZoneInfo><item><zoneName>z</zoneName></item></availabilityZoneInfo></DescribeAvailabilityZonesResponse>'
          : instances(
              '<instanceId>i-0</instanceId>',
              '<privateIpAddress>10.0.0.1</privateIpAddress><ipAddress>192.0.2.1</ipAddress><tagSet><item><key>a</key></item></tagSet>',
              `<vpcId>v</vpcId><networkInterfaceSet><item/><item><subnetId>s</subnetId><ipv6AddressesSet><item/><item><ipv6Address>2001:db8::1</ipv6Address>
                <isPrimaryIpv6>true</isPrimaryIpv6></item></ipv6AddressesSet></item></networkInterfaceSet>`,
            ),
    },
    targets: [
      '10.0.0.1:80{_private_ip=10.0.0.1,_public_ip=192.0.2.1,_region=eu-west-2}',
      '[2001:db8::1]:80{_default_ipv6_address=2001:db8::1,_ipv6_addresses=,2001:db8::1,,_region=eu-west-2,_subnet_id=,s,,_vpc_id=v}',
    ],
  },
  {
    name: 'lightsail',
    section: `lightsail_sd_configs: [{endpoint: "http://sail:8080", ${aws}}]`,
    answers: {
      'http://sail:8080/': {
        instances: [
          {},
          { name: 'off', privateIpAddress: null },
          { privateIpAddress: '172.26.0.1' },
          {
            privateIpAddress: '172.26.0.2',
            location: {},
            state: null,
            tags: [{ value: 'v' }, {}],
            ipv6Addresses: null,
          },
        ],
      },
    },
    omitsEmptyLists: true,
    targets: [
      '172.26.0.1:80{_private_ip=172.26.0.1,_region=eu-west-2}',
      '172.26.0.2:80{_private_ip=172.26.0.2,_region=eu-west-2}',
    ],
  },
  {
    name: 'ecs: tasks alone, in groups of their own',
    section: `ecs_sd_configs: [{endpoint: "http://ecs:8080", ${aws}}]`,
    environment: { AWS_ENDPOINT_URL_EC2: 'http://ec2:8080' },
    answers: {
      'http://ecs:8080/': (_: string, { headers }: { headers: Readonly<Record<string, string>> }) =>
        ({
          ListClusters: { clusterArns: ['arn:c'] },
          DescribeClusters: { clusters: [{ clusterArn: 'arn:c' }] },
          ListServices: {},
          ListTasks: { taskArns: ['arn:t1', 'arn:t2', 'arn:t3', 'arn:t4'] },
          DescribeTasks: {
            tasks: [
              {},
              { attachments: [{}, { type: 'ElasticNetworkInterface' }] },
              {
                group: 'mine',
                attachments: [
                  {
                    type: 'ElasticNetworkInterface',
                    details: [{}, { name: 'subnetId' }, { name: 'privateIPv4Address', value: '10.0.0.1' }],
                  },
                ],
              },
              { containerInstanceArn: 'arn:i', group: 'service:gone', attachments: null },
            ],
          },
          DescribeContainerInstances: {
            containerInstances: [{}, { containerInstanceArn: 'arn:i', ec2InstanceId: 'i-1' }],
          },
        })[operation(headers['x-amz-target'])],
      'http://ec2:8080/': instances('<instanceId>i-1</instanceId><privateIpAddress>10.0.0.9</privateIpAddress>'),
    },
    omitsEmptyLists: true,
    targets: [
      '10.0.0.1:80{_cluster_arn=arn:c,_ip_address=10.0.0.1,_network_mode=awsvpc,_region=eu-west-2,_task_group=mine}',
      '10.0.0.9:80{_cluster_arn=arn:c,_container_instance_arn=arn:i,_ec2_instance_id=i-1,_ec2_instance_private_ip=10.0.0.9,_ip_address=10.0.0.9,_network_mode=bridge,_region=eu-west-2,_task_group=service:gone}',
    ],
  },
  {
    name: 'msk: without open monitoring or a configuration, serverless, and unknown',
    section: `msk_sd_configs: [{endpoint: "http://kafka:8080", clusters: [plain, bare, serverless, unknown], ${aws}}]`,
    answers: {
      'http://kafka:8080/api/v2/clusters': { clusterInfoList: [] },
      'http://kafka:8080/api/v2/clusters/plain': {
        clusterInfo: {
          clusterArn: 'plain',
          clusterType: 'PROVISIONED',
          provisioned: { currentBrokerSoftwareInfo: { kafkaVersion: '3.9.0' } },
        },
      },
      'http://kafka:8080/api/v2/clusters/bare': { clusterInfo: { clusterArn: 'bare', clusterType: 'PROVISIONED' } },
      'http://kafka:8080/api/v2/clusters/serverless': {
        clusterInfo: { clusterArn: 'serverless', clusterType: 'SERVERLESS', serverless: {} },
      },
      'http://kafka:8080/api/v2/clusters/unknown': {},
      'http://kafka:8080/v1/clusters/plain/nodes': {
        nodeInfoList: [{}, { brokerNodeInfo: { brokerId: 1, endpoints: ['b-1.example'] } }],
      },
      'http://kafka:8080/v1/clusters/bare/nodes': {
        nodeInfoList: [{ brokerNodeInfo: {} }, { controllerNodeInfo: { endpoints: ['c-1.example'] } }],
      },
    },
    omitsEmptyLists: true,
    targets: [
      'b-1.example:80{_broker_endpoint_index=0,_broker_id=1,_cluster_arn=plain,_cluster_kafka_version=3.9.0,_cluster_type=PROVISIONED,_node_type=BROKER}',
      'c-1.example:80{_cluster_arn=bare,_cluster_type=PROVISIONED,_controller_endpoint_index=0,_node_type=CONTROLLER}',
    ],
  },
  {
    name: 'elasticache: caches of which little is said, and an ARN that ends early',
    section: `elasticache_sd_configs: [{endpoint: "http://cache:8080", clusters: ["arn:aws:elasticache:eu-west-2:1:serverlesscache"], ${aws}}]`,
    answers: {
      'http://cache:8080/': (body: string) =>
        body.includes('DescribeServerlessCaches')
          ? `<DescribeServerlessCachesResponse><DescribeServerlessCachesResult><ServerlessCaches><member><Endpoint><Address>s.example</Address><Port>6379</Port></Endpoint>
              <CacheUsageLimits/></member></ServerlessCaches></DescribeServerlessCachesResult></DescribeServerlessCachesResponse>`
          : `<DescribeCacheClustersResponse><DescribeCacheClustersResult><CacheClusters><CacheCluster/><CacheCluster><LogDeliveryConfigurations>
              <LogDeliveryConfiguration/></LogDeliveryConfigurations><CacheNodes><CacheNode><Endpoint><Address>c.example</Address><Port>11211</Port></Endpoint></CacheNode>
              </CacheNodes></CacheCluster></CacheClusters></DescribeCacheClustersResult></DescribeCacheClustersResponse>`,
    },
    targets: [
      'c.example:11211{_cache_cluster_node_endpoint_address=c.example,_cache_cluster_node_endpoint_port=11211,_deployment_option=node}',
      's.example:6379{_deployment_option=serverless,_serverless_cache_endpoint_address=s.example,_serverless_cache_endpoint_port=6379}',
    ],
  },
  {
    name: 'ionos',
    section: 'ionos_sd_configs: [{datacenter_id: dc}]',
    answers: {
      'https://api.ionos.com/cloudapi/v6/datacenters/dc/servers': {
        items: [
          {},
          { entities: { nics: {}, volumes: {} } },
          { properties: {}, entities: { nics: { items: [{}, { properties: {} }] } } },
          { entities: { nics: { items: [{ properties: { ips: ['192.0.2.1'] } }] }, volumes: { items: [{}] } } },
        ],
      },
    },
    targets: ['192.0.2.1:80{_server_ip=,192.0.2.1,,_server_nic_ip_unnamed=,192.0.2.1,}'],
  },
])
