// Pods, for the roles pod, endpoints and endpointslice. Source: prometheus discovery/kubernetes/pod.go.
import type { Labels } from '../../../core/model/labels.ts'
import { hostPort } from '../meta-labels.ts'
import type { RawObject } from './collection.ts'
import { controllerOf, objectLabels, prefix, targetLabels, type Owner, type Pair } from './labels.ts'

type RawContainer = Readonly<{
  name?: string
  image?: string
  ports?: readonly Readonly<{ name?: string; containerPort?: number; protocol?: string }>[]
}>
type RawContainerStatus = Readonly<{ name?: string; containerID?: string }>
type RawPod = RawObject &
  Readonly<{
    spec?: Readonly<{
      nodeName?: string
      containers?: readonly RawContainer[]
      initContainers?: readonly RawContainer[]
    }>
    status?: Readonly<{
      podIP?: string
      hostIP?: string
      phase?: string
      conditions?: readonly Readonly<{ type?: string; status?: string }>[]
      containerStatuses?: readonly RawContainerStatus[]
      initContainerStatuses?: readonly RawContainerStatus[]
    }>
  }>

export type Container = Readonly<{
  name: string
  image: string
  id: string
  isInit: boolean
  ports: readonly Readonly<{ name: string; number: number; protocol: string }>[]
}>
export type Pod = Readonly<{
  namespace: string
  /** '' while the pod starts, and after its eviction. */
  ip: string
  /** The name of the pod's node; '' if it has none yet. */
  node: string
  controller: Owner | null
  labels: Labels
  containers: readonly Container[]
}>

export function readPod(raw: RawObject): Pod {
  const { metadata, spec, status } = raw as RawPod
  const namespace = metadata?.namespace ?? ''
  const controller = controllerOf(raw)
  const ready = status?.conditions?.find(({ type }) => type === 'Ready')?.status ?? 'Unknown'
  const podMeta: Record<string, string | undefined> = {
    pod_ip: status?.podIP,
    pod_ready: ready.toLowerCase(),
    pod_phase: status?.phase,
    pod_node_name: spec?.nodeName,
    pod_host_ip: status?.hostIP,
    pod_uid: metadata?.uid,
    pod_controller_kind: controller?.kind,
    pod_controller_name: controller?.name,
  }
  const metaPairs = Object.entries(podMeta).map(([name, value]): Pair => [prefix + name, value ?? ''])
  return {
    namespace,
    ip: status?.podIP ?? '',
    node: spec?.nodeName ?? '',
    controller,
    labels: objectLabels('pod', raw, metaPairs),
    containers: [
      ...readContainers(spec?.containers, status?.containerStatuses, { isInit: false }),
      ...readContainers(spec?.initContainers, status?.initContainerStatuses, { isInit: true }),
    ],
  }
}

function readContainers(
  containers: readonly RawContainer[] | undefined,
  statuses: readonly RawContainerStatus[] = [],
  { isInit }: Pick<Container, 'isInit'>,
): Container[] {
  return (containers ?? []).map(({ name = '', image = '', ports = [] }) => ({
    name,
    image,
    id: statuses.find((status) => status.name === name)?.containerID ?? '',
    isInit,
    ports: ports.map((port) => ({
      name: port.name ?? '',
      number: port.containerPort ?? 0,
      protocol: port.protocol ?? '',
    })),
  }))
}

/** One target for each port of each container; a container without ports has one target without a port. */
export function podTargets({ ip, containers }: Pod): Labels[] {
  if (ip === '') return []
  return containers.flatMap(({ name, image, id, isInit, ports }) => {
    const container = {
      pod_container_name: name,
      pod_container_id: id,
      pod_container_image: image,
      pod_container_init: String(isInit),
    }
    if (ports.length === 0) return [targetLabels(ip, container)]
    return ports.map((port) =>
      targetLabels(hostPort(ip, port.number), {
        ...container,
        pod_container_port_name: port.name,
        pod_container_port_number: String(port.number),
        pod_container_port_protocol: port.protocol,
      }),
    )
  })
}

/**
 * Labels of the container that serves an endpoint's port; of several containers, the last one. Empty if no container
 * has the port. `protocol` is the endpoint's, or null to use that of the container's port.
 */
export function containerLabels(
  { containers }: Pod,
  portNumber: number | undefined,
  protocol: string | null,
): Record<string, string> {
  let labels: Record<string, string> = {}
  for (const container of containers) {
    const port = container.ports.find((candidate) => candidate.number === portNumber)
    if (port !== undefined) labels = portLabels(container, port, protocol ?? port.protocol)
  }
  return labels
}

/** Targets for the ports of a pod that no endpoint contains. */
export function otherPortTargets({ ip, containers }: Pod, endpointPorts: ReadonlySet<number | undefined>): Labels[] {
  if (ip === '') return []
  return containers.flatMap((container) =>
    container.ports
      .filter(({ number }) => !endpointPorts.has(number))
      .map((port) => targetLabels(hostPort(ip, port.number), portLabels(container, port, port.protocol))),
  )
}

function portLabels(
  { name, image, isInit }: Container,
  port: Container['ports'][number],
  protocol: string,
): Record<string, string> {
  return {
    pod_container_name: name,
    pod_container_image: image,
    pod_container_port_name: port.name,
    pod_container_port_number: String(port.number),
    pod_container_port_protocol: protocol,
    pod_container_init: String(isInit),
  }
}
