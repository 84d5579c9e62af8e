// Services of a Consul catalog. The server delays responses until something changes, so changes are known immediately.
// Source: prometheus discovery/consul.
//
//   catalog/services ──new service──▶ health/service/NAME, requested repeatedly ──▶ the group of the service
//          └──service removed──▶ its requests end, and its group is empty
import { appendAll } from '../../../core/base/append-all.ts'
import { messageOf, PromhiveError } from '../../../core/base/errors.ts'
import { limits } from '../../../core/base/limits.ts'
import { decodeText, parseJsonText } from '../../../core/base/text-file.ts'
import { address, alwaysPrinted, bool, duration, field, list, map, secret, text } from '../../../core/schema/schema.ts'
import { type Labels, labelsFrom } from '../../../core/model/labels.ts'
import type { TargetGroup } from '../../../core/model/target-group.ts'
import type { Timer } from '../../../core/ports/clock.ts'
import { httpSection, type OptionsOf, withHttp } from '../section.ts'
import { listOf } from '../../../core/cloud/api.ts'
import { wholeSection, type DiscoveryPorts, type Mechanism } from '../mechanism.ts'
import { hostPort, keyed, listed, targetLabels } from '../meta-labels.ts'
import type { HttpClient } from '../../../core/ports/http.ts'
import { pause } from '../../../core/ports/pause.ts'

const section = httpSection('consul', {
  usesLongPolling: true,
  fields: withHttp(
    {
      server: field(address(), 'localhost:8500'),
      path_prefix: field(text()),
      token: field(secret()),
      datacenter: field(text()),
      namespace: field(text()),
      partition: field(text()),
      tag_separator: field(text(), ','),
      scheme: field(text(), 'http'),
      username: field(text()),
      password: field(secret()),
      allow_stale: alwaysPrinted(bool(), true),
      refresh_interval: field(duration(), 30_000),
      services: field(list(text())),
      tags: field(list(text())),
      node_meta: field(map(text())),
      filter: field(text()),
      health_filter: field(text()),
    },
    {},
  ),
  check: (written, report) => {
    let value = written
    if (value.server.trim() === '') report('server', 'consul SD configuration requires a server address')
    if (value.username !== '' || !value.password.isEmpty) {
      if (value.basic_auth !== null) {
        report(
          'basic_auth',
          'at most one of consul SD configuration username and password and basic auth can be configured',
        )
      } else {
        const { username, password } = value
        value = {
          ...value,
          basic_auth: { username, username_file: '', username_ref: '', password, password_file: '', password_ref: '' },
        }
      }
    }
    if (!value.token.isEmpty && (value.authorization !== null || value.oauth2 !== null)) {
      report('token', 'at most one of consul SD token, authorization, or oauth2 can be configured')
    }
    return value
  },
})
type ConsulDiscovery = OptionsOf<typeof section>

export const consulDiscovery = { ...section, open }

type Entry = Readonly<{
  Node?: Readonly<{
    Address?: string
    Meta?: Readonly<Record<string, string>> | null
    TaggedAddresses?: Readonly<Record<string, string>> | null
    Node?: string
  }>
  Service?: Readonly<{
    Address?: string
    Port?: number
    Tags?: readonly string[] | null
    Meta?: Readonly<Record<string, string>> | null
    Namespace?: string
    Partition?: string
    ID?: string
  }>
  Checks?: readonly Readonly<{ CheckID?: string; Status?: string }>[] | null
}>

/** How long the server may hold a request while nothing changes. */
const waitSeconds = 120
/** Added to that wait to give the request's timeout. */
const marginMs = 15_000
const retryMs = 15_000
/** How long a slow service may delay the first targets of the others. */
const holdMsMax = 5_000
const prefix = '__meta_consul_'

function open(options: ConsulDiscovery, _config: string, ports: DiscoveryPorts): Mechanism {
  const client = ports.http.client(options.http)
  const api = consulApi(options, ports, client)
  const stopped = new AbortController()
  return {
    start: (emit) => void watchServices(api, options, ports, emit, stopped.signal),
    stop: () => {
      stopped.abort()
      void client.close()
    },
  }
}

type ConsulApi = ReturnType<typeof consulApi>

function consulApi(options: ConsulDiscovery, ports: DiscoveryPorts, client: HttpClient) {
  const { clock, log, metrics, trouble } = ports
  const [, scheme = options.scheme, address = ''] = /^(?:(https?|unix):\/\/)?(.*)$/i.exec(options.server)!
  const unixSocket = scheme === 'unix' ? address : undefined
  const base = `${unixSocket === undefined ? `${scheme}://${address}` : 'http://consul'}${withSlash(options.pathPrefix)}/v1`
  const env = (name: string): string => ports.environment[name] ?? ''
  // reads the file for every request, so that a new token is used
  const tokenOf = (): string => {
    if (!options.token.isEmpty) return options.token.reveal()
    const file = env('CONSUL_HTTP_TOKEN_FILE')
    return file === '' ? env('CONSUL_HTTP_TOKEN') : decodeText(ports.disk.read(file)).trim()
  }
  const own: readonly [string, string][] = [
    ['ns', options.namespace || env('CONSUL_NAMESPACE')],
    ['partition', options.partition || env('CONSUL_PARTITION')],
  ]

  /**
   * Sends a request. With the parameter `index`, the server waits until the response differs from the one with that
   * index.
   */
  const ask = async <T>(
    path: string,
    parameters: readonly [string, string][],
    signal: AbortSignal,
  ): Promise<{ value: T; index: number }> => {
    const token = tokenOf()
    const query = new URLSearchParams([...own, ...parameters].filter(([, value]) => value !== '')).toString()
    const response = await client.request({
      method: 'GET',
      url: `${base}/${path}${query === '' ? '' : `?${query}`}`,
      headers: { 'user-agent': ports.userAgent, ...(token !== '' && { 'x-consul-token': token }) },
      timeoutMs: waitSeconds * 1000 + marginMs,
      bodyBytesMax: limits.configBytesMax,
      unixSocket,
      signal,
    })
    const text = new TextDecoder().decode(response.body)
    if (response.status !== 200)
      throw new PromhiveError(
        'DISCOVERY',
        `Unexpected response code: ${response.status} (${text.slice(0, 500).trim()})`,
      )
    return { value: parseJsonText(text) as T, index: Number(response.headers['x-consul-index'] ?? 0) }
  }

  /**
   * Repeats a request until stopped, at most once per refresh interval, and calls `changed` for new responses. `ended`
   * is called after each request, even a failed one.
   */
  const follow = async <T>(
    call: 'services' | 'service',
    path: string,
    more: readonly [string, string][],
    signal: AbortSignal,
    changed: (value: T) => void,
    ended: () => void = () => {},
  ): Promise<void> => {
    const endpoint = call === 'services' ? 'catalog' : 'health'
    // The index of the last response. With 0, the server responds at once.
    let index = 0
    while (!signal.aborted) {
      const started = clock.monotonicMs()
      let waitMs = options.refreshIntervalMs
      try {
        const parameters: [string, string][] = [
          ['dc', options.datacenter],
          ['index', index === 0 ? '' : String(index)],
          ['wait', `${waitSeconds * 1000}ms`],
          ...Object.entries(options.nodeMeta).map(([key, value]): [string, string] => ['node-meta', `${key}:${value}`]),
          ...more,
        ]
        if (options.allowStale) parameters.push(['stale', 'true'])
        const response = await ask<T>(path, parameters, signal)
        if (signal.aborted) return
        // null clears the problem that status pages show for this path.
        trouble(path, null)
        // a lower index means that the server has restarted
        if (response.index !== index || index === 0) changed(response.value)
        index = response.index < index ? 0 : response.index
      } catch (thrown) {
        if (signal.aborted) return
        metrics.consulFailures.inc()
        trouble(path, messageOf(thrown))
        log.error(
          { discovery: 'consul', path, err: messageOf(thrown) },
          `Error refreshing ${call === 'services' ? 'service list' : 'service'}`,
        )
        waitMs = Math.max(waitMs, retryMs)
      } finally {
        metrics.consulDuration.labels(endpoint, call).observe((clock.monotonicMs() - started) / 1000)
      }
      ended()
      await pause(clock, waitMs - (clock.monotonicMs() - started), signal)
    }
  }

  /** The configured datacenter, or else that of the agent. Retries until it is known or the signal aborts. */
  const findDatacenter = async (signal: AbortSignal): Promise<string> => {
    let datacenter = options.datacenter
    while (datacenter === '' && !signal.aborted) {
      try {
        const { value } = await ask<{ Config?: { Datacenter?: string } }>('agent/self', [], signal)
        datacenter = value.Config?.Datacenter ?? ''
        if (datacenter === '')
          throw new PromhiveError('DISCOVERY', `invalid value '${datacenter}' for Config.Datacenter`)
        trouble(wholeSection, null)
      } catch (thrown) {
        if (signal.aborted) break
        metrics.consulFailures.inc()
        trouble(wholeSection, messageOf(thrown))
        log.error({ discovery: 'consul', err: messageOf(thrown) }, 'Error retrieving datacenter name')
        await pause(clock, retryMs, signal)
      }
    }
    return datacenter
  }

  return { follow, findDatacenter }
}

/** Follows the catalog and each wanted service in it, until the signal aborts. */
async function watchServices(
  { follow, findDatacenter }: ConsulApi,
  options: ConsulDiscovery,
  { clock, trouble }: DiscoveryPorts,
  emit: (groups: readonly TargetGroup[]) => void,
  signal: AbortSignal,
): Promise<void> {
  const datacenter = await findDatacenter(signal)
  const watched = new Map<string, AbortController>()
  /**
   * Services that have had no response yet. The first groups are held back and emitted together, so that after a reload
   * the first service's response does not remove the targets of the others.
   */
  const pending = new Set<string>()
  /** The groups that are held back; null once they have been emitted. */
  let held: TargetGroup[] | null = []
  let deadline: Timer | null = null
  const publish = (groups: readonly TargetGroup[]): void => (held === null ? emit(groups) : appendAll(held, groups))
  const release = (): void => {
    deadline?.cancel()
    const first = held ?? []
    held = null
    if (first.length > 0) emit(first)
  }
  const settled = (name: string): void => {
    if (pending.delete(name) && pending.size === 0) release()
  }
  const watch = (name: string): void => {
    const stopped = new AbortController()
    watched.set(name, stopped)
    if (held !== null) {
      pending.add(name)
      deadline ??= clock.after(holdMsMax, release)
    }
    const labels = labelsFrom([
      [`${prefix}service`, name],
      [`${prefix}dc`, datacenter],
    ])
    const parameters = [
      ...options.tags.map((tag): [string, string] => ['tag', tag]),
      ['filter', options.healthFilter] as [string, string],
    ]
    void follow<readonly Entry[] | null>(
      'service',
      `health/service/${encodeURIComponent(name)}`,
      parameters,
      stopped.signal,
      (entries) =>
        publish([
          { source: name, labels, targets: listOf(entries).map((entry) => targetOf(entry, options.tagSeparator)) },
        ]),
      () => settled(name),
    )
  }
  signal.addEventListener('abort', () => {
    deadline?.cancel()
    for (const stopped of watched.values()) stopped.abort()
  })
  if (signal.aborted) return
  const { services, tags, filter } = options
  // Named services without tags or a filter are watched directly, without the catalog.
  if (services.length > 0 && tags.length === 0 && filter === '') return new Set(services).forEach(watch)
  const wanted = (name: string, has: readonly string[]): boolean =>
    (services.length === 0 || services.includes(name)) && tags.every((tag) => has.includes(tag))
  await follow<Readonly<Record<string, readonly string[] | null>>>(
    'services',
    'catalog/services',
    [['filter', filter]],
    signal,
    (found) => {
      for (const name in found) if (!watched.has(name) && wanted(name, found[name] ?? [])) watch(name)
      const gone = [...watched.keys()].filter((name) => !Object.hasOwn(found, name))
      for (const name of gone) {
        watched.get(name)!.abort()
        watched.delete(name)
        trouble(`health/service/${encodeURIComponent(name)}`, null)
        settled(name)
      }
      // Without services there is nothing to wait for. Even an empty result is emitted, as the section's first.
      if (watched.size === 0) held = null
      if (gone.length > 0 || watched.size === 0) publish(gone.map((source) => ({ source, targets: [], labels: [] })))
    },
  )
}

/** The label `tags` has a separator on both sides, so without tags it is two separators, as in Prometheus. */
function targetOf({ Node: node = {}, Service: service = {}, Checks }: Entry, separator: string): Labels {
  const port = service.Port ?? 0
  // a service may have an address other than its node's
  return targetLabels(
    prefix,
    hostPort(service.Address || node.Address || '', port),
    {
      address: node.Address,
      node: node.Node,
      namespace: service.Namespace,
      partition: service.Partition,
      service_address: service.Address,
      service_port: service.Port ?? 0,
      service_id: service.ID,
      tags: listed(service.Tags, separator) || separator + separator,
      health: health(Checks ?? []),
    },
    keyed('metadata_', node.Meta),
    keyed('service_metadata_', service.Meta),
    keyed('tagged_address_', node.TaggedAddresses),
  )
}

/**
 * The worst state of all checks; '' if a check has an unknown state. Source: consul api, HealthChecks.AggregatedStatus.
 */
function health(checks: readonly Readonly<{ CheckID?: string; Status?: string }>[]): string {
  const found = new Set<string>()
  for (const { CheckID = '', Status = '' } of checks) {
    if (CheckID === '_node_maintenance' || CheckID.startsWith('_service_maintenance:')) found.add('maintenance')
    else if (['passing', 'warning', 'critical'].includes(Status)) found.add(Status)
    else return ''
  }
  return ['maintenance', 'critical', 'warning'].find((status) => found.has(status)) ?? 'passing'
}

function withSlash(path: string): string {
  const bare = path.replace(/^\/+|\/+$/g, '')
  return bare === '' ? '' : `/${bare}`
}
