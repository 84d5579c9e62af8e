// Members of services that register in ZooKeeper: Finagle's and Aurora's serversets, Airbnb's Nerve.
// Nodes are watched, so changes are known immediately.
// Source: prometheus discovery/zookeeper, util/treecache.
//
//   connect to the next server ─▶ read all nodes below the paths ─▶ wait for a change ─▶ read the changed nodes ─┐
//          ▲                                                              └──────────────────────────────────────┘
//          └── the connection is lost: targets are kept until all nodes have been read again
import { messageOf, PromhiveError } from '../../../core/base/errors.ts'
import { decodeJsonText, parseJsonText } from '../../../core/base/text-file.ts'
import { address, alwaysPrinted, duration, field, list, text, type Report } from '../../../core/schema/schema.ts'
import type { Labels } from '../../../core/model/labels.ts'
import type { TargetGroup } from '../../../core/model/target-group.ts'
import { discoverySection, type OptionsOf, plainOptions } from '../section.ts'
import type { Found } from '../zookeeper/tree.ts'
import { wholeSection, type DiscoveryPorts, type Mechanism } from '../mechanism.ts'
import { hostPort, keyed, targetLabels } from '../meta-labels.ts'
import { pause } from '../../../core/ports/pause.ts'
import { nextWaitMs } from '../../../core/base/back-off.ts'

const fields = {
  servers: alwaysPrinted(list(address())),
  paths: alwaysPrinted(list(text())),
  timeout: field(duration(), 10_000),
}
const check =
  (kind: string) =>
  (value: Readonly<{ servers: readonly string[]; paths: readonly string[] }>, report: Report): void => {
    if (value.servers.length === 0) report('servers', `${kind} SD config must contain at least one Zookeeper server`)
    if (value.paths.length === 0) report('paths', `${kind} SD config must contain at least one path`)
    const odd = value.paths.find((path) => !path.startsWith('/'))
    if (odd !== undefined) report('paths', `${kind} SD config paths must begin with '/': ${odd}`)
  }

const serverset = discoverySection('serverset', {
  goType: 'zookeeper.ServersetSDConfig',
  fields,
  check: check('serverset'),
  options: plainOptions,
})
type ServersetDiscovery = OptionsOf<typeof serverset>
export const serversetDiscovery = { ...serverset, open: openServerset }

const nerve = discoverySection('nerve', {
  goType: 'zookeeper.NerveSDConfig',
  fields,
  check: check('nerve'),
  options: plainOptions,
})
type NerveDiscovery = OptionsOf<typeof nerve>
export const nerveDiscovery = { ...nerve, open: openNerve }

type Emit = Parameters<Mechanism['start']>[0]
/** Converts the JSON data of the ZooKeeper node at `path` to a target. */
type MemberOf = (member: Fields, path: string) => Labels

const retryMs = 1_000
const retryMsMax = 10_000

function openServerset(options: ServersetDiscovery, config: string, ports: DiscoveryPorts): Mechanism {
  return zookeeperDiscovery(options, config, ports, (member, path) => {
    const { host, port } = endpointOf(member.fields('serviceEndpoint'))
    const others = Object.entries(member.fields('additionalEndpoints').all()).map(
      ([name, fields]) => [name, endpointOf(fields)] as const,
    )
    return targetLabels(
      '__meta_serverset_',
      hostPort(host, port),
      { path, endpoint_host: host, endpoint_port: port, status: member.text('status'), shard: member.integer('shard') },
      keyed('endpoint_host_', Object.fromEntries(others.map(([name, endpoint]) => [name, endpoint.host]))),
      keyed('endpoint_port_', Object.fromEntries(others.map(([name, endpoint]) => [name, String(endpoint.port)]))),
    )
  })
}

function openNerve(options: NerveDiscovery, config: string, ports: DiscoveryPorts): Mechanism {
  return zookeeperDiscovery(options, config, ports, (member, path) => {
    const { host, port } = endpointOf(member)
    const meta = { path, endpoint_host: host, endpoint_port: port, endpoint_name: member.text('name') }
    return targetLabels('__meta_nerve_', hostPort(host, port), meta)
  })
}

function zookeeperDiscovery(
  { kind, servers, paths, timeoutMs }: ServersetDiscovery | NerveDiscovery,
  config: string,
  ports: DiscoveryPorts,
  memberOf: MemberOf,
): Mechanism {
  const { clock, log, metrics, trouble } = ports
  const stopped = new AbortController()
  /** The ZooKeeper paths of the nodes that are currently targets. */
  const members = new Set<string>()

  const failed = (about: string, why: string, message: string): void => {
    metrics.zookeeperFailures.inc()
    trouble(about, why)
    log.error({ discovery: kind, config, err: why }, message)
  }

  /**
   * A target group for each node that was read. Deleted nodes have null as data, and an empty group removes a target.
   * `trouble(…, null)` clears a problem on the status pages.
   */
  const groupsOf = (found: Found): TargetGroup[] =>
    Array.from(found).flatMap(([source, data]) => {
      // A node without data is only a parent of other nodes, not a member.
      if (data === null || data.length === 0) {
        trouble(source, null)
        return members.delete(source) ? [{ source, targets: [], labels: [] }] : []
      }
      try {
        const target = memberOf(new Fields(parseJsonText(decodeJsonText(data)), ''), source)
        members.add(source)
        trouble(source, null)
        return [{ source, targets: [target], labels: [] }]
      } catch (thrown) {
        // the node's last target is kept
        failed(source, `cannot read ${source}: ${messageOf(thrown)}`, 'Error reading a member')
        return []
      }
    })

  let watched = 0
  /** Sets this section's share of the gauge of watched nodes, which all sections add to. */
  const watching = (nodes: number): void => {
    metrics.zookeeperWatchers.inc(nodes - watched)
    watched = nodes
  }

  /** Reads and watches the nodes over one connection to `server`. Throws when the connection fails. */
  const follow = async (server: string, emit: Emit, recovered: () => void): Promise<void> => {
    const [{ ZookeeperConnection }, { ZookeeperTree, serverAddress }] = await Promise.all([
      import('../zookeeper/connection.ts'),
      import('../zookeeper/tree.ts'),
    ])
    const changed = new Set<string>()
    let wake = (): void => {}
    const connection = await ZookeeperConnection.open(ports, serverAddress(server), timeoutMs, (path) => {
      changed.add(path)
      wake()
    })
    // One callback for all waits: racing each wait against `ended` would keep memory until the connection ends.
    let hasEnded = false
    void connection.ended.then(() => {
      hasEnded = true
      wake()
    })
    const leave = (): void => connection.close()
    stopped.signal.addEventListener('abort', leave)
    if (stopped.signal.aborted) leave()
    try {
      const tree = new ZookeeperTree(connection)
      const first = new Map(await tree.read(paths))
      // nodes that were removed while there was no connection
      for (const path of members) if (!first.has(path)) first.set(path, null)
      recovered()
      for (let found: Found = first; ;) {
        watching(tree.size)
        const groups = groupsOf(found)
        // A configured path may not exist. `exists` also asks the server to report when it is created.
        for (const path of paths) {
          if (tree.has(path)) trouble(`path ${path}`, null)
          else if (await connection.exists(path)) changed.add(path)
          else if (found.has(path)) failed(`path ${path}`, `path ${path} does not exist`, 'Error reading ZooKeeper')
        }
        if (groups.length > 0 || found === first) emit(groups)
        if (changed.size === 0 && !hasEnded) await new Promise<void>((resolve) => (wake = resolve))
        const next = [...changed]
        changed.clear()
        // Without a change, only the end of the connection can have ended the wait. `ended` gives the reason.
        if (next.length === 0) throw await connection.ended
        found = await tree.read(next)
      }
    } finally {
      watching(0)
      stopped.signal.removeEventListener('abort', leave)
      connection.close()
    }
  }

  const run = async (emit: Emit): Promise<void> => {
    let waitMs = retryMs
    for (let attempt = 0; !stopped.signal.aborted; attempt++) {
      const recovered = (): void => {
        waitMs = retryMs
        trouble(wholeSection, null)
      }
      try {
        await follow(servers[attempt % servers.length]!, emit, recovered)
      } catch (thrown) {
        if (stopped.signal.aborted) return
        failed(wholeSection, messageOf(thrown), 'Error following ZooKeeper')
      }
      await pause(clock, waitMs, stopped.signal)
      waitMs = nextWaitMs(waitMs, retryMsMax)
    }
  }
  return { start: (emit) => void run(emit), stop: () => stopped.abort() }
}

const endpointOf = (fields: Fields) => ({ host: fields.text('host'), port: fields.integer('port') })

/**
 * A JSON object, read like Go's decoder: the case of names is ignored, and missing fields are empty.
 * Throws DISCOVERY for values of another type.
 */
class Fields {
  readonly #values: ReadonlyMap<string, unknown>
  readonly #raw: Readonly<Record<string, unknown>>
  /** @param name the object's name in error messages; '' for the top level. */
  constructor(value: unknown, name: string) {
    const object = value ?? {}
    if (typeof object !== 'object' || Array.isArray(object)) throw wrong(name, 'an object')
    this.#raw = object as Readonly<Record<string, unknown>>
    this.#values = new Map(Object.entries(object).map(([key, inner]) => [key.toLowerCase(), inner]))
  }
  text(name: string): string {
    const value = this.#of(name) ?? ''
    if (typeof value !== 'string') throw wrong(name, 'a string')
    return value
  }
  integer(name: string): number {
    const value = this.#of(name) ?? 0
    if (!Number.isInteger(value)) throw wrong(name, 'an integer')
    return value as number
  }
  fields(name: string): Fields {
    return new Fields(this.#of(name), name)
  }
  all(): Readonly<Record<string, Fields>> {
    return Object.fromEntries(Object.entries(this.#raw).map(([name, value]) => [name, new Fields(value, name)]))
  }
  #of(name: string): unknown {
    return this.#values.get(name.toLowerCase())
  }
}

const wrong = (name: string, expected: string): PromhiveError =>
  new PromhiveError('DISCOVERY', name === '' ? `expected ${expected}` : `${name} is not ${expected}`)
