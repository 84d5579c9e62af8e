// Nodes, as targets of the role node and as metadata of pods and endpoints. Source: prometheus
// discovery/kubernetes/node.go.
import { labelsFrom, type Labels } from '../../../core/model/labels.ts'
import { hostPort, mergeLabelSets, sanitized } from '../meta-labels.ts'
import type { RawObject } from './collection.ts'
import { objectLabels, prefix, type Pair } from './labels.ts'

type RawNode = RawObject &
  Readonly<{
    spec?: Readonly<{ providerID?: string }>
    status?: Readonly<{
      addresses?: readonly Readonly<{ type?: string; address?: string }>[]
      conditions?: readonly Readonly<{ type?: string; status?: string }>[]
      daemonEndpoints?: Readonly<{ kubeletEndpoint?: Readonly<{ Port?: number }> }>
    }>
  }>

export type Node = Readonly<{
  /** These are also attached to other targets on the node. */
  labels: Labels
  /** The node's provider id and conditions, only for the role node. */
  statusLabels: Labels
  /** For the role node: the kubelet, or nothing if the node has no address. */
  targets: readonly Labels[]
}>

/** Types of a node's addresses, sorted by preference. */
const addressTypes = ['InternalIP', 'InternalDNS', 'ExternalIP', 'ExternalDNS', 'LegacyHostIP', 'Hostname']

export function readNode(raw: RawObject): Node {
  const { spec, status } = raw as RawNode
  const conditions = (status?.conditions ?? []).map(({ type = '', status: value = '' }): Pair => [
    `${prefix}node_condition_${sanitized(type.toLowerCase())}`,
    value.toLowerCase(),
  ])
  return {
    labels: objectLabels('node', raw),
    statusLabels: labelsFrom([[`${prefix}node_provider_id`, spec?.providerID ?? ''], ...conditions]),
    targets: kubeletTargets(raw as RawNode),
  }
}

function kubeletTargets({ metadata, status }: RawNode): Labels[] {
  const firstAddressByType = new Map<string, string>()
  for (const { type = '', address = '' } of status?.addresses ?? [])
    if (!firstAddressByType.has(type)) firstAddressByType.set(type, address)
  const preferredType = addressTypes.find((type) => firstAddressByType.has(type))
  if (preferredType === undefined) return []

  const pairs = Array.from(firstAddressByType, ([type, address]): Pair => [
    sanitized(`${prefix}node_address_${type}`),
    address,
  ])
  const port = status?.daemonEndpoints?.kubeletEndpoint?.Port ?? 0
  pairs.push(
    ['__address__', hostPort(firstAddressByType.get(preferredType)!, port)],
    ['instance', metadata?.name ?? ''],
  )
  return [labelsFrom(pairs)]
}

export function nodeLabels({ labels, statusLabels }: Node): Labels {
  return mergeLabelSets(statusLabels, labels)
}
