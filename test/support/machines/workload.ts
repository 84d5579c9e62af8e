// The targets, rules and routes that the hive and the pair share, and the alerts that each outage must cause.
import type { RequestListener } from 'node:http'

/** `lasting` never ends, `earlier` begins before an event and ends during it, and `new` begins and ends during it. */
export const outages = ['lasting', 'earlier', 'new'] as const
/**
 * `continuing` begins during an event and outlasts it. It affects one application and the exporter on the loopback of
 * the first machine, and needs a site with `hasLocalTarget`.
 */
export type Outage = (typeof outages)[number] | 'continuing'

export const localPort = 9100
export const localInstance = `localhost:${localPort}`

/**
 * The rules that see the continuing outage on loopback, one of each kind. `Killed` fires once and is soon over, so only
 * a notification that is retried can deliver it.
 */
const localRules = [
  { alert: 'LocalFor', expr: 'local_errors > 0', for: '10s' },
  { alert: 'LocalKept', expr: 'local_errors > 0', keep_firing_for: '10s' },
  { alert: 'LocalAbsent', expr: `absent(local_works{instance="${localInstance}"})`, for: '20s' },
  { record: 'instance:local_errors:sum', expr: 'sum by (instance) (local_errors)' },
  { alert: 'LocalRecorded', expr: 'instance:local_errors:sum > 0' },
  { alert: 'LocalJoined', expr: 'local_errors > on (instance) local_errors_allowed' },
  { alert: 'Killed', expr: 'increase(local_kills_total[15s]) > 0' },
]
export const localEvent = `Killed ${localInstance}`

export const heartbeat = 'Heartbeat'
/** Its value differs between the sides of a partition, because each scrape raises it. */
export const recordedSeries = 'job:requests:sum'

// There are enough of both kinds for every node to have some. Applications report errors, and hosts go down in a new
// outage
const applications = Array.from({ length: 6 }, (_, i) => `app-${i}`)
const hosts = Array.from({ length: 6 }, (_, i) => `host-${i}`)

export class Targets {
  readonly outages = new Set<Outage>(['lasting'])
  #requests = 0

  readonly listener: RequestListener = (request, response) => {
    const name = request.url!.slice(1)
    if (hosts.includes(name) && this.outages.has('new')) return void response.writeHead(503).end()

    const errors = outages.map((outage) => `errors{outage="${outage}"} ${Number(this.outages.has(outage))}\n`)
    response.setHeader('Content-Type', 'text/plain; version=0.0.4')
    if (name === applications[0]) errors.push(this.#continuingErrors)
    response.end(`requests_total ${++this.#requests}\n${applications.includes(name) ? errors.join('') : ''}`)
  }

  /** The exporter on the loopback of a machine. Only that of the first machine has outages. */
  localListener({ isFirst }: Readonly<{ isFirst: boolean }>): RequestListener {
    return (_, response) => {
      response.setHeader('Content-Type', 'text/plain; version=0.0.4')
      const isFailing = isFirst && this.outages.has('continuing')
      const state = isFailing ? `${this.#continuingErrors}local_errors 1` : 'local_works 1'
      response.end(`${state}\nlocal_errors_allowed 0\nlocal_kills_total ${Number(isFailing)}\n`)
    }
  }

  get #continuingErrors(): string {
    return this.outages.has('continuing') ? 'continuing_errors 1\n' : ''
  }
}

export const alertName = ({ alertname, outage, instance, kind }: Readonly<Record<string, string>>): string =>
  (alertname === 'BlindSpot' ? [alertname, kind] : [alertname, outage, instance]).filter(Boolean).join(' ')

export function alertsOf(outage: Outage, hasSender: boolean): string[] {
  if (outage === 'continuing') {
    const local = ['Continuing', 'LocalFor', 'LocalKept', 'LocalAbsent', 'LocalRecorded', 'LocalJoined']
    return [`Continuing ${applications[0]}`, ...local.map((name) => `${name} ${localInstance}`)]
  }
  return [
    ...applications.map((instance) => `Plain ${outage} ${instance}`),
    `Summed ${outage}`,
    `Recorded ${outage}`,
    ...(outage === 'new' ? hosts.map((instance) => `Down ${instance}`) : []),
    ...(hasSender ? [`Pushed ${outage}`] : []),
  ]
}

export function ruleFile(hasSender: boolean, hasLocalTarget: boolean): object {
  const groups = {
    plain: [{ alert: 'Plain', expr: 'errors > 0' }],
    summed: [{ alert: 'Summed', expr: 'sum by (outage) (errors) > 0' }],
    recorded: [
      { record: 'outage:errors:sum', expr: 'sum by (outage) (errors)' },
      { alert: 'Recorded', expr: 'outage:errors:sum > 0' },
    ],
    requests: [{ record: recordedSeries, expr: 'sum by (job) (requests_total)' }],
    down: [
      { alert: 'Down', expr: 'up == 0' },
      { alert: 'Continuing', expr: 'continuing_errors > 0' },
    ],
    heartbeat: [{ alert: heartbeat, expr: 'vector(1)' }],
    ...(hasLocalTarget && { local: localRules }),
    // With these short ranges, a side that the sender does not reach soon ends a real alert and begins a false one
    ...(hasSender && {
      pushed: [
        { alert: 'Pushed', expr: 'last_over_time(pushed_errors[15s]) > 0' },
        { alert: 'SenderGone', expr: 'absent_over_time(pushed_errors[15s])' },
      ],
    }),
  }
  return { groups: Object.entries(groups).map(([name, rules]) => ({ name, rules })) }
}

export function prometheusFile(targetsAddress: string, { hasLocalTarget = false } = {}): object {
  const targets = [...applications, ...hosts].map((instance) => ({
    targets: [`${targetsAddress}:80`],
    labels: { instance, __metrics_path__: `/${instance}` },
  }))
  return {
    global: { scrape_interval: '5s', evaluation_interval: '5s' },
    rule_files: ['rules.yml'],
    scrape_configs: [
      { job_name: 'site', static_configs: targets },
      ...(hasLocalTarget ? [{ job_name: 'local', static_configs: [{ targets: [localInstance] }] }] : []),
    ],
  }
}

/** Only the heartbeat is repeated, so that no repeat makes up for a lost page. */
export function alertmanagerFile(pagerAddress: string): object {
  return {
    route: {
      receiver: 'pager',
      group_by: ['...'],
      group_wait: '1s',
      group_interval: '5s',
      routes: [
        { matchers: [`alertname=${heartbeat}`], repeat_interval: '5s' },
        { matchers: ['alertname=Killed'], group_interval: '5m' },
        // A hive reports its own dead machines, which the pair cannot
        { matchers: ['alertname=~"Hive.+"'], receiver: 'nobody' },
      ],
    },
    receivers: [{ name: 'nobody' }, { name: 'pager', webhook_configs: [{ url: `http://${pagerAddress}/` }] }],
  }
}
