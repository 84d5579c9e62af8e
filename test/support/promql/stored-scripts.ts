// Runs a promqltest script on a real storage. Each query must give the result, warnings and error that it gives on
// samples in memory, which test/conformance/promql.test.ts compares with the script's expectations.
import { ActiveQueries } from '../../../src/storage/query/active-queries.ts'
import { QueryLog } from '../../../src/storage/query/query-log.ts'
import { QueryService } from '../../../src/storage/query/query-service.ts'
import { Cancel } from '../../../src/core/base/cancel.ts'
import { silentLogger } from '../../../src/core/base/logger.ts'
import { MetricsRegistry } from '../../../src/core/base/metrics.ts'
import { seededRng } from '../../../src/core/base/rng.ts'
import { compareText } from '../../../src/core/model/labels.ts'
import type { Clock } from '../../../src/core/ports/clock.ts'
import { simulatedDisk } from '../../../src/core/ports/simulated/disk.ts'
import { Budget, plan, runQuery } from '../../../src/promql/engine.ts'
import { allFeatures, parseExpr } from '../../../src/promql/parse/parse.ts'
import { load, type RunnerOptions } from '../../../src/promql/promqltest/runner.ts'
import { parseScript, type EvalCommand } from '../../../src/promql/promqltest/script.ts'
import { MemoryStorage } from '../../../src/promql/promqltest/storage.ts'
import type { Storage } from '../../../src/server/storage/storage.ts'
import { numbersDifference, numbersOf, seriesKey } from '../query-responses.ts'
import { encodeQueryValue } from './query-results.ts'
import { shardsQueryable } from '../../../src/storage/query/shards-queryable.ts'

/** A storage that has the samples. `run` advances its virtual clock until a promise settles. */
export type Loaded = Readonly<{
  storage: Storage
  clock: Clock
  run: <T>(promise: Promise<T>) => Promise<T>
  end: () => unknown
}>
export type Write = (storage: Storage) => Promise<void>

/** Keeps the samples as the script gives them: when they are read, histograms have other hints. */
class RecordingStorage extends MemoryStorage {
  readonly series = new Map()
  override append(labels, timeMs, value, histogram = null, startTimeMs = 0) {
    super.append(labels, timeMs, value, histogram, startTimeMs)
    const key = JSON.stringify(labels)
    if (!this.series.has(key)) this.series.set(key, { labels, samples: new Map() })
    this.series.get(key).samples.set(timeMs, { timeMs, value, histogram, startTimeMs })
  }

  /** In the order of time, half an hour in each append, so that no sample is too old. */
  readonly write: Write = async ({ appender }) => {
    const all = [...this.series.values()].flatMap(({ labels, samples }) => {
      const handle = appender.open(labels)
      return Array.from(samples.values(), (sample) => ({ ...sample, handle }))
    })
    all.sort((a, b) => a.timeMs - b.timeMs)
    for (const part of Map.groupBy(all, ({ timeMs }) => Math.floor(timeMs / 1_800_000)).values()) {
      const floats = part.filter(({ histogram }) => histogram === null)
      const column = (name: string) => Float64Array.from(floats, (sample) => sample[name])
      const { appended, firstError } = await appender.append({
        length: floats.length,
        handles: Uint32Array.from(floats, ({ handle }) => handle),
        times: column('timeMs'),
        values: column('value'),
        startTimes: column('startTimeMs'),
        timeMs: 0,
        histograms: part.filter(({ histogram }) => histogram !== null),
      })
      if (appended !== part.length) throw new Error(`samples were refused: ${firstError}`)
    }
  }
}

/** @param open makes a new storage and calls `write`. @returns the number of queries, and the differences. */
export async function runStored(text: string, options: RunnerOptions, open: (write: Write) => Promise<Loaded>) {
  const promql = {
    ...allFeatures,
    delayedNameRemoval: options.delayedNameRemoval,
    useStartTimestamps: true,
    typeAndUnitLabels: false,
  }
  const failures: string[] = []
  let queries = 0
  let memory = new RecordingStorage()
  let stored = null
  for (const command of parseScript(text).commands) {
    if (command.kind !== 'eval') {
      // Each load begins at time 0, which is too old for a storage that has newer samples
      await stored?.end()
      stored = null
      if (command.kind === 'clear') memory = new RecordingStorage()
      else load(command, memory)
      continue
    }
    if (stored === null) {
      const loaded = await open(memory.write)
      stored = { ...loaded, service: queryService(loaded, options, promql) }
    }
    const isOrdered = command.expects.has('ordered')
    const wanted = await outcome(isOrdered, () => inMemory(command, memory, options, promql))
    const got = await outcome(isOrdered, () => stored.run(inStorage(command, stored.service)))
    const problem = numbersDifference(wanted, got)
    if (problem !== null) failures.push(`line ${command.line}: ${command.expr}: ${problem}`)
    queries++
  }
  await stored?.end()
  return { queries, failures }
}

async function outcome(isOrdered: boolean, query) {
  try {
    const { data, warnings, infos } = await query()
    const parsed = JSON.parse(Buffer.concat(data).toString())
    const numbers = numbersOf({ status: 'success', data: parsed }).set(
      'annotations',
      [...warnings, ...infos].sort(compareText),
    )
    return isOrdered
      ? numbers.set(
          'order',
          parsed.result.map(({ metric }) => seriesKey(metric)),
        )
      : numbers
  } catch (thrown) {
    return new Map([['error', [thrown.code === 'PROMQL_PARSE' ? thrown.code : thrown.message]]])
  }
}

function inMemory({ expr: text, isRange, startMs, endMs, stepMs }: EvalCommand, memory, options, features) {
  const { expr } = parseExpr(text, allFeatures)
  if (expr === null) throw Object.assign(new Error(text), { code: 'PROMQL_PARSE' })
  const range = isRange ? { startMs, endMs, stepMs } : { startMs, endMs: startMs, stepMs: 0 }
  const { value, annotations } = runQuery(
    plan(expr, { ...options, ...range, features }),
    memory,
    new Budget({ samplesMax: Infinity }),
  )
  return { data: [encodeQueryValue(value)], ...annotations.print(text) }
}

function inStorage({ expr: query, isRange, startMs, endMs, stepMs }: EvalCommand, service: QueryService) {
  const input = {
    query,
    timeoutMs: null,
    limit: 0,
    lookbackMs: null,
    stats: 'none',
    useStartTimestamps: null,
    cost: null,
    origin: {},
  }
  if (isRange) return service.range({ ...input, startMs, endMs, stepMs, asColumns: false }, new Cancel())
  return service.instant({ ...input, timeMs: startMs }, new Cancel())
}

function queryService({ storage: { workers, holders }, clock }: Loaded, options: RunnerOptions, promql) {
  const shared = { clock, logger: silentLogger, metrics: new MetricsRegistry() }
  const disk = simulatedDisk(seededRng(1))
  disk.makeDirectory('/queries')
  return new QueryService({
    ...shared,
    workers,
    queryable: shardsQueryable({ workers, holders }),
    log: new QueryLog({ ...shared, open: () => null }),
    active: new ActiveQueries('/queries', 1, { ...shared, disk }),
    promql,
    timeoutMs: 120_000,
    concurrencyMax: 1,
    samplesMax: options.samplesMax,
    lookbackMs: options.lookbackMs,
    evaluationIntervalMs: () => options.defaultSubqueryStepMs,
    costLimits: () => null,
  })
}
