// Metrics of all processes of node:cluster. The primary process asks the workers, and adds up their answers.
import cluster from 'node:cluster'
import { appendAll } from '../core/base/append-all.ts'
import { messageOf } from '../core/base/errors.ts'
import { largest, smallest } from '../core/base/extremes.ts'
import { pushTo } from '../core/base/multi-map.ts'
import {
  register,
  Registry,
  type Aggregator,
  type MetricObject,
  type MetricValue,
  type RegistryContentType,
} from './prom-client-registry.ts'

/** The types of the messages between the primary process and the workers. */
const asked = 'promhive:metrics-asked'
const answered = 'promhive:metrics-answered'
type Message = { type?: string; id?: number; metrics?: MetricObject[][]; error?: string }
const responseMs = 5_000

const adders: Readonly<Record<Exclude<Aggregator, 'omit'>, (values: number[]) => number>> = {
  sum: (values) => values.reduce((a, b) => a + b, 0),
  first: (values) => values[0]!,
  min: (values) => smallest(values),
  max: (values) => largest(values),
  average: (values) => values.reduce((a, b) => a + b, 0) / values.length,
}

let registries: readonly Registry[] = [register]
let requests = 0
/** In the primary process: the handler for the workers' answers, by the id of the request. */
const waiting = new Map<number, (message: Message) => void>()
let listens = false

function listen(): void {
  if (listens) return
  listens = true
  if (cluster.isPrimary) {
    cluster.on('message', (_worker, message: Message) => {
      if (message?.type === answered) waiting.get(message.id!)?.(message)
    })
    return
  }
  process.on('message', (message: Message) => {
    if (message?.type !== asked) return
    const { id } = message
    Promise.all(registries.map((registry) => registry.getMetricsAsJSON())).then(
      (metrics) => process.send!({ type: answered, id, metrics }),
      (thrown: unknown) => process.send!({ type: answered, id, error: messageOf(thrown) }),
    )
  })
}

export class AggregatorRegistry<T extends RegistryContentType = RegistryContentType> extends Registry<T> {
  constructor(contentType?: T) {
    super(contentType)
    listen()
  }

  /**
   * The metrics of all workers in the text format. Rejects if a worker fails, or does not answer within five seconds.
   */
  async clusterMetrics(): Promise<string> {
    const workers = Object.values(cluster.workers ?? {}).filter((worker) => worker?.isConnected() === true)
    if (workers.length === 0) return ''
    const id = requests++
    const lists: MetricObject[][] = []
    let timer: NodeJS.Timeout | undefined
    try {
      await new Promise<void>((resolve, reject) => {
        timer = setTimeout(() => reject(new Error('Operation timed out.')), responseMs)
        let left = workers.length
        waiting.set(id, ({ metrics = [], error }) => {
          if (error !== undefined) reject(new Error(error))
          appendAll(lists, metrics)
          if (--left === 0) resolve()
        })
        for (const worker of workers) worker!.send({ type: asked, id })
      })
    } finally {
      clearTimeout(timer)
      waiting.delete(id)
    }
    return AggregatorRegistry.aggregate(lists, this.contentType).metrics()
  }

  /**
   * Combines lists from `getMetricsAsJSON` into one registry. Values are summed, unless a metric has another
   * `aggregator`.
   */
  static aggregate<T extends RegistryContentType>(lists: readonly MetricObject[][], contentType?: T): Registry<T> {
    const whole = new Registry(contentType)
    for (const [name, metrics] of grouped(lists.flat(), (metric) => metric.name)) {
      const { help, type, aggregator } = metrics[0]!
      if (aggregator === 'omit') continue
      const add = adders[aggregator]
      if (add === undefined) throw new Error(`'${String(aggregator)}' is not a defined aggregator.`)
      const keyOf = ({ labels, metricName = '' }: MetricValue): string =>
        JSON.stringify([metricName, Object.entries(labels).sort(([a], [b]) => (a < b ? -1 : 1))])
      const all = metrics.flatMap((metric) => metric.values)
      const byLabels = grouped(all, keyOf)
      const values = Array.from(byLabels.values(), (same) => ({
        ...same[0]!,
        value: add(same.map(({ value }) => value)),
      }))
      const get = async (): Promise<MetricObject> => ({
        name,
        help,
        type,
        aggregator,
        values: values.map((value) => ({ ...value })),
      })
      // A combined metric has only its list of values, and no `instrument` that stores any
      whole.registerMetric({
        name,
        help,
        type,
        aggregator,
        instrument: null,
        get,
        reset: () => void values.splice(0),
        update: () => {},
      })
    }
    return whole
  }

  /** For workers: sets the registries whose metrics are sent, instead of the global one. */
  static setRegistries(given: Registry | readonly Registry[]): void {
    const all = Array.isArray(given) ? (given as readonly Registry[]) : [given as Registry]
    for (const registry of all)
      if (!(registry instanceof Registry)) throw new TypeError(`Expected Registry, got ${typeof registry}`)
    registries = all
  }
}

/** Map.groupBy, which Node 20 lacks. */
function grouped<V>(values: readonly V[], keyOf: (value: V) => string): Map<string, V[]> {
  const groups = new Map<string, V[]>()
  for (const value of values) {
    pushTo(groups, keyOf(value), value)
  }
  return groups
}

// A worker answers even if it does not create an AggregatorRegistry
if (cluster.isWorker) listen()
