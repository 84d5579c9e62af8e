// info(): adds the labels of info series, such as target_info, to the series with the same identifying labels,
// `instance` and `job`. Source: prometheus promql/info.go.
//
// A signature is an info series' name with its identifying labels. In the vector of info series, each value is the time
// of the sample in seconds, so that the newest series wins if several have the same signature.
// A vector has a row for each series, with a cell for each step, and `presence` says whether a cell is empty, a float
// or a histogram. `nextRow` returns the index of a new row's first cell, and `pushRow` then adds the row.
import {
  keyPart,
  labelsKey,
  labelValue,
  metricName,
  printLabels,
  withLabel,
  type Labels,
} from '../../core/model/labels.ts'
import type { Matcher } from '../../core/model/matcher.ts'
import { compileMatchers, type CompiledMatcher } from '../../core/model/matching.ts'
import { executionError, duplicateError } from '../budget.ts'
import {
  absent,
  dropsName,
  duplicateText,
  floatSample,
  histogramSample,
  isMetadataLabel,
  nextRow,
  pushRow,
  settleNames,
  startVector,
  type Vector,
} from '../vector.ts'
import type { FunctionContext } from './instant.ts'

const identifying = ['instance', 'job'] as const

/**
 * @param base the series that get the labels: info's first argument.
 * @param matchers matchers of info's second argument, as in the query; empty if it has none.
 * @throws PROMQL_EXECUTION if two info series contradict each other.
 */
export function addInfo(base: Vector, info: Vector, matchers: readonly Matcher[], context: FunctionContext): Vector {
  // Completes a pending removal of metric names.
  settleNames(base)
  const names = matchers.filter((m) => m.name === '__name__')
  const data = compileMatchers(matchers.filter((m) => m.name !== '__name__'))
  const ignored = infoNames(names)
  const isInfo = base.labels.map((labels) => ignored.every((m) => m.matches(metricName(labels))))
  const wanted = new InfoSeries(info, base, isInfo)
  const dataNames = new Set(data.map((m) => m.name))
  // If a matcher needs a label to exist, series without a matching info series are dropped.
  const required = data.some((m) => !m.matches(''))
  const { steps } = base
  const { budget } = context
  const out = startVector(steps, base.length, budget)
  out.distinctWithoutNames = false
  const rows = new Map<string, number>()
  for (let i = 0; i < base.length; i++) {
    const labels = base.labels[i]!
    // The result's labels and the info series at the previous step, and the row of those labels; −1 if it must be
    // looked up.
    let labelsBefore: Labels | null = null
    let sourcesBefore = ''
    let row = -1
    for (let k = 0; k < steps; k++) {
      const cell = i * steps + k
      const kind = base.presence[cell]!
      if (kind === absent) continue
      budget.tick(8)
      let result: Labels | null = labels
      // The added labels may differ from step to step. They are built again when other info series apply
      if (!isInfo[i]) {
        const sources = wanted.at(labels, k)
        const key = sources.join()
        if (labelsBefore === null || key !== sourcesBefore || row < 0) {
          result = enriched(labels, sources, info, dataNames)
          if (sources.length === 0 && required) result = null
        } else result = labelsBefore
        sourcesBefore = key
        if (result !== labelsBefore) row = -1
      }
      labelsBefore = result
      if (result === null) continue
      if (row < 0) {
        const key = labelsKey(result)
        const known = rows.get(key)
        if (known === undefined) {
          const at = nextRow(out, budget)
          out.presence.fill(absent, at, at + steps)
          row = out.length
          rows.set(key, row)
          pushRow(out, result, null, dropsName(base, i))
        } else row = known
      }
      const target = row * steps + k
      if (out.presence[target] !== absent) throw duplicateError(duplicateText)
      out.presence[target] = kind
      out.values[target] = base.values[cell]!
      if (kind === histogramSample) {
        out.histograms ??= []
        while (out.histograms.length < out.length) out.histograms.push(null)
        out.histograms[row] ??= []
        out.histograms[row]![k] = base.histograms![i]![k]!
      }
    }
  }
  if (out.histograms !== null) while (out.histograms.length < out.length) out.histograms.push(null)
  return out
}

/** Matchers for names of info series. Series that match are info series themselves, and are not changed. */
function infoNames(names: readonly Matcher[]): CompiledMatcher[] {
  if (names.length === 0) return compileMatchers([{ name: '__name__', kind: '=', value: 'target_info' }])
  if (names.some((m) => m.kind === '=' || m.kind === '=~')) return compileMatchers(names)
  return compileMatchers([{ name: '__name__', kind: '=~', value: '.+_info' }, ...names])
}

/** Info series by their metric and identifying labels. */
class InfoSeries {
  readonly #info: Vector
  readonly #bySignature = new Map<string, number[]>()
  readonly #names: string[] = []
  constructor(info: Vector, base: Vector, isInfo: readonly boolean[]) {
    this.#info = info
    // Ignores info series whose identifying values do not occur, as if the selector had excluded them
    const wanted = new IdentifyingValues()
    base.labels.forEach((labels, i) => {
      if (!isInfo[i]) wanted.add(labels)
    })
    const names = new Set<string>()
    for (let i = 0; i < info.length; i++) {
      const labels = info.labels[i]!
      if (!wanted.include(labels)) continue
      if (info.histograms !== null && info.histograms[i] !== null)
        throw executionError(`this should be an info metric, with float samples: ${printLabels(labels)}`)
      const name = metricName(labels)
      names.add(name)
      const key = signature(name, labels)
      const known = this.#bySignature.get(key)
      if (known === undefined) this.#bySignature.set(key, [i])
      else known.push(i)
    }
    this.#names = [...names]
    this.#checkClashes()
  }
  /** Two info series with the same signature and sample time contradict each other, even if no series needs them. */
  #checkClashes(): void {
    const { steps } = this.#info
    for (const rows of this.#bySignature.values())
      if (rows.length > 1) for (let k = 0; k < steps; k++) this.#newest(rows, k)
  }
  /** The row with the newest sample at a step; −1 if none of the rows has one. Throws on a tie. */
  #newest(rows: readonly number[], step: number): number {
    const { steps, presence, values, labels } = this.#info
    let best = -1
    for (const row of rows) {
      if (presence[row * steps + step] !== floatSample) continue
      if (best < 0) {
        best = row
        continue
      }
      const own = values[row * steps + step]!
      const before = values[best * steps + step]!
      if (own === before)
        throw duplicateError(
          `found duplicate series for info metric: existing ${printLabels(labels[best]!)} @ ${before * 1000}, new ${printLabels(labels[row]!)} @ ${own * 1000}`,
        )
      if (own > before) best = row
    }
    return best
  }
  /** Rows of the info series for these labels at a step. */
  at(labels: Labels, step: number): number[] {
    const out: number[] = []
    for (const name of this.#names) {
      const rows = this.#bySignature.get(signature(name, labels))
      if (rows === undefined) continue
      const row = this.#newest(rows, step)
      if (row >= 0) out.push(row)
    }
    return out
  }
}

/** Values of identifying labels, separately for series with both labels, with only `instance`, and with only `job`. */
class IdentifyingValues {
  readonly #byPresence = new Map<string, readonly Set<string>[]>()
  static #presence(labels: Labels): string {
    return identifying.filter((name) => labelValue(labels, name) !== '').join()
  }
  add(labels: Labels): void {
    const presence = IdentifyingValues.#presence(labels)
    if (presence === '') return
    let values = this.#byPresence.get(presence)
    if (values === undefined) this.#byPresence.set(presence, (values = identifying.map(() => new Set<string>())))
    identifying.forEach((name, n) => values[n]!.add(labelValue(labels, name)))
  }
  include(labels: Labels): boolean {
    const values = this.#byPresence.get(IdentifyingValues.#presence(labels))
    return values !== undefined && identifying.every((name, n) => values[n]!.has(labelValue(labels, name)))
  }
}

function signature(name: string, labels: Labels): string {
  let key = name
  for (const label of identifying) key += '\xff' + keyPart(labelValue(labels, label))
  return key
}

/**
 * Adds the labels of the info series in the rows `sources`. Existing labels are not overwritten.
 * @param dataNames the only labels to add; if it is empty, all are added.
 */
function enriched(labels: Labels, sources: readonly number[], info: Vector, dataNames: ReadonlySet<string>): Labels {
  const added = new Map<string, string>()
  for (const row of sources) {
    const own = info.labels[row]!
    for (let i = 0; i < own.length; i += 2) {
      const name = own[i]!
      const value = own[i + 1]!
      if (isMetadataLabel(name) || (dataNames.size > 0 && !dataNames.has(name))) continue
      const before = added.get(name)
      if (before !== undefined && before !== value) throw executionError(`conflicting label: ${name}`)
      if (labelValue(labels, name) === '') added.set(name, value)
    }
  }
  let out = labels
  for (const [name, value] of added) out = withLabel(out, name, value)
  return out
}
