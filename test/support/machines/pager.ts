// Records the notifications of a hive or a pair.
import type { RequestListener } from 'node:http'
import { json } from 'node:stream/consumers'
import { alertName, heartbeat } from './workload.ts'

export type Status = 'firing' | 'resolved'
export type Page = Readonly<{ atMs: number; alert: string; status: Status }>
type Notification = Readonly<{ alerts: readonly { status: Status; labels: Record<string, string> }[] }>

export class Pager {
  readonly pages: Page[] = []
  readonly #log: (line: string) => void

  constructor(log: (line: string) => void) {
    this.#log = log
  }

  readonly listener: RequestListener = (request, response) => {
    const record = ({ alerts }: Notification): void => {
      for (const { status, labels } of alerts) {
        const alert = alertName(labels)
        this.pages.push({ atMs: Date.now(), alert, status })
        this.#log(`${alert} ${status}, from ${request.socket.remoteAddress}`)
      }
      response.end()
    }
    json(request).then(record, () => response.destroy())
  }

  firing(): Set<string> {
    const latest = new Map(this.pages.map(({ alert, status }) => [alert, status]))
    return new Set(latest.keys().filter((alert) => latest.get(alert) === 'firing'))
  }

  /** How long it took until the pager showed this status: 0 if it already did, and Infinity if it has not yet. */
  delayMs(alert: string, status: Status, sinceMs: number): number {
    const pages = this.pages.filter((page) => page.alert === alert)
    if (pages.findLast(({ atMs }) => atMs < sinceMs)?.status === status) return 0

    const first = pages.find((page) => page.atMs >= sinceMs && page.status === status)
    return (first?.atMs ?? Infinity) - sinceMs
  }

  heartbeatsMs(): number[] {
    return this.pages.filter(({ alert, status }) => alert === heartbeat && status === 'firing').map(({ atMs }) => atMs)
  }

  /**
   * The time before the very first heartbeat does not count: Prometheus drops alerts until it has discovered its
   * Alertmanagers.
   */
  longestHeartbeatGapMs(startMs: number, endMs: number): number {
    const times = [...this.heartbeatsMs(), endMs].map((atMs) => Math.max(atMs, startMs))
    return Math.max(0, ...times.slice(1).map((atMs, i) => atMs - times[i]))
  }
}
