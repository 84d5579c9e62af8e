// Hosts that fail and recover, the rules and routes that watch them, and what users post to the Alertmanager.
//
// The changes of one round are independent of each other, so the incidents do not depend on the order in which a server
// sees them. For example, a silence is set one round before its host fails.
import type { Rng } from '../../../src/core/base/rng.ts'
import { Exporter } from '../../support/exporter.ts'
import type { Files } from '../shapes.ts'
import type { AlertmanagerApi } from './alertmanager-api.ts'
import type { Labels } from './pager.ts'

/** Alerts expire after four of these, which must be enough for an evaluation on a busy machine. */
export const resendSeconds = 10
/**
 * Its `for` is longer than an Alertmanager keeps an alert that is not sent again, so it resolves if a start makes it
 * pending.
 */
export const longAlert = 'LongOutage'
const longForSeconds = 4 * resendSeconds + 8

const randomHosts = ['a', 'b', 'c', 'd', 'e', 'f']
const hosts = ['always-down', 'even', 'odd', 'silenced', 'switch', 'behind-switch', ...randomHosts]
const teams = ['shop', 'bank', 'web', 'ops']
const posted = { alertname: 'Posted', instance: 'script', team: 'ops' }

type Rule = Readonly<{ alertname: string; instance: string; team: string; forSeconds: number }>
export type Request = (api: AlertmanagerApi) => Promise<void>

export class Workload {
  readonly #rng: Rng
  readonly #rules: Rule[]
  readonly #groupBy: string[]
  readonly #down = new Set<string>()
  #exporter: Exporter
  #isPosted = false
  #round = -1

  private constructor(rng: Rng) {
    this.#rng = rng
    this.#groupBy = [['team'], ['instance'], ['job']][rng.below(3)]
    // Both hosts that fail in turn have an alert on the route with `match_re`
    this.#rules = hosts.flatMap((instance) => [
      {
        alertname: 'Down',
        instance,
        team: ['even', 'odd'].includes(instance) ? 'shop' : teams[rng.below(4)],
        forSeconds: 0,
      },
      { alertname: 'StillDown', instance, team: teams[rng.below(4)], forSeconds: 2 * rng.below(2) },
    ])
    this.#rules.push({
      alertname: longAlert,
      instance: 'always-down',
      team: teams[rng.below(4)],
      forSeconds: longForSeconds,
    })
  }

  static async start(rng: Rng): Promise<Workload> {
    const workload = new Workload(rng)
    const down = workload.#down
    workload.#exporter = await Exporter.start(({ url }, response) => {
      response.writeHead(down.has(url.slice(1)) ? 503 : 200, { 'Content-Type': 'text/plain; version=0.0.4' })
      response.end(
        url === '/metrics'
          ? hosts.map((host) => `outage{host="${host}"} ${Number(down.has(host))}\n`).join('')
          : 'load 1\n',
      )
    })
    return workload
  }

  stop(): Promise<void> {
    return this.#exporter.stop()
  }

  /** The alerts that fire once a server has seen all changes. */
  get alerts(): Labels[] {
    const firing = this.#rules.filter(({ instance }) => this.#down.has(instance))
    return [
      ...firing.map(({ alertname, instance, team }) => ({ alertname, instance, team, job: 'hosts' })),
      ...(this.#isPosted ? [posted] : []),
    ]
  }

  beginOutages(): void {
    this.#down.add('always-down').add('odd')
  }

  /** Begins the next round: hosts fail and recover. Returns the requests that users make in it. */
  advance(): Request[] {
    const round = ++this.#round
    const phase = round % 6
    const isDown = {
      even: round % 2 === 0,
      odd: round % 2 === 1,
      silenced: phase >= 1 && phase <= 4,
      switch: phase <= 3,
      'behind-switch': phase >= 1 && phase <= 4,
      ...Object.fromEntries(randomHosts.map((host) => [host, this.#down.has(host) !== this.#rng.chance(0.3)])),
    }
    for (const [host, down] of Object.entries(isDown)) this.#down[down ? 'add' : 'delete'](host)
    this.#isPosted = round % 5 < 4
    const requests: Request[] = []
    if (phase === 0) requests.push((api) => api.silence('silenced'))
    if (phase === 4) requests.push((api) => api.expireSilences())
    if (round % 5 === 0) requests.push((api) => api.fire(posted))
    if (round % 5 === 4) requests.push((api) => api.resolve(posted))
    return requests
  }

  /** The switch stays as it is, because its recovery would race with that of the host that it inhibits. */
  endOutages(): void {
    for (const host of hosts) if (host !== 'switch') this.#down.delete(host)
  }

  /** Adds a group whose alert fires as soon as it is loaded. */
  addRule(): void {
    this.#rules.push({
      alertname: `Added${this.#rules.length}`,
      instance: 'always-down',
      team: teams[this.#rng.below(4)],
      forSeconds: 0,
    })
  }

  /** @param alertmanagers addresses for the `alerting` section. */
  files(pagerUrl: string, alertmanagers: readonly string[] = []): Files {
    const targets = [this.#exporter.address]
    const prometheus = {
      global: { scrape_interval: '2s', evaluation_interval: '3s' },
      rule_files: ['rules.yml'],
      ...(alertmanagers.length > 0 && {
        alerting: { alertmanagers: [{ static_configs: [{ targets: alertmanagers }] }] },
      }),
      scrape_configs: [
        {
          job_name: 'hosts',
          static_configs: hosts.map((instance) => ({
            targets,
            labels: { instance, __metrics_path__: `/${instance}` },
          })),
        },
        { job_name: 'outages', static_configs: [{ targets }] },
      ],
    }
    const groups = this.#rules.map(({ alertname, instance, team, forSeconds }) => {
      // Without the second condition, a scrape that times out on a busy machine would be an outage for one of the twins
      const expr = `up{instance="${instance}"} == 0 and on () last_over_time(outage{host="${instance}"}[1h]) == 1`
      return {
        name: `${alertname} ${instance}`,
        rules: [{ alert: alertname, expr, for: `${forSeconds}s`, labels: { team } }],
      }
    })
    const routes = [
      { receiver: 'sales', match_re: { team: 'shop|bank' }, group_by: ['alertname', 'instance'], continue: true },
      { receiver: 'online', matchers: ['team=~"web|shop"'], group_by: this.#groupBy },
    ]
    const alertmanager = {
      route: {
        receiver: 'default',
        group_by: ['alertname'],
        group_wait: '1s',
        group_interval: '2s',
        repeat_interval: '12h',
        routes,
      },
      inhibit_rules: [
        { source_matchers: ['instance="switch"'], target_matchers: ['instance="behind-switch"'], equal: ['alertname'] },
      ],
      receivers: ['default', 'sales', 'online'].map((name) => ({ name, webhook_configs: [{ url: pagerUrl }] })),
    }
    return {
      'prometheus.yml': JSON.stringify(prometheus),
      'rules.yml': JSON.stringify({ groups }),
      'alertmanager.yml': JSON.stringify(alertmanager),
    }
  }
}
