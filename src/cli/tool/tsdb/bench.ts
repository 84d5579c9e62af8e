// `tsdb bench write`: writes simulated scrapes to a new storage, and prints the samples per second. Source: prometheus
// cmd/promtool/tsdb.go. Prometheus also writes profiles; here, use `node --cpu-prof`.
import { labelsFromObject, labelsKey, type Labels } from '../../../core/model/labels.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import type { Appender } from '../../../core/model/appender.ts'
import { formatFloatG } from '../../../core/model/number-text.ts'
import { printDuration } from '../../../alerting/template/time.ts'

const scrapeIntervalMs = 30_000
/** The number of scrapes that each group of series writes in one round. */
const scrapesPerRound = 100
/** The number of series in a group, which stands for one target. */
const seriesPerGroup = 1000
const initialValue = 123_456_789
const increasePerScrape = 1000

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
  const timeStage = async <T>(name: string, run: () => T | Promise<T>): Promise<{ result: T; ms: number }> => {
    io.print(`>> start stage=${name}`)
    const startedMs = io.monotonicMs()
    const result = await run()
    const ms = io.monotonicMs() - startedMs
    const nanoseconds = BigInt(Math.round(ms * 1e6))
    io.print(`>> completed stage=${name} duration=${printDuration(nanoseconds)}`)
    return { result, ms }
  }

  const { result: labels } = await timeStage('readData', () => readBenchSeries(io.read(), metrics))
  const storage = await io.open()
  try {
    const { result: total, ms } = await timeStage('ingestScrapes', async () => {
      const appended = await ingest(storage.appender, labels, scrapes)
      io.print('ingestion completed')
      return appended
    })
    io.print(` > total samples: ${total}`)
    io.print(` > samples/sec: ${formatFloatG(total / (ms / 1000))}`)
  } finally {
    await timeStage('stopStorage', () => storage.close())
  }
}

/**
 * Reads series such as `{"__name__":"m","a":"b"}`, one on each line, without duplicates and at most `seriesMax`.
 * Throws BAD_REQUEST.
 */
export function readBenchSeries(text: string, seriesMax: number): Labels[] {
  const seriesByKey = new Map<string, Labels>()
  let line = 0
  for (const lineText of text.split('\n')) {
    line++
    if (seriesByKey.size >= seriesMax) break
    if (lineText.trim() === '') continue
    let labels: Labels
    try {
      labels = labelsFromObject(JSON.parse(lineText) as Record<string, string>)
    } catch (thrown) {
      throw new PromhiveError(
        'BAD_REQUEST',
        `line ${line} is no series such as {"__name__":"m","a":"b"}`,
        { line },
        thrown,
      )
    }
    seriesByKey.set(labelsKey(labels), labels)
  }
  return [...seriesByKey.values()]
}

/** Writes `scrapes` samples to each series, as a rising counter. Returns the number of samples that were appended. */
async function ingest(appender: Appender, labels: readonly Labels[], scrapes: number): Promise<number> {
  // For each group, the handles of its series: the numbers that `appender.open` gives for their labels
  const groups: Uint32Array[] = []
  for (let from = 0; from < labels.length; from += seriesPerGroup)
    groups.push(
      Uint32Array.from(labels.slice(from, from + seriesPerGroup), (seriesLabels) => appender.open(seriesLabels)),
    )

  let total = 0
  for (let scrapesDone = 0; scrapesDone < scrapes; scrapesDone += scrapesPerRound) {
    const scrapesInRound = Math.min(scrapesPerRound, scrapes - scrapesDone)
    // Writes all groups at the same time, like targets
    await Promise.all(
      groups.map(async (handles) => {
        const values = new Float64Array(handles.length).fill(initialValue)
        for (let scrape = 1; scrape <= scrapesInRound; scrape++) {
          for (let i = 0; i < values.length; i++) values[i]! += increasePerScrape
          const timeMs = (scrapesDone + scrape) * scrapeIntervalMs
          // With `times: null`, all samples have the time `timeMs`
          const batch = { length: handles.length, handles, values, times: null, timeMs }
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
