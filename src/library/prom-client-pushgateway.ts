// prom-client's Pushgateway. Its options are those of node:http, including an agent.
import http, { type IncomingMessage, type RequestOptions } from 'node:http'
import https from 'node:https'
import { gzipSync } from 'node:zlib'
import { register, type Registry } from './prom-client-registry.ts'

export type PushParameters = { jobName?: string; groupings?: Record<string, string> }
export type PushAnswer = { resp: IncomingMessage; body: string }

export class Pushgateway {
  readonly #url: string
  readonly #options: RequestOptions
  readonly #requireJobName: boolean
  readonly #registry: Registry
  constructor(
    url: string,
    options: (RequestOptions & { requireJobName?: boolean }) | null = {},
    registry: Registry = register,
  ) {
    const { requireJobName = true, ...requestOptions } = options ?? {}
    this.#url = url
    this.#options = requestOptions
    this.#requireJobName = requireJobName
    this.#registry = registry
  }
  /** Adds metrics, and replaces those with the same names. */
  pushAdd(parameters: PushParameters = {}): Promise<PushAnswer> {
    return this.#send('POST', parameters)
  }
  /** Replaces all metrics of the job. */
  push(parameters: PushParameters = {}): Promise<PushAnswer> {
    return this.#send('PUT', parameters)
  }
  delete(parameters: PushParameters = {}): Promise<PushAnswer> {
    return this.#send('DELETE', parameters)
  }

  #send(method: string, { jobName = '', groupings = {} }: PushParameters): Promise<PushAnswer> {
    if (this.#requireJobName && jobName === '') throw new Error('Missing jobName parameter')
    const url = new URL(this.#url)
    const labels = jobName === '' ? [] : [['job', jobName] as const, ...Object.entries(groupings)]
    // The path is /metrics/job/‹job›, followed by /‹name›/‹value› for each grouping label
    const basePath = url.pathname.replace(/\/+$/, '')
    const labelParts = labels.map(([name, value]) => `/${encodeURIComponent(name)}/${encodeURIComponent(value)}`)
    url.pathname = `${basePath}/metrics${labelParts.join('')}`
    return this.#request(method, url)
  }

  async #request(method: string, url: URL): Promise<PushAnswer> {
    const headers = { ...(this.#options.headers as http.OutgoingHttpHeaders | undefined) }
    let body: string | Buffer = ''
    if (method === 'DELETE') delete headers['Content-Encoding']
    else {
      body = await this.#registry.metrics()
      if (headers['Content-Encoding'] === 'gzip') body = gzipSync(body)
    }

    const transport = url.protocol === 'https:' ? https : http
    return new Promise((resolve, reject) => {
      const request = transport.request(url, { ...this.#options, method, headers }, (response) => {
        let text = ''
        response.setEncoding('utf8')
        response.on('data', (chunk: string) => {
          text += chunk
        })
        response.on('error', reject)
        response.on('end', () => {
          // Redirects are not followed, so the metrics have not arrived
          if (response.statusCode! >= 300) reject(new Error(`push failed with status ${response.statusCode}, ${text}`))
          else resolve({ resp: response, body: text })
        })
      })
      request.on('error', reject)
      request.on('timeout', () => request.destroy(new Error('Pushgateway request timed out')))
      request.end(body)
    })
  }
}
