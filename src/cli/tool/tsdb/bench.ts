// `tsdb bench write`: writes simulated scrapes to a new storage, and prints the samples a second. Source: prometheus
// cmd/promtool/tsdb.go. Prometheus also writes profiles; here, use `node --cpu-prof`.
import { labelsFromObject, labelsKey, type Labels } from '../../../core/model/labels.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import type { Appender } from '../../../core/model/appender.ts'
import { formatFloatG } from '../../../core/model/number-text.ts'
import { printDuration } from '../../../alerting/template/time.ts'

const intervalMs = 30_000
/** The number of scrapes that each group of series writes in one round. */
const roundScrapes = 100
/** The number of series in a group, which stands for one target. */
const groupSeries = 1000

export type BenchOptions = Readonly<{ metrics: number; scrapes: number }>
export type BenchIo = Readonly<{
  print(line: string): void
  monotonicMs(): number
  /** Returns the file with series, one on each line as JSON. */
  read(): string
  /** Opens an empty storage. */
  open(): Promise<Readonly<{ appender: Appender; close(): Promise<void> }>>
}>

export async function benchWrite({ metrics, scrapes }: BenchOptions, io: BenchIo): Promise<void> {
  const stage = async <T>(name: string, run: () => T | Promise<T>): Promise<{ result: T; ms: number }> => {
    io.print(`>> start stage=${name}`)
    const started = io.monotonicMs()
    const result = await run()
    const ms = io.monotonicMs() - started
    io.print(`>> completed stage=${name} duration=${printDuration(BigInt(Math.round(ms * 1e6)))}`)
    return { result, ms }
  }
  const { result: labels } = await stage('readData', () => readBenchSeries(io.read(), metrics))
  const storage = await io.open()
  try {
    const { result: total, ms } = await stage('ingestScrapes', async () => {
      const appended = await ingest(storage.appender, labels, scrapes)
      io.print('ingestion completed')
      return appended
    })
    io.print(` > total samples: ${total}`)
    io.print(` > samples/sec: ${formatFloatG(total / (ms / 1000))}`)
  } finally {
    await stage('stopStorage', () => storage.close())
  }
}

/**
 * Reads series such as `{"__name__":"m","a":"b"}`, one on each line, without duplicates and at most `most`. Throws
 * BAD_REQUEST.
 */
export function readBenchSeries(text: string, most: number): Labels[] {
  const out = new Map<string, Labels>()
  let line = 0
  for (const each of text.split('\n')) {
    line++
    if (out.size >= most) break
    if (each.trim() === '') continue
    let labels: Labels
    try {
      labels = labelsFromObject(JSON.parse(each) as Record<string, string>)
    } catch (thrown) {
      throw new PromhiveError(
        'BAD_REQUEST',
        `line ${line} is no series such as {"__name__":"m","a":"b"}`,
        { line },
        thrown,
      )
    }
    out.set(labelsKey(labels), labels)
  }
  return [...out.values()]
}

async function ingest(appender: Appender, labels: readonly Labels[], scrapes: number): Promise<number> {
  // For each group, the handles of its series: the numbers that `appender.open` gives for their labels
  const groups: Uint32Array[] = []
  for (let from = 0; from < labels.length; from += groupSeries)
    groups.push(Uint32Array.from(labels.slice(from, from + groupSeries), (one) => appender.open(one)))
  let total = 0
  for (let first = 0; first < scrapes; first += roundScrapes) {
    // Writes all groups at the same time, like targets
    await Promise.all(
      groups.map(async (handles) => {
        const values = new Float64Array(handles.length).fill(123_456_789)
        for (let n = 1; n <= Math.min(roundScrapes, scrapes - first); n++) {
          for (let i = 0; i < values.length; i++) values[i]! += 1000
          // With `times: null`, all samples have the time `timeMs`
          const batch = { length: handles.length, handles, values, times: null, timeMs: (first + n) * intervalMs }
          const { appended, firstError } = await appender.append(batch)
          total += appended
          if (appended < handles.length)
            throw new PromhiveError('INTERNAL', `${handles.length - appended} samples were refused: ${firstError}`)
        }
      }),
    )
  }
  return total
}
