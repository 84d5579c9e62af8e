// Targets from the objects of a Kubernetes cluster, with one group for each pod, service, node, … Source: prometheus
// discovery/kubernetes.
//
//   collections (pods, services, nodes, …) ─▶ objects that refer to a changed one ─▶ their groups, which are rebuilt together
//
// A group may contain labels of other objects: a pod's group those of its node, an endpoint's those of its pod and of
// the pod's deployment. So the references between objects are tracked, and a change propagates to all objects that
// refer to the changed one, until it reaches those that have targets.
// A collection is the watched copy of all objects of one kind. An object's key is `namespace/name`, or only its name if
// its kind has no namespaces.
import type { Labels } from '../../../core/model/labels.ts'
import { addTo } from '../../../core/base/multi-map.ts'
import type { TargetGroup } from '../../../core/model/target-group.ts'
import type { Timer } from '../../../core/ports/clock.ts'
import { kubernetesAccess } from '../kubernetes/access.ts'
import type { Change, RawObject } from '../kubernetes/collection.ts'
import { readEndpoints, readEndpointSlice, type Endpoints } from '../kubernetes/endpoints.ts'
import { controllerOf, keyPairs, prefix, type Owner } from '../kubernetes/labels.ts'
import { nodeLabels, readNode, type Node } from '../kubernetes/nodes.ts'
import type { Watch } from '../kubernetes/shared.ts'
import { containerLabels, otherPortTargets, podTargets, readPod, type Pod } from '../kubernetes/pods.ts'
import { readIngress, readService, type Ingress, type Service } from '../kubernetes/services.ts'
import { WorkQueue } from '../kubernetes/work-queue.ts'
import { labelsFrom } from '../../../core/model/labels.ts'
import { type KubernetesDiscovery, type KubernetesRole, section } from '../kubernetes/section.ts'
import type { DiscoveryPorts, Mechanism } from '../mechanism.ts'
import { merged } from '../meta-labels.ts'

/** The type of objects in each collection. */
type Objects = {
  pod: Pod
  node: Node
  service: Service
  endpoints: Endpoints
  endpointslice: Endpoints
  ingress: Ingress
  namespace: Labels
  replicaset: Owner | null
  job: Owner | null
}
type Kind = keyof Objects

const kinds: {
  readonly [K in Kind]: Readonly<{
    api: string
    name: string
    metadataOnly?: true
    read: (raw: RawObject) => Objects[K]
  }>
} = {
  pod: { api: 'api/v1', name: 'pods', read: readPod },
  node: { api: 'api/v1', name: 'nodes', read: readNode },
  service: { api: 'api/v1', name: 'services', read: readService },
  endpoints: { api: 'api/v1', name: 'endpoints', read: readEndpoints },
  endpointslice: { api: 'apis/discovery.k8s.io/v1', name: 'endpointslices', read: readEndpointSlice },
  ingress: { api: 'apis/networking.k8s.io/v1', name: 'ingresses', read: readIngress },
  namespace: {
    api: 'api/v1',
    name: 'namespaces',
    metadataOnly: true,
    read: (raw) => labelsFrom(keyPairs('namespace', raw)),
  },
  replicaset: { api: 'apis/apps/v1', name: 'replicasets', metadataOnly: true, read: controllerOf },
  job: { api: 'apis/batch/v1', name: 'jobs', metadataOnly: true, read: controllerOf },
}

/** The wait for further changes, because a rollout or the failure of a node changes many objects. */
const settleMs = 50
/** How long the first groups wait for the lists of other namespaces. */
const firstListsMs = 10_000

export const kubernetesDiscovery = { ...section, open }

function open(options: KubernetesDiscovery, _config: string, ports: DiscoveryPorts): Mechanism {
  const { role } = options
  const { clock, metrics, trouble } = ports
  const access = kubernetesAccess(options, ports)
  const { names, ownNamespace } = options.namespaces
  const namespaces = [...new Set(ownNamespace ? [...names, access.ownNamespace] : names)]
  // The namespaces to watch. '' stands for all of them.
  const everywhere = namespaces.length === 0 ? [''] : namespaces

  /** By `kind/namespace`; `kind/` for all namespaces. */
  const collections = new Map<string, Watch<Objects[Kind]>>()
  /** For each object, the objects that refer to it. All are named `kind/key`. */
  const users = new Map<string, Set<string>>()
  /** The keys of the objects whose groups must be rebuilt. */
  const changed = new WorkQueue(clock, metrics.kubernetes.queue(role))
  /** The number of lists that have neither succeeded nor failed yet. At 0, the first groups are emitted together. */
  let waitingFor = 0
  /** Ends the wait for these lists; null once the wait is over. */
  let firstListsTimer: Timer | null = null
  /**
   * The number of unread lists by namespace, '' for the whole cluster. Groups of a namespace are only emitted when all
   * its lists are read.
   */
  const unread = new Map<string, number>()
  /** Whether all lists that the object's group may need have been read. */
  const isKnown = (key: string): boolean => {
    const namespace = key.slice(0, Math.max(0, key.indexOf('/')))
    return !unread.get('') && !unread.get(namespace)
  }
  let hasEmitted = false
  let timer: Timer | null = null
  let emit: (groups: readonly TargetGroup[]) => void = () => {}

  const get = <K extends Kind>(kind: K, key: string): Objects[K] | undefined => {
    const slash = key.indexOf('/')
    const collection = collections.get(`${kind}/${key.slice(0, Math.max(0, slash))}`) ?? collections.get(`${kind}/`)
    return collection?.get(key) as Objects[K] | undefined
  }

  /** Queues the groups that an object affects: its own, and those of all objects that refer to it, even indirectly. */
  const touch = (id: string): void => {
    if (id.startsWith(`${role}/`)) changed.add(id.slice(role.length + 1))
    for (const user of users.get(id) ?? []) touch(user)
  }
  /** Updates `users` for a changed object. `before` is undefined if it is new, and `now` if it was deleted. */
  const link = (kind: Kind, key: string, before: Objects[Kind] | undefined, now: Objects[Kind] | undefined): void => {
    const id = `${kind}/${key}`
    for (const reference of before === undefined ? [] : references(options, kind, before)) {
      const of = users.get(reference)
      if (of?.delete(id) === true && of.size === 0) users.delete(reference)
    }
    for (const reference of now === undefined ? [] : references(options, kind, now)) {
      addTo(users, reference, id)
    }
  }

  /** Rebuilds and emits the queued groups, and ends the wait for the first lists. */
  const flush = (): void => {
    timer?.cancel()
    firstListsTimer?.cancel()
    timer = firstListsTimer = null
    const groups: TargetGroup[] = []
    changed.work(isKnown, (key) => groups.push({ source: `${role}/${key}`, ...groupOf(options, key, get) }))
    // without a first result, even an empty one, the job's discovery counts as failing
    const isFirstResult = !hasEmitted && unread.values().every((lists) => lists === 0)
    if (groups.length === 0 && !isFirstResult) return
    hasEmitted = true
    emit(groups)
  }

  const watch = (kind: Kind, namespace: string): void => {
    const { api, name, read, metadataOnly = false } = kinds[kind]
    const selector = options.selectors.find((one) => one.role === kind) ?? { label: '', field: '' }
    waitingFor++
    let isWaited = true
    /** Called when the list has succeeded or failed. Only the first call counts for `waitingFor`. */
    const waited = (): void => {
      if (isWaited) waitingFor--
      isWaited = false
      if (waitingFor === 0 || firstListsTimer === null) flush()
    }
    unread.set(namespace, (unread.get(namespace) ?? 0) + 1)
    const wanted = {
      access,
      path: `${api}/${namespace === '' ? '' : `namespaces/${encodeURIComponent(namespace)}/`}${name}`,
      selector: { label: selector.label, field: selector.field },
      metadataOnly,
      read,
      clock,
      log: ports.log,
      userAgent: ports.userAgent,
    }
    const collection = ports.kubernetes.watch<Objects[Kind]>(wanted, {
      changed(change: Change, key: string, before, now) {
        if (kind === role || kind === 'service') metrics.kubernetes.events.labels(kind, change).inc()
        link(kind, key, before, now)
        touch(`${kind}/${key}`)
        // a namespace's labels apply to all its objects; before the first flush, these are all in the queue anyway
        if (kind === 'namespace' && firstListsTimer === null) for (const one of inNamespace(key)) changed.add(one)
        if (firstListsTimer === null) timer ??= clock.after(settleMs, flush)
      },
      synced() {
        unread.set(namespace, unread.get(namespace)! - 1)
        waited()
      },
      // a namespace that may not be read does not delay the others
      failed(why) {
        metrics.kubernetes.failures.inc()
        trouble(wanted.path, `${name}${namespace === '' ? '' : ` in ${namespace}`}: ${why}`)
        waited()
      },
      recovered: () => trouble(wanted.path, null),
    })
    collections.set(`${kind}/${namespace}`, collection)
  }
  const inNamespace = (namespace: string): Iterable<string> =>
    (collections.get(`${role}/${namespace}`) ?? collections.get(`${role}/`))?.keysIn(namespace) ?? []

  return {
    start(to) {
      emit = to
      firstListsTimer = clock.after(firstListsMs, flush)
      for (const [kind, wanted, scope] of watched(options))
        if (wanted) for (const one of scope === 'cluster' ? [''] : everywhere) watch(kind, one)
      for (const collection of collections.values()) collection.start()
    },
    stop() {
      timer?.cancel()
      firstListsTimer?.cancel()
      changed.clear()
      for (const collection of collections.values()) collection.stop()
    },
  }
}

/** The watched objects from which an object takes labels. */
function references({ role, attachMetadata: attach }: KubernetesDiscovery, kind: Kind, value: Objects[Kind]): string[] {
  const found: string[] = []
  if (kind === 'pod') {
    const { node, controller, namespace } = value as Pod
    if (role === 'pod' && attach.node) found.push(`node/${node}`)
    if (controller?.kind === 'ReplicaSet' && attach.deployment) found.push(`replicaset/${namespace}/${controller.name}`)
    if (controller?.kind === 'Job' && attach.cronjob) found.push(`job/${namespace}/${controller.name}`)
  } else if (kind === 'endpoints' || kind === 'endpointslice') {
    const { service, endpoints } = value as Endpoints
    if (service !== '') found.push(`service/${service}`)
    for (const { pod, node } of endpoints) {
      if (pod !== '') found.push(`pod/${pod}`)
      if (attach.node && node !== '') found.push(`node/${node}`)
    }
  }
  return found
}

/** Each kind of object, whether the section needs it, and whether it is watched once or for each namespace. */
function watched({
  role,
  attachMetadata: attach,
}: KubernetesDiscovery): [kind: Kind, wanted: boolean, scope: 'cluster' | 'namespaces'][] {
  const endpoints = role === 'endpoints' || role === 'endpointslice'
  const pods = endpoints || role === 'pod'
  return [
    [role, role !== 'node', 'namespaces'],
    ['service', endpoints, 'namespaces'],
    ['pod', endpoints, 'namespaces'],
    ['replicaset', pods && attach.deployment, 'namespaces'],
    ['job', pods && attach.cronjob, 'namespaces'],
    ['node', role === 'node' || (pods && attach.node), 'cluster'],
    ['namespace', role !== 'node' && attach.namespace, 'cluster'],
  ]
}

type Get = <K extends Kind>(kind: K, key: string) => Objects[K] | undefined
type Group = Pick<TargetGroup, 'labels' | 'targets'>
/** An empty group, which removes the object's earlier targets. */
const noGroup: Group = { labels: [], targets: [] }

function groupOf(options: KubernetesDiscovery, key: string, get: Get): Group {
  const { role } = options
  const namespace = get('namespace', key.slice(0, Math.max(0, key.indexOf('/')))) ?? []
  if (role === 'node') {
    const node = get('node', key)
    return node === undefined ? noGroup : { labels: nodeLabels(node), targets: node.targets }
  }
  if (role === 'service' || role === 'ingress') {
    const found = get(role, key)
    return found === undefined ? noGroup : { labels: merged(found.labels, namespace), targets: found.targets }
  }
  if (role === 'endpoints' || role === 'endpointslice') {
    const found = get(role, key)
    return found === undefined ? noGroup : endpointsGroup(found, role, options, namespace, get)
  }
  const pod = get('pod', key)
  // null if nodes are not attached, undefined if they are but the pod's node is unknown.
  const node = pod !== undefined && options.attachMetadata.node ? get('node', pod.node) : null
  // a selector for nodes excludes pods on other nodes
  if (pod === undefined || node === undefined) return noGroup
  const ownNamespace = labelsFrom([[`${prefix}namespace`, pod.namespace]])
  return {
    labels: merged(podLabels(pod, options, get), ownNamespace, node?.labels ?? [], namespace),
    targets: podTargets(pod),
  }
}

/** The pod's labels, and the names of the deployment or job that created it. */
function podLabels(
  { namespace, controller, labels }: Pod,
  { attachMetadata: attach }: KubernetesDiscovery,
  get: Get,
): Labels {
  const more: [string, string][] = []
  if (controller?.kind === 'ReplicaSet' && attach.deployment) {
    const owner = get('replicaset', `${namespace}/${controller.name}`)
    if (owner?.kind === 'Deployment') more.push([`${prefix}pod_deployment_name`, owner.name])
  } else if (controller?.kind === 'Job') {
    if (attach.job) more.push([`${prefix}pod_job_name`, controller.name])
    const owner = attach.cronjob ? get('job', `${namespace}/${controller.name}`) : null
    if (owner?.kind === 'CronJob') more.push([`${prefix}pod_cronjob_name`, owner.name])
  }
  return merged(labels, labelsFrom(more))
}

function endpointsGroup(
  { labels, service: serviceKey, addressType, endpoints }: Endpoints,
  role: KubernetesRole,
  options: KubernetesDiscovery,
  namespace: Labels,
  get: Get,
): Group {
  const service = serviceKey === '' ? undefined : get('service', serviceKey)
  // this slice has the same pods with their secondary address
  if (role === 'endpointslice' && (service?.primaryFamily ?? '') !== '' && service!.primaryFamily !== addressType)
    return noGroup
  const targets: Labels[] = []
  /** The ports of each pod that endpoints contain. */
  const named = new Map<string, Set<number | undefined>>()
  for (const endpoint of endpoints) {
    const node = options.attachMetadata.node && endpoint.node !== '' ? get('node', endpoint.node) : undefined
    const pod = endpoint.pod === '' ? undefined : get('pod', endpoint.pod)
    if (pod === undefined) {
      targets.push(merged(endpoint.labels, node?.labels ?? []))
      continue
    }
    const container = Object.entries(containerLabels(pod, endpoint.port, endpoint.protocol))
    const ofContainer = labelsFrom(container.map(([name, value]) => [prefix + name, value]))
    targets.push(merged(endpoint.labels, node?.labels ?? [], podLabels(pod, options, get), ofContainer))
    addTo(named, endpoint.pod, endpoint.port)
  }
  for (const [key, ports] of named) {
    const pod = get('pod', key)!
    const own = podLabels(pod, options, get)
    for (const target of otherPortTargets(pod, ports)) targets.push(merged(target, own))
  }
  return { labels: merged(labels, service?.labels ?? [], namespace), targets }
}
