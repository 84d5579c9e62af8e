// Members of services that register in ZooKeeper: Finagle's and Aurora's serversets, Airbnb's Nerve.
// Nodes are watched, so changes are known immediately.
// Source: prometheus discovery/zookeeper, util/treecache.
//
//   connect to the next server ─▶ read all nodes below the paths ─▶ wait for a change ─▶ read the changed nodes ─┐
//          ▲                                                              └──────────────────────────────────────┘
//          └── the connection is lost: targets are kept until all nodes have been read again
//
// A node here is an entry of ZooKeeper's tree, with a path and data.
import { messageOf, PromhiveError } from '../../../core/base/errors.ts'
import { decodeUtf8LikeGo, parseJsonText } from '../../../core/base/text-file.ts'
import { address, alwaysPrinted, duration, field, list, text, type Report } from '../../../core/schema/schema.ts'
import type { Labels } from '../../../core/model/labels.ts'
import type { TargetGroup } from '../../../core/model/target-group.ts'
import { discoverySection, type OptionsOf, plainOptions } from '../section.ts'
import type { Found as NodeData } from '../zookeeper/tree.ts'
import { wholeSection, type DiscoveryPorts, type Mechanism } from '../mechanism.ts'
import { hostPort, prefixKeys, targetLabels } from '../meta-labels.ts'
import { pause } from '../../../core/ports/pause.ts'
import { nextWaitMs } from '../../../core/base/back-off.ts'

const fields = {
  servers: alwaysPrinted(list(address())),
  paths: alwaysPrinted(list(text())),
  timeout: field(duration(), 10_000),
}
const checkSection =
  (kind: string) =>
  (value: Readonly<{ servers: readonly string[]; paths: readonly string[] }>, report: Report): void => {
    if (value.servers.length === 0) report('servers', `${kind} SD config must contain at least one Zookeeper server`)
    if (value.paths.length === 0) report('paths', `${kind} SD config must contain at least one path`)
    const relativePath = value.paths.find((path) => !path.startsWith('/'))
    if (relativePath !== undefined) report('paths', `${kind} SD config paths must begin with '/': ${relativePath}`)
  }

const serverset = discoverySection('serverset', {
  goType: 'zookeeper.ServersetSDConfig',
  fields,
  check: checkSection('serverset'),
  options: plainOptions,
})
type ServersetDiscovery = OptionsOf<typeof serverset>
export const serversetDiscovery = { ...serverset, open: openServerset }

const nerve = discoverySection('nerve', {
  goType: 'zookeeper.NerveSDConfig',
  fields,
  check: checkSection('nerve'),
  options: plainOptions,
})
type NerveDiscovery = OptionsOf<typeof nerve>
export const nerveDiscovery = { ...nerve, open: openNerve }

type Emit = Parameters<Mechanism['start']>[0]
/** Converts the JSON data of the ZooKeeper node at `path` to a target. */
type MemberToTarget = (member: Fields, path: string) => Labels

const retryMsMin = 1_000
const retryMsMax = 10_000

function openServerset(options: ServersetDiscovery, configName: string, ports: DiscoveryPorts): Mechanism {
  return zookeeperDiscovery(options, configName, ports, (member, path) => {
    const { host, port } = readEndpoint(member.fields('serviceEndpoint'))
    const additionalEndpoints = Object.entries(member.fields('additionalEndpoints').all()).map(
      ([name, fields]) => [name, readEndpoint(fields)] as const,
    )
    return targetLabels(
      '__meta_serverset_',
      hostPort(host, port),
      { path, endpoint_host: host, endpoint_port: port, status: member.text('status'), shard: member.integer('shard') },
      prefixKeys(
        'endpoint_host_',
        Object.fromEntries(additionalEndpoints.map(([name, endpoint]) => [name, endpoint.host])),
      ),
      prefixKeys(
        'endpoint_port_',
        Object.fromEntries(additionalEndpoints.map(([name, endpoint]) => [name, String(endpoint.port)])),
      ),
    )
  })
}

function openNerve(options: NerveDiscovery, configName: string, ports: DiscoveryPorts): Mechanism {
  return zookeeperDiscovery(options, configName, ports, (member, path) => {
    const { host, port } = readEndpoint(member)
    const meta = { path, endpoint_host: host, endpoint_port: port, endpoint_name: member.text('name') }
    return targetLabels('__meta_nerve_', hostPort(host, port), meta)
  })
}

function zookeeperDiscovery(
  { kind, servers, paths, timeoutMs }: ServersetDiscovery | NerveDiscovery,
  configName: string,
  ports: DiscoveryPorts,
  toTarget: MemberToTarget,
): Mechanism {
  const { clock, log, metrics, trouble } = ports
  const stopController = new AbortController()
  /** The ZooKeeper paths of the nodes that are currently targets. */
  const memberPaths = new Set<string>()

  const reportFailure = (part: string, reason: string, message: string): void => {
    metrics.zookeeperFailures.inc()
    trouble(part, reason)
    log.error({ discovery: kind, config: configName, err: reason }, message)
  }

  /**
   * Updates `memberPaths`, and returns a target group for each member that was read. Deleted nodes have null as data,
   * and an empty group removes a target. `trouble(…, null)` clears a problem on the status pages.
   */
  const updateMembers = (nodes: NodeData): TargetGroup[] =>
    Array.from(nodes).flatMap(([source, data]) => {
      // A node without data is only a parent of other nodes, not a member.
      if (data === null || data.length === 0) {
        trouble(source, null)
        const wasMember = memberPaths.delete(source)
        return wasMember ? [{ source, targets: [], labels: [] }] : []
      }
      try {
        const member = new Fields(parseJsonText(decodeUtf8LikeGo(data)))
        const target = toTarget(member, source)
        memberPaths.add(source)
        trouble(source, null)
        return [{ source, targets: [target], labels: [] }]
      } catch (thrown) {
        // the node's last target is kept
        reportFailure(source, `cannot read ${source}: ${messageOf(thrown)}`, 'Error reading a member')
        return []
      }
    })

  let watchedNodeCount = 0
  /** Sets this section's share of the gauge of watched nodes, which all sections add to. */
  const setWatchedNodes = (nodes: number): void => {
    metrics.zookeeperWatchers.inc(nodes - watchedNodeCount)
    watchedNodeCount = nodes
  }

  /** Reads and watches the nodes over one connection to `server`. Throws when the connection fails. */
  const followServer = async (server: string, emit: Emit, onRecovered: () => void): Promise<void> => {
    const [{ ZookeeperConnection }, { ZookeeperTree, serverAddress }] = await Promise.all([
      import('../zookeeper/connection.ts'),
      import('../zookeeper/tree.ts'),
    ])
    const changedPaths = new Set<string>()
    let wake = (): void => {}
    const connection = await ZookeeperConnection.open(ports, serverAddress(server), timeoutMs, (path) => {
      changedPaths.add(path)
      wake()
    })
    // One callback for all waits: racing each wait against `ended` would keep memory until the connection ends.
    let hasEnded = false
    void connection.ended.then(() => {
      hasEnded = true
      wake()
    })

    const closeConnection = (): void => connection.close()
    stopController.signal.addEventListener('abort', closeConnection)
    if (stopController.signal.aborted) closeConnection()
    try {
      const tree = new ZookeeperTree(connection)
      const initialNodes = new Map(await tree.read(paths))
      // Marks the members that were removed while there was no connection as deleted
      for (const path of memberPaths) if (!initialNodes.has(path)) initialNodes.set(path, null)
      onRecovered()

      let nodes: NodeData = initialNodes
      for (;;) {
        setWatchedNodes(tree.size)
        const groups = updateMembers(nodes)
        // A configured path may not exist. `exists` also asks the server to report when it is created.
        for (const path of paths) {
          if (tree.has(path)) trouble(`path ${path}`, null)
          else if (await connection.exists(path)) changedPaths.add(path)
          else if (nodes.has(path))
            reportFailure(`path ${path}`, `path ${path} does not exist`, 'Error reading ZooKeeper')
        }
        if (groups.length > 0 || nodes === initialNodes) emit(groups)

        if (changedPaths.size === 0 && !hasEnded) await new Promise<void>((resolve) => (wake = resolve))
        const pathsToRead = [...changedPaths]
        changedPaths.clear()
        // Without a change, only the end of the connection can have ended the wait. `ended` gives the reason.
        if (pathsToRead.length === 0) throw await connection.ended
        nodes = await tree.read(pathsToRead)
      }
    } finally {
      setWatchedNodes(0)
      stopController.signal.removeEventListener('abort', closeConnection)
      connection.close()
    }
  }

  const run = async (emit: Emit): Promise<void> => {
    let waitMs = retryMsMin
    for (let attempt = 0; !stopController.signal.aborted; attempt++) {
      const onRecovered = (): void => {
        waitMs = retryMsMin
        trouble(wholeSection, null)
      }
      try {
        await followServer(servers[attempt % servers.length]!, emit, onRecovered)
      } catch (thrown) {
        if (stopController.signal.aborted) return
        reportFailure(wholeSection, messageOf(thrown), 'Error following ZooKeeper')
      }
      await pause(clock, waitMs, stopController.signal)
      waitMs = nextWaitMs(waitMs, retryMsMax)
    }
  }
  return { start: (emit) => void run(emit), stop: () => stopController.abort() }
}

const readEndpoint = (fields: Fields) => ({ host: fields.text('host'), port: fields.integer('port') })

/**
 * A JSON object, read like Go's decoder: the case of names is ignored, and missing fields are empty.
 * Throws DISCOVERY for values of another type.
 */
class Fields {
  readonly #valuesByLowerName: ReadonlyMap<string, unknown>
  readonly #raw: Readonly<Record<string, unknown>>

  /** @param name the object's name in error messages; null for the top level. */
  constructor(value: unknown, name: string | null = null) {
    const object = value ?? {}
    if (typeof object !== 'object' || Array.isArray(object)) throw typeError(name, 'an object')
    this.#raw = object as Readonly<Record<string, unknown>>
    this.#valuesByLowerName = new Map(Object.entries(object).map(([key, inner]) => [key.toLowerCase(), inner]))
  }
  text(name: string): string {
    const value = this.#get(name) ?? ''
    if (typeof value !== 'string') throw typeError(name, 'a string')
    return value
  }
  integer(name: string): number {
    const value = this.#get(name) ?? 0
    if (!Number.isInteger(value)) throw typeError(name, 'an integer')
    return value as number
  }
  fields(name: string): Fields {
    return new Fields(this.#get(name), name)
  }
  /** All fields, each of which must be an object. */
  all(): Readonly<Record<string, Fields>> {
    return Object.fromEntries(Object.entries(this.#raw).map(([name, value]) => [name, new Fields(value, name)]))
  }
  #get(name: string): unknown {
    return this.#valuesByLowerName.get(name.toLowerCase())
  }
}

const typeError = (name: string | null, expected: string): PromhiveError =>
  new PromhiveError('DISCOVERY', name ? `${name} is not ${expected}` : `expected ${expected}`)
