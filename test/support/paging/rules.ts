// The hosts and rules of the paging simulation, and a model of each alert: how it follows its cause on an undisturbed
// server. The model shares no code with the server. Its delays are ranges, because it does not know the slots of
// scrapes and evaluations.
import { heartbeatRule, type RuleFiles } from './site.ts'

/** Half-open, in monotonic time. */
export type Span = { fromMs: number; toMs: number }
/** What can be wrong with the hosts. */
export const causes = [
  'h0 down',
  'h1 down',
  'prod broken',
  'stage broken',
  'stalled',
  'erring',
  'd0 full',
  'd1 full',
  'd2 full',
] as const
export type Outages = Record<(typeof causes)[number], Span[]>

export type AlertModel = {
  /** As in a Page. */
  alert: string
  cause: (typeof causes)[number]
  /** Least and greatest time from the start of an outage to the first result with the alert. */
  riseMs: [number, number]
  /** Least and greatest time from the end of an outage to the first result without the alert. */
  fallMs: [number, number]
  forMs: number
  keepFiringForMs: number
  /** Time for a change to pass one scrape and one evaluation of each group of the chain. */
  roundMs: number
  rangeMs: number
  /** `marker`: it begins with a staleness marker. `range`: with a range that has no samples. */
  absence?: 'marker' | 'range'
  /** Whether missing samples can put it into a result. */
  firesInGaps?: boolean
}

/** Counters count whole seconds. */
const tickMs = 1_000
const rangeOf = (intervalMs: number) => 4 * intervalMs
const slowOf = (intervalMs: number) => 3 * intervalMs

export function hostsOf(outages: Outages, nowMs: () => number) {
  const is = (cause) => Number(outages[cause].some(({ fromMs, toMs }) => fromMs <= nowMs() && nowMs() < toMs))
  const spentMs = (cause) =>
    outages[cause].reduce((sum, { fromMs, toMs }) => sum + Math.max(0, Math.min(toMs, nowMs()) - fromMs), 0)
  return {
    h0: () => (is('h0 down') ? null : 'alive 1'),
    h1: () => (is('h1 down') ? null : 'alive 1'),
    h2: () => ['prod', 'stage'].map((env) => `broken{env="${env}"} ${is(`${env} broken`)}`).join('\n'),
    h3: () =>
      `requests ${Math.floor((nowMs() - spentMs('stalled')) / tickMs)}\nerrors ${Math.floor(spentMs('erring') / tickMs)}`,
    h4: () => ['d0', 'd1', 'd2'].map((disk) => `full{disk="${disk}"} ${is(`${disk} full`)}`).join('\n'),
  }
}

/** Counts of the changes so far. None of them changes the meaning of a rule. */
export type Edits = { annotations: number; files: number; groups: number }

export function rulesOf(intervalMs: number, edits: Edits): RuleFiles {
  const times = (count: number) => `${count * intervalMs}ms`
  const range = `${rangeOf(intervalMs)}ms`
  const annotations = { edit: `${edits.annotations}` }
  const group = (name: string, rules: object[], options = {}) => ({ name: `${name}${edits.groups}`, rules, ...options })
  const file = `rules${edits.files}.yml`
  // Both folders have the same names of files, groups, records and alerts
  const ofEnvironment = (env: string) => [
    group('quick', [{ record: 'env:broken', expr: `broken{env="${env}"}` }]),
    group('slow', [{ record: 'env:broken:max', expr: `max by (env) (env:broken{env="${env}"})` }], {
      interval: `${slowOf(intervalMs)}ms`,
    }),
    group('alerts', [{ alert: 'Broken', expr: `env:broken:max{env="${env}"} == 1`, for: times(2), annotations }]),
  ]
  return {
    [`/prod/${file}`]: ofEnvironment('prod'),
    [`/stage/${file}`]: ofEnvironment('stage'),
    [`/${file}`]: [
      group('heartbeat', [heartbeatRule]),
      group('hosts', [
        { alert: 'Down', expr: 'up == 0', annotations },
        { alert: 'LongDown', expr: 'up == 0', for: times(8), annotations },
        { alert: 'Sticky', expr: 'broken{env="prod"} == 1', keep_firing_for: times(3) },
      ]),
      group('absences', [
        { record: 'hosts:alive', expr: 'count(alive)' },
        { alert: 'Gone', expr: 'absent(alive{instance="h0:80"})', for: times(3) },
        { alert: 'Silent', expr: `absent_over_time(alive{instance="h1:80"}[${range}])`, for: times(2) },
      ]),
      group('rates', [
        { alert: 'Stalled', expr: `rate(requests[${range}]) < 0.01` },
        { alert: 'Erring', expr: `rate(errors[${range}]) > 0`, for: times(2) },
      ]),
      group('disks', [{ alert: 'Full', expr: 'full == 1', annotations }], { limit: 2 }),
    ],
  }
}

export function modelsOf(intervalMs: number): AlertModel[] {
  const roundMs = 2 * intervalMs
  const rangeMs = rangeOf(intervalMs)
  const chainMs = roundMs + intervalMs + slowOf(intervalMs)
  const direct = { riseMs: [0, roundMs], fallMs: [0, roundMs], forMs: 0, keepFiringForMs: 0, roundMs, rangeMs: 0 }
  const chained = { ...direct, riseMs: [0, chainMs], fallMs: [0, chainMs], roundMs: chainMs, forMs: 2 * intervalMs }
  // A range shows one kind of change with the next sample, and the other when the last sample from before it has left
  // the range
  const entersMs = [0, roundMs + tickMs]
  const leavesMs = [rangeMs - intervalMs - tickMs, rangeMs + intervalMs]
  const firesInGaps = true
  return [
    { ...direct, alert: 'Down h0', cause: 'h0 down' },
    { ...direct, alert: 'Down h1', cause: 'h1 down' },
    { ...direct, alert: 'LongDown h0', cause: 'h0 down', forMs: 8 * intervalMs },
    { ...direct, alert: 'LongDown h1', cause: 'h1 down', forMs: 8 * intervalMs },
    { ...direct, alert: 'Sticky prod h2', cause: 'prod broken', keepFiringForMs: 3 * intervalMs },
    { ...direct, alert: 'Gone h0', cause: 'h0 down', forMs: 3 * intervalMs, absence: 'marker', firesInGaps },
    {
      ...direct,
      alert: 'Silent h1',
      cause: 'h1 down',
      riseMs: leavesMs,
      rangeMs,
      forMs: 2 * intervalMs,
      absence: 'range',
      firesInGaps,
    },
    { ...direct, alert: 'Stalled h3', cause: 'stalled', riseMs: leavesMs, fallMs: entersMs, rangeMs, firesInGaps },
    {
      ...direct,
      alert: 'Erring h3',
      cause: 'erring',
      riseMs: entersMs,
      fallMs: leavesMs,
      rangeMs,
      forMs: 2 * intervalMs,
    },
    ...['prod', 'stage'].map((env) => ({ ...chained, alert: `Broken ${env}`, cause: `${env} broken` })),
    ...['d0', 'd1', 'd2'].map((disk) => ({ ...direct, alert: `Full ${disk} h4`, cause: `${disk} full` })),
  ] as AlertModel[]
}
