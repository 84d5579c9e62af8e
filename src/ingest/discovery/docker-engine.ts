// The API of Docker's engine, for containers and for swarms. Source: prometheus discovery/moby.
import { defaultHttpClientOptions, type HttpClientOptions } from '../../core/model/http-options.ts'
import { listOf, type Api } from '../../core/cloud/api.ts'
import { prefixKeys, type Meta } from './meta-labels.ts'

type Host = Readonly<{ host: string; http: HttpClientOptions }>
export type Filters = readonly Readonly<{ name: string; values: readonly string[] }>[]

type Network = Readonly<{
  Id: string
  Labels?: Readonly<Record<string, string>> | null
  Name?: string
  Scope?: string
  Internal?: boolean
  Ingress?: boolean
}>

/** Is assumed for an engine that does not report its version. */
const oldestApiVersion = '1.24'

/** The HTTP options apply only to http:// and https://. A Unix socket or tcp:// gets the defaults. */
export function engineHttp({ host, http }: Host): HttpClientOptions {
  return /^https?:/i.test(host) ? http : defaultHttpClientOptions
}

export class DockerEngine {
  readonly #baseUrl: string
  readonly #unixSocket: string | undefined
  /** The version of the API that the engine reports, such as `1.40`; null until the first request has asked. */
  #version: string | null = null

  constructor({ host }: Host) {
    const isSocket = host.startsWith('unix://')
    this.#unixSocket = isSocket ? host.slice('unix://'.length) : undefined
    // Over a Unix socket, the host `docker` is only a placeholder.
    this.#baseUrl = isSocket ? 'http://docker' : host.replace(/^tcp:/i, 'http:').replace(/\/+$/, '')
  }

  async list<T>(api: Api, path: string, filters: Filters = []): Promise<readonly T[]> {
    const unixSocket = this.#unixSocket
    if (this.#version === null) {
      const { headers } = await api.request(`${this.#baseUrl}/_ping`, { unixSocket })
      this.#version = headers['api-version'] ?? oldestApiVersion
    }
    const url = `${this.#baseUrl}/v${this.#version}${path}${filterQuery(filters)}`
    return listOf(await api.json<readonly T[] | null>(url, { unixSocket }))
  }

  /** The labels of every network, by its id. */
  async networks(api: Api): Promise<ReadonlyMap<string, Meta>> {
    const networks = await this.list<Network>(api, '/networks')
    return new Map(
      networks.map((network) => [
        network.Id,
        {
          network_id: network.Id,
          network_name: network.Name,
          network_scope: network.Scope,
          network_internal: network.Internal ?? false,
          network_ingress: network.Ingress ?? false,
          ...prefixKeys('network_label_', network.Labels),
        },
      ]),
    )
  }
}

/** The engine expects filters as `{ name: { value: true } }`. */
function filterQuery(filters: Filters): string {
  const valuesByName: Record<string, Record<string, boolean>> = {}
  for (const { name, values } of filters) {
    for (const value of values.toSorted()) {
      valuesByName[name] ??= {}
      valuesByName[name][value] = true
    }
  }
  return Object.keys(valuesByName).length === 0 ? '' : `?filters=${encodeURIComponent(JSON.stringify(valuesByName))}`
}
