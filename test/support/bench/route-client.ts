// Sends the requests of test/bench/routes.test.ts to one node, as browsers and Grafana do: accepting gzip.
import { until } from '../processes.ts'
import { countOf, rulesPerGroup } from './route-installation.ts'
import { getRequests, postRequests, type Ids, type Port, type TimedRequest } from './route-requests.ts'

const setUpMs = 300_000

export class RouteClient {
  readonly #urls: Readonly<Record<Port, string>>
  /** The number of calls so far, by title. */
  readonly #calls = new Map<string, number>()

  constructor(urls: Readonly<Record<Port, string>>) {
    this.#urls = urls
  }

  async send({ title, port, path, post }: TimedRequest): Promise<{ status: number; body: Buffer }> {
    const call = this.#calls.get(title) ?? 0
    this.#calls.set(title, call + 1)
    const init = post === undefined ? {} : { method: 'POST', ...post(call) }
    const response = await fetch(this.#urls[port] + path, { redirect: 'manual', ...init })
    return { status: response.status, body: Buffer.from(await response.arrayBuffer()) }
  }

  /** Waits for samples and alerts, adds what users would have saved, and returns all requests to time. */
  async setUp(size: number): Promise<TimedRequest[]> {
    await this.#reaches('count(count_over_time(node_load1[5m]) > 1)', countOf('machines', size))
    await this.#reaches('count(ALERTS{alertname=~"Load.*"})', (countOf('ruleGroups', size) * rulesPerGroup) / 2)

    const posts = postRequests(size)
    for (const request of posts) {
      for (let n = 0; n < request.setUpCount; n++) {
        const { status, body } = await this.send(request)
        if (status >= 400) throw new Error(`${request.title}: ${status} ${body}`)
      }
    }

    const ids = await until('all ids are known', () => this.#ids(), setUpMs, 1_000)
    const gets = async (port: Port) => getRequests(port, await this.#getRoutes(port), ids)
    // The POSTs come last, because they add to what the others read
    return [...(await gets('server')), ...(await gets('alertmanager')), ...posts]
  }

  async #json(port: Port, path: string, headers = {}) {
    return (await fetch(this.#urls[port] + path, { headers })).json()
  }

  async #reaches(query: string, count: number): Promise<void> {
    const value = async () => (await this.#json('server', `/api/v1/query?query=${query}`)).data.result[0].value[1]
    await until(`${query} is ${count}`, async () => Number(await value()) >= count, setUpMs, 2_000)
  }

  async #ids(): Promise<Ids> {
    const data = async (name: string) => (await this.#json('server', `/api/promhive/${name}`)).data
    return {
      silence: (await this.#json('alertmanager', '/api/v2/silences'))[0].id,
      annotation: (await this.#json('server', '/api/annotations'))[0].id,
      incident: (await data('incidents')).incidents[0].id,
      target: (await data('availability')).targets[0].id,
      dashboard: (await data('dashboards')).dashboards[0].uid,
    }
  }

  /** Needs test/support/access/route-probe.js in the server. */
  async #getRoutes(port: Port): Promise<string[]> {
    const routes = await this.#json(port, '/', { 'X-List-Routes': '1' })
    return [...new Set<string>(routes.filter(({ method }) => method === 'GET').map(({ path }) => path))].sort()
  }
}
