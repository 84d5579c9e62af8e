// Targets from the objects of a Kubernetes cluster, with one group for each pod, service, node, … Source: prometheus
// discovery/kubernetes.
//
//   collections (pods, services, …) ─▶ objects that refer to a changed one ─▶ their groups, rebuilt together
//
// A group may contain labels of other objects: a pod's group those of its node, an endpoint's those of its pod and of
// the pod's deployment. So the references between objects are tracked, and a change propagates to all objects that
// refer to the changed one, until it reaches those that have targets.
// A collection is the watched copy of all objects of one kind. It begins with a list of these objects, which is read
// from the server. An object's key is `namespace/name`, or only its name if its kind has no namespaces. Its id is
// `kind/key`.
import type { Labels } from '../../../core/model/labels.ts'
import { addTo } from '../../../core/base/multi-map.ts'
import type { TargetGroup } from '../../../core/model/target-group.ts'
import type { Timer } from '../../../core/ports/clock.ts'
import { kubernetesAccess } from '../kubernetes/access.ts'
import type { Change, RawObject } from '../kubernetes/collection.ts'
import { readEndpoints, readEndpointSlice, type Endpoints } from '../kubernetes/endpoints.ts'
import { controllerOf, labelAndAnnotationPairs, prefix, type Owner } from '../kubernetes/labels.ts'
import { nodeLabels, readNode, type Node } from '../kubernetes/nodes.ts'
import type { Watch } from '../kubernetes/shared.ts'
import { containerLabels, otherPortTargets, podTargets, readPod, type Pod } from '../kubernetes/pods.ts'
import { readIngress, readService, type Ingress, type Service } from '../kubernetes/services.ts'
import { WorkQueue } from '../kubernetes/work-queue.ts'
import { labelsFrom } from '../../../core/model/labels.ts'
import { type KubernetesDiscovery, type KubernetesRole, section } from '../kubernetes/section.ts'
import type { DiscoveryPorts, Mechanism } from '../mechanism.ts'
import { mergeLabelSets } from '../meta-labels.ts'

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

/** For each kind: its path in the API, and the function that converts its objects. */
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
    read: (raw) => labelsFrom(labelAndAnnotationPairs('namespace', raw)),
  },
  replicaset: { api: 'apis/apps/v1', name: 'replicasets', metadataOnly: true, read: controllerOf },
  job: { api: 'apis/batch/v1', name: 'jobs', metadataOnly: true, read: controllerOf },
}

/** The wait for further changes, because a rollout or the failure of a node changes many objects. */
const settleMs = 50
/** How long the first groups wait for the lists of other namespaces. */
const firstListsMs = 10_000
/** Stands for all namespaces, and is also the namespace of objects that have none, such as nodes. */
const wholeCluster = ''

export const kubernetesDiscovery = { ...section, open }

function open(options: KubernetesDiscovery, _configName: string, ports: DiscoveryPorts): Mechanism {
  const { role } = options
  const { clock, metrics, trouble } = ports
  const access = kubernetesAccess(options, ports)
  const { names, ownNamespace } = options.namespaces
  const configuredNamespaces = [...new Set(ownNamespace ? [...names, access.ownNamespace] : names)]
  const watchedNamespaces = configuredNamespaces.length === 0 ? [wholeCluster] : configuredNamespaces

  /** By `kind/namespace`. */
  const collections = new Map<string, Watch<Objects[Kind]>>()
  /** For the id of each object, the ids of the objects that refer to it. */
  const referrers = new Map<string, Set<string>>()
  /** The keys of the objects whose groups must be rebuilt. */
  const queue = new WorkQueue(clock, metrics.kubernetes.queue(role))
  /** The number of lists that have neither succeeded nor failed yet. At 0, the first groups are emitted together. */
  let pendingListCount = 0
  /** Ends the wait for these lists; null once the wait is over. */
  let firstListsTimer: Timer | null = null
  /** The number of unread lists by namespace. Groups of a namespace are only emitted when all its lists are read. */
  const unreadLists = new Map<string, number>()
  const hasUnreadLists = (namespace: string): boolean => (unreadLists.get(namespace) ?? 0) !== 0
  /** Whether all lists that the object's group may need have been read. */
  const areListsRead = (key: string): boolean => !hasUnreadLists(wholeCluster) && !hasUnreadLists(namespaceOf(key))
  let hasEmitted = false
  let settleTimer: Timer | null = null
  let emit: (groups: readonly TargetGroup[]) => void = () => {}

  const findCollection = (kind: Kind, namespace: string): Watch<Objects[Kind]> | undefined =>
    collections.get(`${kind}/${namespace}`) ?? collections.get(`${kind}/${wholeCluster}`)
  const get = <K extends Kind>(kind: K, key: string): Objects[K] | undefined =>
    findCollection(kind, namespaceOf(key))?.get(key) as Objects[K] | undefined

  /** Queues the groups that an object affects: its own, and those of all objects that refer to it, even indirectly. */
  const queueAffected = (id: string): void => {
    // The objects that have groups are those whose kind is the section's role
    const rolePrefix = `${role}/`
    if (id.startsWith(rolePrefix)) queue.add(id.slice(rolePrefix.length))
    for (const referrer of referrers.get(id) ?? []) queueAffected(referrer)
  }

  /** `before` is undefined if the object is new, and `now` if it was deleted. */
  const updateReferrers = (
    kind: Kind,
    key: string,
    before: Objects[Kind] | undefined,
    now: Objects[Kind] | undefined,
  ): void => {
    const id = `${kind}/${key}`
    const oldReferences = before === undefined ? [] : referencedIds(options, kind, before)
    for (const reference of oldReferences) {
      const ids = referrers.get(reference)
      ids?.delete(id)
      if (ids?.size === 0) referrers.delete(reference)
    }
    const newReferences = now === undefined ? [] : referencedIds(options, kind, now)
    for (const reference of newReferences) addTo(referrers, reference, id)
  }

  /** Rebuilds and emits the queued groups, and ends the wait for the first lists. */
  const flush = (): void => {
    settleTimer?.cancel()
    firstListsTimer?.cancel()
    settleTimer = null
    firstListsTimer = null

    const groups: TargetGroup[] = []
    queue.drain(areListsRead, (key) => groups.push({ source: `${role}/${key}`, ...buildGroup(options, key, get) }))
    // Without a first result, even an empty one, the job's discovery counts as failing
    const isFirstResult = !hasEmitted && unreadLists.values().every((lists) => lists === 0)
    if (groups.length === 0 && !isFirstResult) return
    hasEmitted = true
    emit(groups)
  }

  const watch = (kind: Kind, namespace: string): void => {
    const { api, name, read, metadataOnly = false } = kinds[kind]
    const selector = options.selectors.find((candidate) => candidate.role === kind) ?? { label: '', field: '' }
    pendingListCount++
    let isPending = true
    /** Called when the list has succeeded or failed. Only the first call counts for `pendingListCount`. */
    const stopWaiting = (): void => {
      if (isPending) pendingListCount--
      isPending = false
      if (pendingListCount === 0 || firstListsTimer === null) flush()
    }
    unreadLists.set(namespace, (unreadLists.get(namespace) ?? 0) + 1)

    const namespacePath = namespace === wholeCluster ? '' : `namespaces/${encodeURIComponent(namespace)}/`
    const request = {
      access,
      path: `${api}/${namespacePath}${name}`,
      selector: { label: selector.label, field: selector.field },
      metadataOnly,
      read,
      clock,
      log: ports.log,
      userAgent: ports.userAgent,
    }
    const collection = ports.kubernetes.watch<Objects[Kind]>(request, {
      changed(change: Change, key: string, before, now) {
        if (kind === role || kind === 'service') metrics.kubernetes.events.labels(kind, change).inc()
        updateReferrers(kind, key, before, now)
        queueAffected(`${kind}/${key}`)

        // While the first lists are awaited, all objects are in the queue anyway, and the end of the wait flushes it
        if (firstListsTimer !== null) return
        // A namespace's labels apply to all its objects
        if (kind === 'namespace')
          for (const objectKey of findCollection(role, key)?.keysIn(key) ?? []) queue.add(objectKey)
        settleTimer ??= clock.after(settleMs, flush)
      },
      synced() {
        unreadLists.set(namespace, unreadLists.get(namespace)! - 1)
        stopWaiting()
      },
      // A failure also ends the wait, so that a namespace that may not be read does not delay the others
      failed(reason) {
        metrics.kubernetes.failures.inc()
        const subject = namespace === wholeCluster ? name : `${name} in ${namespace}`
        trouble(request.path, `${subject}: ${reason}`)
        stopWaiting()
      },
      recovered: () => trouble(request.path, null),
    })
    collections.set(`${kind}/${namespace}`, collection)
  }

  return {
    start(emitGroups) {
      emit = emitGroups
      firstListsTimer = clock.after(firstListsMs, flush)
      for (const kind of neededKinds(options)) {
        const hasNamespaces = kind !== 'node' && kind !== 'namespace'
        for (const namespace of hasNamespaces ? watchedNamespaces : [wholeCluster]) watch(kind, namespace)
      }
      for (const collection of collections.values()) collection.start()
    },
    stop() {
      settleTimer?.cancel()
      firstListsTimer?.cancel()
      queue.clear()
      for (const collection of collections.values()) collection.stop()
    },
  }
}

function namespaceOf(key: string): string {
  const slash = key.indexOf('/')
  return slash === -1 ? wholeCluster : key.slice(0, slash)
}

/** The watched objects from which an object takes labels. */
function referencedIds(
  { role, attachMetadata: attach }: KubernetesDiscovery,
  kind: Kind,
  value: Objects[Kind],
): string[] {
  const ids: string[] = []
  if (kind === 'pod') {
    const { node, controller, namespace } = value as Pod
    if (role === 'pod' && attach.node) ids.push(`node/${node}`)
    if (controller?.kind === 'ReplicaSet' && attach.deployment) ids.push(`replicaset/${namespace}/${controller.name}`)
    if (controller?.kind === 'Job' && attach.cronjob) ids.push(`job/${namespace}/${controller.name}`)
  } else if (kind === 'endpoints' || kind === 'endpointslice') {
    const { service, endpoints } = value as Endpoints
    if (service !== '') ids.push(`service/${service}`)
    for (const { pod, node } of endpoints) {
      if (pod !== '') ids.push(`pod/${pod}`)
      if (attach.node && node !== '') ids.push(`node/${node}`)
    }
  }
  return ids
}

/** The kinds of objects that the section must watch. */
function neededKinds({ role, attachMetadata: attach }: KubernetesDiscovery): Kind[] {
  const hasEndpoints = role === 'endpoints' || role === 'endpointslice'
  const hasPods = hasEndpoints || role === 'pod'

  const needed: Kind[] = [role]
  if (hasEndpoints) needed.push('service', 'pod')
  if (hasPods && attach.deployment) needed.push('replicaset')
  if (hasPods && attach.cronjob) needed.push('job')
  if (hasPods && attach.node) needed.push('node')
  if (role !== 'node' && attach.namespace) needed.push('namespace')
  return needed
}

type GetObject = <K extends Kind>(kind: K, key: string) => Objects[K] | undefined
type Group = Pick<TargetGroup, 'labels' | 'targets'>
/** An empty group, which removes the object's earlier targets. */
const noGroup: Group = { labels: [], targets: [] }

function buildGroup(options: KubernetesDiscovery, key: string, get: GetObject): Group {
  const { role } = options
  const namespaceLabels = get('namespace', namespaceOf(key)) ?? []
  if (role === 'node') {
    const node = get('node', key)
    return node === undefined ? noGroup : { labels: nodeLabels(node), targets: node.targets }
  }
  if (role === 'service' || role === 'ingress') {
    const object = get(role, key)
    if (object === undefined) return noGroup
    return { labels: mergeLabelSets(object.labels, namespaceLabels), targets: object.targets }
  }
  if (role === 'endpoints' || role === 'endpointslice') {
    const endpoints = get(role, key)
    return endpoints === undefined ? noGroup : endpointsGroup(endpoints, role, options, namespaceLabels, get)
  }

  const pod = get('pod', key)
  if (pod === undefined) return noGroup
  const attachesNode = options.attachMetadata.node
  const node = attachesNode ? get('node', pod.node) : undefined
  // A selector for nodes hides other nodes, and so also excludes the pods on them
  if (attachesNode && node === undefined) return noGroup

  const namespaceName = labelsFrom([[`${prefix}namespace`, pod.namespace]])
  return {
    labels: mergeLabelSets(podLabels(pod, options, get), namespaceName, node?.labels ?? [], namespaceLabels),
    targets: podTargets(pod),
  }
}

/** The pod's labels, and the names of the deployment or job that created it. */
function podLabels(
  { namespace, controller, labels }: Pod,
  { attachMetadata: attach }: KubernetesDiscovery,
  get: GetObject,
): Labels {
  const ownerPairs: [string, string][] = []
  if (controller?.kind === 'ReplicaSet' && attach.deployment) {
    const owner = get('replicaset', `${namespace}/${controller.name}`)
    if (owner?.kind === 'Deployment') ownerPairs.push([`${prefix}pod_deployment_name`, owner.name])
  } else if (controller?.kind === 'Job') {
    if (attach.job) ownerPairs.push([`${prefix}pod_job_name`, controller.name])
    const owner = attach.cronjob ? get('job', `${namespace}/${controller.name}`) : null
    if (owner?.kind === 'CronJob') ownerPairs.push([`${prefix}pod_cronjob_name`, owner.name])
  }
  return mergeLabelSets(labels, labelsFrom(ownerPairs))
}

function endpointsGroup(
  { labels, service: serviceKey, addressType, endpoints }: Endpoints,
  role: KubernetesRole,
  options: KubernetesDiscovery,
  namespaceLabels: Labels,
  get: GetObject,
): Group {
  const service = serviceKey === '' ? undefined : get('service', serviceKey)
  // A dual-stack service has slices for both address families, with the same pods. Only the primary family is used
  const primaryFamily = service?.primaryFamily ?? ''
  const isSecondaryFamily = primaryFamily !== '' && primaryFamily !== addressType
  if (role === 'endpointslice' && isSecondaryFamily) return noGroup

  const targets: Labels[] = []
  /** The ports of each pod that endpoints contain. */
  const portsByPod = new Map<string, Set<number | undefined>>()
  for (const endpoint of endpoints) {
    const node = options.attachMetadata.node && endpoint.node !== '' ? get('node', endpoint.node) : undefined
    const pod = endpoint.pod === '' ? undefined : get('pod', endpoint.pod)
    if (pod === undefined) {
      targets.push(mergeLabelSets(endpoint.labels, node?.labels ?? []))
      continue
    }
    const container = Object.entries(containerLabels(pod, endpoint.port, endpoint.protocol))
    const containerMeta = labelsFrom(container.map(([name, value]) => [prefix + name, value]))
    targets.push(mergeLabelSets(endpoint.labels, node?.labels ?? [], podLabels(pod, options, get), containerMeta))
    addTo(portsByPod, endpoint.pod, endpoint.port)
  }

  // Ports of these pods that no endpoint contains become targets too
  for (const [key, ports] of portsByPod) {
    const pod = get('pod', key)!
    const podMeta = podLabels(pod, options, get)
    for (const target of otherPortTargets(pod, ports)) targets.push(mergeLabelSets(target, podMeta))
  }
  return { labels: mergeLabelSets(labels, service?.labels ?? [], namespaceLabels), targets }
}
