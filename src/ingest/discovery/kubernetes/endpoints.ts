// Endpoints and endpoint slices: the addresses of services. Source: prometheus discovery/kubernetes, endpoints.go and
// endpointslice.go.
import type { Labels } from '../../../core/model/labels.ts'
import { hostPort, sanitized } from '../meta-labels.ts'
import type { RawObject } from './collection.ts'
import { objectLabels, prefix, targetLabels } from './labels.ts'

type Reference = Readonly<{ kind?: string; namespace?: string; name?: string }>
type RawAddress = Readonly<{ ip?: string; hostname?: string; nodeName?: string; targetRef?: Reference }>
type RawEndpoints = RawObject &
  Readonly<{
    subsets?: readonly Readonly<{
      addresses?: readonly RawAddress[]
      notReadyAddresses?: readonly RawAddress[]
      ports?: readonly Readonly<{ name?: string; port?: number; protocol?: string }>[]
    }>[]
  }>
type RawSlicePort = Readonly<{ name?: string; port?: number; protocol?: string; appProtocol?: string }>
type RawSliceEndpoint = Readonly<{
  addresses?: readonly string[]
  conditions?: Readonly<{ ready?: boolean; serving?: boolean; terminating?: boolean }>
  hostname?: string
  targetRef?: Reference
  nodeName?: string
  zone?: string
  deprecatedTopology?: Readonly<Record<string, string>>
}>
type RawSlice = RawObject &
  Readonly<{
    addressType?: string
    ports?: readonly RawSlicePort[] | null
    endpoints?: readonly RawSliceEndpoint[] | null
  }>

/**
 * One address and port. `pod` and `node` are the keys of the pod and node behind the address, '' if unknown. A pod's
 * key is `namespace/name`, and a node's key is its name.
 */
export type Endpoint = Readonly<{
  labels: Labels
  /** Undefined if an endpoint slice gives no port number. */
  port: number | undefined
  /** Takes precedence over the protocol of the container's port; null if missing. */
  protocol: string | null
  pod: string
  node: string
}>
/** One Endpoints or EndpointSlice object. Its `labels` apply to all its endpoints. */
export type Endpoints = Readonly<{
  namespace: string
  labels: Labels
  /** The key of the service, '' for none. */
  service: string
  /** IPv4, IPv6 or FQDN; '' for an Endpoints object, which contains all types. */
  addressType: string
  endpoints: readonly Endpoint[]
}>

const podKey = (reference: Reference | undefined): string =>
  reference?.kind === 'Pod' ? `${reference.namespace ?? ''}/${reference.name ?? ''}` : ''

export function readEndpoints(raw: RawObject): Endpoints {
  const { metadata, subsets = [] } = raw as RawEndpoints
  const { namespace = '', name = '' } = metadata ?? {}
  const endpoints: Endpoint[] = []
  for (const { addresses = [], notReadyAddresses = [], ports = [] } of subsets) {
    for (const { name: portName, port = 0, protocol = '' } of ports) {
      const addEndpoint = (
        { ip = '', hostname, nodeName, targetRef }: RawAddress,
        { isReady }: Readonly<{ isReady: boolean }>,
      ): void => {
        const labels = targetLabels(hostPort(ip, port), {
          endpoint_port_name: portName,
          endpoint_port_protocol: protocol,
          endpoint_ready: String(isReady),
          endpoint_address_target_kind: targetRef?.kind,
          endpoint_address_target_name: targetRef?.name,
          endpoint_node_name: nodeName,
          endpoint_hostname: hostname,
        })
        const referencedNode = targetRef?.kind === 'Node' ? targetRef.name : undefined
        const node = nodeName ?? referencedNode ?? ''
        endpoints.push({ labels, port, protocol, pod: podKey(targetRef), node })
      }
      for (const address of addresses) addEndpoint(address, { isReady: true })
      for (const address of notReadyAddresses) addEndpoint(address, { isReady: false })
    }
  }
  const labels = objectLabels('endpoints', raw, [[`${prefix}namespace`, namespace]])
  return { namespace, labels, service: `${namespace}/${name}`, addressType: '', endpoints }
}

export function readEndpointSlice(raw: RawObject): Endpoints {
  const { metadata, addressType = '', ports, endpoints } = raw as RawSlice
  const namespace = metadata?.namespace ?? ''
  const service = metadata?.labels?.['kubernetes.io/service-name']
  return {
    namespace,
    labels: objectLabels('endpointslice', raw, [
      [`${prefix}namespace`, namespace],
      [`${prefix}endpointslice_address_type`, addressType],
    ]),
    service: service === undefined ? '' : `${namespace}/${service}`,
    addressType,
    endpoints: (endpoints ?? []).flatMap((endpoint) => readSliceEndpoint(endpoint, ports ?? [])),
  }
}

/** Returns one endpoint for each combination of port and address. */
function readSliceEndpoint(raw: RawSliceEndpoint, ports: readonly RawSlicePort[]): Endpoint[] {
  const { addresses = [], conditions, hostname, targetRef, nodeName, zone, deprecatedTopology } = raw
  const meta: Record<string, string | undefined> = {
    endpointslice_endpoint_conditions_ready: optionalText(conditions?.ready),
    endpointslice_endpoint_conditions_serving: optionalText(conditions?.serving),
    endpointslice_endpoint_conditions_terminating: optionalText(conditions?.terminating),
    endpointslice_endpoint_hostname: hostname,
    endpointslice_endpoint_node_name: nodeName,
    endpointslice_endpoint_zone: zone,
    endpointslice_address_target_kind: targetRef?.kind,
    endpointslice_address_target_name: targetRef?.name,
  }
  for (const [key, value] of Object.entries(deprecatedTopology ?? {})) {
    meta[`endpointslice_endpoint_topology_${sanitized(key)}`] = value
    meta[`endpointslice_endpoint_topology_present_${sanitized(key)}`] = 'true'
  }

  const node = (targetRef?.kind === 'Node' ? targetRef.name : nodeName) ?? ''
  return ports.flatMap(({ name, port, protocol, appProtocol }) =>
    addresses.map((address) => ({
      labels: targetLabels(port === undefined ? address : hostPort(address, port), {
        ...meta,
        endpointslice_port_name: name,
        endpointslice_port_protocol: protocol,
        endpointslice_port: optionalText(port),
        endpointslice_port_app_protocol: appProtocol,
      }),
      port,
      protocol: null,
      pod: podKey(targetRef),
      node,
    })),
  )
}

const optionalText = (value: boolean | number | undefined): string | undefined =>
  value === undefined ? undefined : String(value)
