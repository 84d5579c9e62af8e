// Brokers and controllers of MSK's Kafka clusters, with a target for each endpoint.
// Source: prometheus discovery/aws/msk.go; API version 2018-11-14.
import { concurrencyLimit } from '../../../core/base/concurrency-limit.ts'
import type { Labels } from '../../../core/model/labels.ts'
import { AwsAccount } from '../../../core/cloud/aws.ts'
import { checkConcurrency, clusterFields, concurrency } from '../aws/section.ts'
import { httpSection, type OptionsOf, withHttp } from '../section.ts'
import { allPages, listOf, parseJson } from '../../../core/cloud/api.ts'
import { pollingApi } from '../polling-api.ts'
import type { DiscoveryPorts, Mechanism } from '../mechanism.ts'
import { hostPort, keyed, targetLabels, type Meta } from '../meta-labels.ts'

const section = httpSection('msk', {
  goType: 'aws.MSKSDConfig',
  fields: withHttp({ ...clusterFields, ...concurrency(10) }, {}),
  check: checkConcurrency('msk'),
})
export type MskDiscovery = OptionsOf<typeof section>

export const mskDiscovery = { ...section, open }

type Exporter = Readonly<{ enabledInBroker?: boolean }>
type Cluster = Readonly<{
  clusterArn?: string
  clusterType?: string
  tags?: Readonly<Record<string, string>> | null
  provisioned?: Readonly<{
    openMonitoring?: Readonly<{ prometheus?: Readonly<{ jmxExporter?: Exporter; nodeExporter?: Exporter }> }>
    currentBrokerSoftwareInfo?: Readonly<{
      kafkaVersion?: string
      configurationArn?: string
      configurationRevision?: number
    }> | null
  }> | null
  clusterName?: string
  state?: string
  currentVersion?: string
}>
type Node = Readonly<{
  brokerNodeInfo?: Readonly<{
    endpoints?: readonly string[] | null
    attachedENIId?: string
    brokerId?: number
    clientSubnet?: string
    clientVpcIpAddress?: string
  }> | null
  controllerNodeInfo?: Readonly<{ endpoints?: readonly string[] | null }> | null
  nodeARN?: string
  addedToClusterTime?: string
  instanceType?: string
}>

const clusterMeta = (cluster: Cluster): Meta => ({
  cluster_name: cluster.clusterName,
  cluster_arn: cluster.clusterArn,
  cluster_state: cluster.state,
  cluster_type: cluster.clusterType,
  cluster_version: cluster.currentVersion,
  cluster_kafka_version: cluster.provisioned?.currentBrokerSoftwareInfo?.kafkaVersion,
  cluster_configuration_arn: cluster.provisioned?.currentBrokerSoftwareInfo?.configurationArn,
  cluster_configuration_revision: cluster.provisioned?.currentBrokerSoftwareInfo?.configurationRevision,
})

const nodeMeta = (node: Node): Meta => ({
  node_arn: node.nodeARN,
  node_added_time: node.addedToClusterTime,
  node_instance_type: node.instanceType,
})

const brokerMeta = (broker: NonNullable<Node['brokerNodeInfo']>): Meta => ({
  node_attached_eni: broker.attachedENIId,
  broker_id: broker.brokerId ?? 0,
  broker_client_subnet: broker.clientSubnet,
  broker_client_vpc_ip: broker.clientVpcIpAddress,
})

const provisioned = 'PROVISIONED'

function open(options: MskDiscovery, config: string, ports: DiscoveryPorts): Mechanism {
  const account = new AwsAccount(options, ports)
  const { endpoint, port } = options
  return pollingApi(options, config, ports, async (api) => {
    const limited = concurrencyLimit(options.requestConcurrency)
    const get = <T>(path: string): Promise<T> =>
      limited(async () =>
        parseJson<T>(await account.call(api, { service: 'kafka', endpoint, path, headers: {} }), 'kafka'),
      )
    const list = <T>(path: string, name: string, parameters: Readonly<Record<string, string>>): Promise<T[]> =>
      allPages(async (token) => {
        const query = new URLSearchParams({
          ...parameters,
          maxResults: '100',
          ...(token !== '' && { nextToken: token }),
        })
        const page = await get<Readonly<Record<string, unknown>>>(`${path}?${query.toString()}`)
        return { items: page[name] as readonly T[] | undefined, next: page['nextToken'] as string | undefined }
      })
    const named = async (arn: string): Promise<Cluster[]> => {
      const { clusterInfo } = await get<Readonly<{ clusterInfo?: Cluster }>>(
        `/api/v2/clusters/${encodeURIComponent(arn)}`,
      )
      // Only provisioned clusters have reachable brokers
      return clusterInfo?.clusterType === provisioned ? [clusterInfo] : []
    }
    const clusters =
      options.clusters.length > 0
        ? (await Promise.all(options.clusters.map(named))).flat()
        : await list<Cluster>('/api/v2/clusters', 'clusterInfoList', { clusterTypeFilter: provisioned })
    const targets = clusters.map(async (cluster) => {
      const nodes = await list<Node>(
        `/v1/clusters/${encodeURIComponent(cluster.clusterArn ?? '')}/nodes`,
        'nodeInfoList',
        {},
      )
      return nodes.flatMap((node) => targetsOf(cluster, node, port))
    })
    return (await Promise.all(targets)).flat()
  })
}

function targetsOf(cluster: Cluster, node: Node, port: number): Labels[] {
  const exporters = cluster.provisioned?.openMonitoring?.prometheus
  /** Undefined, which gives no label, if the cluster has no settings for the exporter. */
  const isOn = (exporter: Exporter | undefined): boolean | undefined => exporter && (exporter.enabledInBroker ?? false)
  const common: Meta = {
    ...clusterMeta(cluster),
    ...nodeMeta(node),
    cluster_jmx_exporter_enabled: isOn(exporters?.jmxExporter),
    ...keyed('cluster_tag_', cluster.tags),
  }
  /** A target for each endpoint. `index` is the name of the label for the endpoint's position in the list. */
  const each = (endpoints: readonly string[] | null | undefined, index: string, meta: Meta): Labels[] =>
    listOf(endpoints).map((host, i) => targetLabels('__meta_msk_', hostPort(host, port), common, meta, { [index]: i }))
  const { brokerNodeInfo: broker, controllerNodeInfo: controller } = node
  if (broker) {
    return each(broker.endpoints, 'broker_endpoint_index', {
      node_type: 'BROKER',
      ...brokerMeta(broker),
      broker_node_exporter_enabled: isOn(exporters?.nodeExporter),
    })
  }
  return controller ? each(controller.endpoints, 'controller_endpoint_index', { node_type: 'CONTROLLER' }) : []
}
