// Receives the notifications of the Alertmanagers, and records them by host, which is the scrape target that an
// alert is about. Can refuse them.
import { createServer, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import type { Timeline } from './timeline.ts'

type Status = 'firing' | 'resolved'
export type Page = Readonly<{ atMs: number; host: string; status: Status }>

export class Pager {
  readonly pages: Page[] = []
  /** While a scenario sets this, every call gets the status 500. */
  isFailing = false
  /** The number of calls that got the status 500. */
  refused = 0
  readonly #server: Server

  private constructor(timeline: Timeline) {
    this.#server = createServer((request, response) => {
      let text = ''
      request.setEncoding('utf8').on('data', (part: string) => (text += part))
      request.on('end', () => {
        if (this.isFailing) {
          this.refused++
          response.writeHead(500).end()
          return
        }
        const { alerts } = JSON.parse(text) as {
          alerts: { status: Status; labels: Readonly<Record<string, string>> }[]
        }
        for (const { status, labels } of alerts) {
          const host = labels['instance'] ?? ''
          this.pages.push({ atMs: Date.now(), host, status })
          timeline.note('pager', `${host} is ${status}`)
        }
        response.end()
      })
    })
  }

  static async start(timeline: Timeline): Promise<Pager> {
    const pager = new Pager(timeline)
    await new Promise<void>((resolve, reject) => pager.#server.once('error', reject).listen(0, '127.0.0.1', resolve))
    return pager
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port
  }

  /** The last notification for a host; null if there was none. */
  last(host: string): Status | null {
    return this.pages.findLast((page) => page.host === host)?.status ?? null
  }

  /** Notifications that repeat the previous one for their host. */
  doubles(): Page[] {
    return this.pages.filter((page, i) => {
      const previous = this.pages.slice(0, i).findLast(({ host }) => host === page.host)
      return previous?.status === page.status
    })
  }

  async close(): Promise<void> {
    this.#server.closeAllConnections()
    await new Promise((resolve) => this.#server.close(resolve))
  }
}
