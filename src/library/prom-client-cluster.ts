// Metrics of all processes of node:cluster. The primary process asks the workers, and adds up their answers.
import cluster from 'node:cluster'
import { appendAll } from '../core/base/append-all.ts'
import { messageOf } from '../core/base/errors.ts'
import { largest, smallest } from '../core/base/extremes.ts'
import {
  register,
  Registry,
  type Aggregator,
  type MetricObject,
  type MetricValue,
  type RegistryContentType,
} from './prom-client-registry.ts'

/** The types of the messages between the primary process and the workers. */
const requestType = 'promhive:metrics-asked'
const responseType = 'promhive:metrics-answered'
type Message = { type?: string; id?: number; metrics?: MetricObject[][]; error?: string }
const responseTimeoutMs = 5_000

const aggregatorFunctions: Readonly<Record<Exclude<Aggregator, 'omit'>, (values: number[]) => number>> = {
  sum: (values) => values.reduce((a, b) => a + b, 0),
  first: (values) => values[0]!,
  min: (values) => smallest(values),
  max: (values) => largest(values),
  average: (values) => values.reduce((a, b) => a + b, 0) / values.length,
}

let registries: readonly Registry[] = [register]
let nextRequestId = 0
/** In the primary process: the handler for the workers' answers, by the id of the request. */
const responseHandlers = new Map<number, (message: Message) => void>()
let isListening = false

/** In the primary process, listens for the workers' answers. In a worker, answers the primary's requests. */
function listen(): void {
  if (isListening) return
  isListening = true
  if (cluster.isPrimary) {
    cluster.on('message', (_worker, message: Message) => {
      if (message?.type === responseType) responseHandlers.get(message.id!)?.(message)
    })
    return
  }

  process.on('message', (message: Message) => {
    if (message?.type !== requestType) return
    const { id } = message
    Promise.all(registries.map((registry) => registry.getMetricsAsJSON())).then(
      (metrics) => process.send!({ type: responseType, id, metrics }),
      (thrown: unknown) => process.send!({ type: responseType, id, error: messageOf(thrown) }),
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

    const id = nextRequestId++
    const lists: MetricObject[][] = []
    let timer: NodeJS.Timeout | undefined
    try {
      await new Promise<void>((resolve, reject) => {
        timer = setTimeout(() => reject(new Error('Operation timed out.')), responseTimeoutMs)
        let missingResponses = workers.length
        responseHandlers.set(id, ({ metrics = [], error }) => {
          if (error !== undefined) reject(new Error(error))
          appendAll(lists, metrics)
          missingResponses--
          if (missingResponses === 0) resolve()
        })
        for (const worker of workers) worker!.send({ type: requestType, id })
      })
    } finally {
      clearTimeout(timer)
      responseHandlers.delete(id)
    }
    return AggregatorRegistry.aggregate(lists, this.contentType).metrics()
  }

  /**
   * Combines lists from `getMetricsAsJSON` into one registry. Values are summed, unless a metric has another
   * `aggregator`.
   */
  static aggregate<T extends RegistryContentType>(lists: readonly MetricObject[][], contentType?: T): Registry<T> {
    const combined = new Registry(contentType)
    for (const [name, metrics] of Map.groupBy(lists.flat(), (metric) => metric.name)) {
      const { help, type, aggregator } = metrics[0]!
      if (aggregator === 'omit') continue
      const combine = aggregatorFunctions[aggregator]
      if (combine === undefined) throw new Error(`'${String(aggregator)}' is not a defined aggregator.`)

      const allValues = metrics.flatMap((metric) => metric.values)
      const bySeries = Map.groupBy(allValues, seriesKey)
      const values = Array.from(bySeries.values(), (sameSeries) => ({
        ...sameSeries[0]!,
        value: combine(sameSeries.map(({ value }) => value)),
      }))

      const get = async (): Promise<MetricObject> => ({
        name,
        help,
        type,
        aggregator,
        values: values.map((value) => ({ ...value })),
      })
      // A combined metric has only its list of values, and no `instrument` that stores any
      combined.registerMetric({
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
    return combined
  }

  /** For workers: sets the registries whose metrics are sent, instead of the global one. */
  static setRegistries(given: Registry | readonly Registry[]): void {
    const givenList = Array.isArray(given) ? (given as readonly Registry[]) : [given as Registry]
    for (const registry of givenList)
      if (!(registry instanceof Registry)) throw new TypeError(`Expected Registry, got ${typeof registry}`)
    registries = givenList
  }
}

/** Equal for the values that different workers have of one series. */
function seriesKey({ labels, metricName = '' }: MetricValue): string {
  const sortedLabels = Object.entries(labels).sort(([a], [b]) => (a < b ? -1 : 1))
  return JSON.stringify([metricName, sortedLabels])
}

// A worker answers even if it does not create an AggregatorRegistry
if (cluster.isWorker) listen()
