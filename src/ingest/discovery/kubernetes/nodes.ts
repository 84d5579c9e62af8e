// Nodes, as targets of the role node and as metadata of pods and endpoints. Source: prometheus
// discovery/kubernetes/node.go.
import { labelsFrom, type Labels } from '../../../core/model/labels.ts'
import { hostPort, merged, sanitized } from '../meta-labels.ts'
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

/**
 * `labels` are attached to targets on the node; `state` and `targets` are only for the role node. `state` has the
 * labels for the node's provider id and conditions. `targets` is the kubelet, or empty if the node has no address.
 */
export type Node = Readonly<{ labels: Labels; state: Labels; targets: readonly Labels[] }>

/** Types of a node's addresses, sorted by preference. */
const addressTypes = ['InternalIP', 'InternalDNS', 'ExternalIP', 'ExternalDNS', 'LegacyHostIP', 'Hostname']

export function readNode(raw: RawObject): Node {
  const { metadata, spec, status } = raw as RawNode
  const addresses = new Map<string, string>()
  for (const { type = '', address = '' } of status?.addresses ?? [])
    if (!addresses.has(type)) addresses.set(type, address)
  const type = addressTypes.find((one) => addresses.has(one))
  const target: Pair[] = [...addresses].map(([kind, address]) => [sanitized(`${prefix}node_address_${kind}`), address])
  if (type !== undefined) {
    const port = status?.daemonEndpoints?.kubeletEndpoint?.Port ?? 0
    target.push(['__address__', hostPort(addresses.get(type)!, port)], ['instance', metadata?.name ?? ''])
  }
  return {
    labels: objectLabels('node', raw),
    state: labelsFrom([
      [`${prefix}node_provider_id`, spec?.providerID ?? ''],
      ...(status?.conditions ?? []).map(({ type: condition = '', status: state = '' }): Pair => [
        `${prefix}node_condition_${sanitized(condition.toLowerCase())}`,
        state.toLowerCase(),
      ]),
    ]),
    targets: type === undefined ? [] : [labelsFrom(target)],
  }
}

export function nodeLabels({ labels, state }: Node): Labels {
  return merged(state, labels)
}
