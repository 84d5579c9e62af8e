// A client for the HTTP API of the Prometheus beside which Promhive runs in a trial (`promhive try`).
import { parse } from 'yaml'
import { utf8Bytes } from '../../../core/base/bytes.ts'
import type { Cancellation } from '../../../core/base/cancel.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import { jsonOrNull, recordOf, recordsOf, textOf } from '../../../web/dashboards/json.ts'
import { parseDuration } from '../../../core/model/duration.ts'
import { labelPairs, labelsFromObject, type Labels } from '../../../core/model/labels.ts'
import type { HttpClient } from '../../../core/ports/http.ts'

export type ApiParameters = Readonly<Record<string, string | readonly string[]>>

export type PrometheusFacts = Readonly<{
  version: string
  flags: Readonly<Record<string, string>>
  configYaml: string
  /** When Prometheus last loaded its configuration, as its API writes that time; '' if it is unknown. */
  loadedAt: string
  jobNames: readonly string[]
  scrapeIntervalMs: number
  evaluationIntervalMs: number
  lookbackMs: number
  externalLabels: Labels
  /** The external labels that some series also have as their own, with the same value. */
  storedExternal: readonly string[]
}>

export const requestTimeoutMs = 30_000
const bodyBytesMax = 64 << 20
/** Proxies refuse longer URLs. Shorter requests use GET, because some proxies allow nothing else. */
const formLengthMax = 4_000

export class Prometheus {
  /** Has no credentials: the client adds them. */
  readonly url: string
  readonly client: HttpClient

  constructor(url: string, client: HttpClient) {
    this.url = url
    this.client = client
  }

  /**
   * Returns `data`. Throws PROMQL_EXECUTION if Prometheus rejects a query, and otherwise mostly UNAVAILABLE.
   * @param path below /api/v1.
   */
  async get<T>(path: string, parameters: ApiParameters = {}, signal?: Cancellation): Promise<T> {
    const pairs = Object.entries(parameters).flatMap(([name, values]) =>
      [values].flat().map((value): [string, string] => [name, value]),
    )
    const form = new URLSearchParams(pairs).toString()
    const url = `${this.url}/api/v1/${path}`
    const limits = { timeoutMs: requestTimeoutMs, bodyBytesMax, signal }
    const headers = { 'content-type': 'application/x-www-form-urlencoded' }

    // The API for label values has no POST
    const usesPost = form.length > formLengthMax && !path.startsWith('label/')
    const urlWithForm = form === '' ? url : `${url}?${form}`
    const { status, body } = await this.client.request(
      usesPost
        ? { ...limits, method: 'POST', url, headers, body: utf8Bytes(form) }
        : { ...limits, method: 'GET', url: urlWithForm },
    )

    const envelope = recordOf(jsonOrNull(body))
    if (envelope['status'] === 'success') return envelope['data'] as T
    const errorText = textOf(envelope['error'])
    if (errorText !== '' && (status === 400 || status === 422)) throw new PromhiveError('PROMQL_EXECUTION', errorText)
    throw new PromhiveError(
      'UNAVAILABLE',
      `cannot read ${url}: status ${status}. ${errorText || adviceFor(status)}`.trim(),
    )
  }

  /** The time on Prometheus' clock. */
  async nowMs(): Promise<number> {
    const { result } = await this.get<{ result: [number, string] }>('query', { query: 'time()' })
    const [seconds] = result
    return Math.round(1000 * seconds)
  }

  /**
   * When Prometheus last loaded its configuration, in whole seconds; '' if that is unknown, as behind a proxy that
   * hides the path.
   */
  async loadedAt(): Promise<string> {
    const info = await this.get('status/runtimeinfo').catch(() => null)
    return textOf(recordOf(info)['lastConfigTime'])
  }

  async facts(): Promise<PrometheusFacts> {
    const loadedAt = await this.loadedAt()
    const { version } = await this.get<{ version: string }>('status/buildinfo')
    const flags = await this.get<PrometheusFacts['flags']>('status/flags')
    const { yaml: configYaml } = await this.get<{ yaml: string }>('status/config')

    // The schema `failsafe` leaves all values as texts. `recordOf` and `textOf` give empty values for missing ones.
    const config = recordOf(parse(configYaml, { schema: 'failsafe' }))
    const global = recordOf(config['global'])
    const externalLabels = labelsFromObject(recordOf(global['external_labels']) as Record<string, string>)
    const storedExternal: string[] = []
    for (const [name, value] of labelPairs(externalLabels)) {
      const storedValues = await this.labelValues(name)
      if (storedValues.includes(value)) storedExternal.push(name)
    }

    return {
      version,
      flags,
      configYaml,
      loadedAt,
      jobNames: recordsOf(config['scrape_configs']).map((job) => textOf(job['job_name'])),
      scrapeIntervalMs: parseDuration(textOf(global['scrape_interval'], '1m')).ms,
      evaluationIntervalMs: parseDuration(textOf(global['evaluation_interval'], '1m')).ms,
      lookbackMs: parseDuration(flags['query.lookback-delta'] ?? '5m').ms,
      externalLabels,
      storedExternal,
    }
  }

  async labelValues(name: string, parameters?: ApiParameters, signal?: Cancellation): Promise<readonly string[]> {
    return (await this.get<string[] | null>(`label/${encodeURIComponent(name)}/values`, parameters, signal)) ?? []
  }

  /** The CPU time and memory of Prometheus; NaN for a value that its /metrics does not show. */
  async usage(): Promise<Readonly<{ cpuSeconds: number; memoryBytes: number }>> {
    const { body } = await this.client.request({
      method: 'GET',
      url: `${this.url}/metrics`,
      timeoutMs: requestTimeoutMs,
      bodyBytesMax,
    })
    const page = new TextDecoder().decode(body)
    const valueOf = (name: string): number => {
      const [, value] = new RegExp(`^${name} (\\S+)`, 'm').exec(page) ?? []
      return Number(value)
    }
    return { cpuSeconds: valueOf('process_cpu_seconds_total'), memoryBytes: valueOf('process_resident_memory_bytes') }
  }
}

function adviceFor(status: number): string {
  if (status === 401 || status === 403) return 'Give valid credentials in the URL, or with --http.config.file'
  // Statuses from 429 on mean overload or a failure of the server, for which there is no advice
  if (status >= 429) return ''
  return 'This is not the API of a Prometheus: check the scheme and the path prefix'
}
