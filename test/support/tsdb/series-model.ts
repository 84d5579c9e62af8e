// Series as plain arrays of text, to compare with what a head or a block returns.
import { expect } from 'vitest'
import type { Rng } from '../../../src/core/base/rng.ts'
import type { Histogram } from '../../../src/core/model/histogram.ts'
import { labelValue, type Labels } from '../../../src/core/model/labels.ts'
import type { Matcher } from '../../../src/core/model/matcher.ts'
import { SampleColumns, type SeriesSource } from '../../../src/core/model/samples.ts'
import { staleHistogram } from '../../../src/storage/tsdb/chunks/histogram.ts'

/** Samples are text by their time. */
export type ModelSeries = { labels: Labels; samples: Map<number, string> }

/** SEED=… draws other cases. */
export const modelSeed = Number(process.env['SEED'] ?? 1)

export function pick<T>(rng: Rng, items: readonly T[]): T {
  return items[rng.below(items.length)]!
}

/** A histogram in which each of the buckets has the same count. */
export function flatHistogram(buckets: number, each: number, more: Partial<Histogram> = {}): Histogram {
  const positiveBuckets = new Float64Array(buckets).fill(each)
  return {
    ...staleHistogram,
    isFloat: false,
    count: buckets * each,
    sum: each,
    positiveSpans: [{ offset: 0, length: buckets }],
    positiveBuckets,
    ...more,
  }
}

export function sampleText(value: number | Histogram): string {
  return typeof value === 'number'
    ? String(value)
    : `{${value.count} ${value.sum} ${value.positiveBuckets.reduce((sum, n) => sum + n, 0)}}`
}

export function samplesText({ length, times, values, histograms }: SampleColumns): string {
  let text = ''
  for (let i = 0; i < length; i++) text += ` ${times[i]}=${sampleText(histograms?.[i] ?? values[i]!)}`
  return text
}

/** Like `toEqual` for long lists: quick, and shows only the first difference. */
export function expectSameLines(got: readonly string[], wanted: readonly string[], what = ''): void {
  const at =
    got.length < wanted.length
      ? wanted.findIndex((line, i) => line !== got[i])
      : got.findIndex((line, i) => line !== wanted[i])
  if (at >= 0) expect(got[at], `${what}: line ${at} of ${got.length}, ${wanted.length} wanted`).toBe(wanted[at])
}

function passes({ name, kind, value }: Matcher): (series: ModelSeries) => boolean {
  const pattern = kind.endsWith('~') ? new RegExp(`^(?:${value})$`, 's') : null
  return ({ labels }) =>
    (pattern?.test(labelValue(labels, name)) ?? labelValue(labels, name) === value) !== kind.startsWith('!')
}

/** Compares the samples that a selector finds in a source with those of the model. */
export function expectSelection(
  source: SeriesSource,
  model: Iterable<ModelSeries>,
  matchers: readonly Matcher[],
  startMs = -1e15,
  endMs = 1e15,
): void {
  const tests = matchers.map(passes)
  const wanted: string[] = []
  for (const series of model) {
    if (!tests.every((test) => test(series))) continue
    const times = [...series.samples.keys()].filter((time) => time >= startMs && time <= endMs).sort((a, b) => a - b)
    if (times.length > 0)
      wanted.push(series.labels.join() + times.map((time) => ` ${time}=${series.samples.get(time)}`).join(''))
  }
  const set = source.select({ matchers, startMs, endMs })
  const columns = new SampleColumns()
  const got: string[] = []
  for (let i = 0; i < set.length; i++) {
    set.read(i, columns)
    if (columns.length > 0) got.push(set.labels(i).join() + samplesText(columns))
  }
  expectSameLines(got.sort(), wanted.sort(), JSON.stringify([matchers, startMs, endMs]).slice(0, 300))
}

/**
 * The labels of series number `n`. Their posting lists have one series, a few, a tenth, a half, and all; a few values
 * are long.
 */
export function numberedLabels(n: number): Labels {
  const long = n % 97 === 0 ? ['long', `${n}`.padEnd([127, 128, 300, 5000][n % 4]!, 'é')] : []
  const optional = n % 3 === 0 ? [`opt${n % 2}`, 'x'] : []
  return [
    '__name__',
    `m${n % 2}`,
    'all',
    'yes',
    'few',
    `f${n >> 2}`,
    'id',
    `i${n}`,
    ...long,
    ...optional,
    'tenth',
    `t${n % 10}`,
  ]
}

/** One to three matchers of any kind for the labels of series up to number `count`. */
export function randomSelector(rng: Rng, count: number): Matcher[] {
  return Array.from({ length: 1 + rng.below(3) }, () => {
    const labels = numberedLabels(rng.below(count))
    const at = rng.below(labels.length / 2) * 2
    const name = labels[at]!
    const value = labels[at + 1]!
    const other = labelValue(numberedLabels(rng.below(count)), name)
    if (rng.chance(0.4)) return { name, kind: rng.chance(0.7) ? '=' : '!=', value: rng.chance(0.9) ? value : '' }
    const patterns = [
      `${value}|${other}`,
      `${value}|${value}`,
      `(${value}|${other}|${value})`,
      `${value.slice(0, 2)}.*`,
      `.*${value.at(-1)}`,
      '.+',
      `${value}|`,
    ]
    return { name, kind: rng.chance(0.7) ? '=~' : '!~', value: pick(rng, patterns) }
  })
}
