// Brokers and controllers of MSK's Kafka clusters, with a target for each endpoint.
// Source: prometheus discovery/aws/msk.go; API version 2018-11-14.
import { concurrencyLimit } from '../../../core/base/concurrency-limit.ts'
import type { Labels } from '../../../core/model/labels.ts'
import { AwsAccount } from '../../../core/cloud/aws.ts'
import { checkConcurrency, clusterFields, concurrencyField } from '../aws/section.ts'
import { httpSection, type OptionsOf, httpClientFields } from '../section.ts'
import { allPages, listOf, parseJson } from '../../../core/cloud/api.ts'
import { pollingApi } from '../polling-api.ts'
import type { DiscoveryPorts, Mechanism } from '../mechanism.ts'
import { hostPort, prefixKeys, targetLabels, type Meta } from '../meta-labels.ts'

const section = httpSection('msk', {
  goType: 'aws.MSKSDConfig',
  fields: { ...clusterFields, ...concurrencyField({ defaultRequests: 10 }), ...httpClientFields() },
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

function open(options: MskDiscovery, configName: string, ports: DiscoveryPorts): Mechanism {
  const account = new AwsAccount(options, ports)
  const { endpoint, port } = options
  return pollingApi(options, configName, ports, async (api) => {
    const limited = concurrencyLimit(options.requestConcurrency)
    const get = <T>(path: string): Promise<T> =>
      limited(async () =>
        parseJson<T>(await account.call(api, { service: 'kafka', endpoint, path, headers: {} }), 'kafka'),
      )
    /** Requests all pages, and returns the items of their field `listName`. */
    const list = <T>(path: string, listName: string, parameters: Readonly<Record<string, string>> = {}): Promise<T[]> =>
      allPages(async (token) => {
        const query = new URLSearchParams({
          ...parameters,
          maxResults: '100',
          ...(token !== '' && { nextToken: token }),
        })
        const page = await get<Readonly<Record<string, unknown>>>(`${path}?${query.toString()}`)
        return { items: page[listName] as readonly T[] | undefined, next: page['nextToken'] as string | undefined }
      })
    const describeCluster = async (arn: string): Promise<Cluster[]> => {
      const { clusterInfo } = await get<Readonly<{ clusterInfo?: Cluster }>>(
        `/api/v2/clusters/${encodeURIComponent(arn)}`,
      )
      // Only provisioned clusters have reachable brokers
      return clusterInfo?.clusterType === provisioned ? [clusterInfo] : []
    }

    const clusters =
      options.clusters.length > 0
        ? (await Promise.all(options.clusters.map(describeCluster))).flat()
        : await list<Cluster>('/api/v2/clusters', 'clusterInfoList', { clusterTypeFilter: provisioned })
    const targets = clusters.map(async (cluster) => {
      const path = `/v1/clusters/${encodeURIComponent(cluster.clusterArn ?? '')}/nodes`
      const nodes = await list<Node>(path, 'nodeInfoList')
      return nodes.flatMap((node) => nodeTargets(cluster, node, port))
    })
    return (await Promise.all(targets)).flat()
  })
}

function nodeTargets(cluster: Cluster, node: Node, port: number): Labels[] {
  const exporters = cluster.provisioned?.openMonitoring?.prometheus
  /** Undefined, which gives no label, if the cluster has no settings for the exporter. */
  const isEnabled = (exporter: Exporter | undefined): boolean | undefined =>
    exporter && (exporter.enabledInBroker ?? false)
  const common: Meta = {
    ...clusterMeta(cluster),
    ...nodeMeta(node),
    cluster_jmx_exporter_enabled: isEnabled(exporters?.jmxExporter),
    ...prefixKeys('cluster_tag_', cluster.tags),
  }

  /** A target for each endpoint. `indexLabel` names the label for the endpoint's position in the list. */
  const endpointTargets = (endpoints: readonly string[] | null | undefined, indexLabel: string, meta: Meta): Labels[] =>
    listOf(endpoints).map((host, i) =>
      targetLabels('__meta_msk_', hostPort(host, port), common, meta, { [indexLabel]: i }),
    )

  const { brokerNodeInfo: broker, controllerNodeInfo: controller } = node
  if (broker) {
    return endpointTargets(broker.endpoints, 'broker_endpoint_index', {
      node_type: 'BROKER',
      ...brokerMeta(broker),
      broker_node_exporter_enabled: isEnabled(exporters?.nodeExporter),
    })
  }
  return controller
    ? endpointTargets(controller.endpoints, 'controller_endpoint_index', { node_type: 'CONTROLLER' })
    : []
}
