// A client of API v2, for Alertmanager and Promhive alike.
import type { Labels } from './pager.ts'

const inHours = (hours: number): string => new Date(Date.now() + hours * 3_600_000).toISOString()

export class AlertmanagerApi {
  readonly url: string

  constructor(port: number) {
    this.url = `http://127.0.0.1:${port}`
  }

  async request(path: string, method = 'GET', body?: unknown) {
    const response = await fetch(`${this.url}/api/${path}`, {
      method,
      headers: { 'Content-Type': 'application/json' },
      signal: AbortSignal.timeout(60_000),
      ...(body !== undefined && { body: JSON.stringify(body) }),
    })
    const text = await response.text()
    if (!response.ok) throw new Error(`${method} ${response.url}: ${response.status} ${text}`)
    return text === '' ? null : JSON.parse(text)
  }

  alerts() {
    return this.request('v2/alerts')
  }

  /** Posts an alert that needs no repetition. */
  async fire(labels: Labels): Promise<void> {
    await this.request('v2/alerts', 'POST', [{ labels, startsAt: inHours(0), endsAt: inHours(2) }])
  }

  async resolve(labels: Labels): Promise<void> {
    await this.request('v2/alerts', 'POST', [{ labels, endsAt: inHours(0) }])
  }

  async activeSilences() {
    return (await this.request('v2/silences')).filter(({ status }) => status.state === 'active')
  }

  async silence(instance: string): Promise<void> {
    const matchers = [{ name: 'instance', value: instance, isRegex: false }]
    await this.request('v2/silences', 'POST', {
      matchers,
      startsAt: inHours(0),
      endsAt: inHours(2),
      createdBy: 'test',
      comment: instance,
    })
  }

  async expireSilences(): Promise<void> {
    for (const { id } of await this.activeSilences()) await this.request(`v2/silence/${id}`, 'DELETE')
  }
}
