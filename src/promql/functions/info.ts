// info(): adds the labels of info series, such as target_info, to the series with the same identifying labels,
// `instance` and `job`. Source: prometheus promql/info.go.
//
// A signature is an info series' name with its identifying labels. In the vector of info series, each value is the time
// of the sample in seconds, so that the newest series wins if several have the same signature.
import { pushTo } from '../../core/base/multi-map.ts'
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
  reserveRow,
  pushRow,
  removePendingNames,
  startVector,
  type Vector,
} from '../vector.ts'
import type { FunctionContext } from './instant.ts'

const identifying = ['instance', 'job'] as const
const noRow = -1
const workPerSample = 8

/**
 * @param base the series that get the labels: info's first argument.
 * @param matchers matchers of info's second argument, as in the query; empty if it has none.
 * @throws PROMQL_EXECUTION if two info series contradict each other.
 */
export function addInfo(base: Vector, info: Vector, matchers: readonly Matcher[], context: FunctionContext): Vector {
  // Completes a pending removal of metric names.
  removePendingNames(base)

  const infoNameMatchers = infoNames(matchers.filter(({ name }) => name === '__name__'))
  const isInfo = base.labels.map((labels) => infoNameMatchers.every((matcher) => matcher.matches(metricName(labels))))

  // Data labels are those that info series add. The other matchers choose them
  const dataMatchers = compileMatchers(matchers.filter(({ name }) => name !== '__name__'))
  const dataNames = new Set(dataMatchers.map(({ name }) => name))
  // If a matcher needs a label to exist, series without a matching info series are dropped.
  const requiresInfo = dataMatchers.some((matcher) => !matcher.matches(''))
  const infoSeries = new InfoSeries(info, base, isInfo)

  const { steps } = base
  const { budget } = context
  const out = startVector(steps, base.length, budget)
  out.distinctWithoutNames = false
  const rowsByLabels = new Map<string, number>()
  for (let i = 0; i < base.length; i++) {
    const labels = base.labels[i]!
    // The added labels may differ from step to step. So the result's row is looked up again when other info series
    // apply
    let row = noRow
    let previousInfoKey = ''
    for (let k = 0; k < steps; k++) {
      const cell = i * steps + k
      const kind = base.presence[cell]!
      if (kind === absent) continue
      budget.tick(workPerSample)

      let resultLabels = labels
      if (!isInfo[i]) {
        const infoRows = infoSeries.rowsFor(labels, k)
        const infoKey = infoRows.join()
        if (infoKey !== previousInfoKey) row = noRow
        previousInfoKey = infoKey
        if (infoRows.length === 0 && requiresInfo) continue
        if (row === noRow) resultLabels = withInfoLabels(labels, infoRows, info, dataNames)
      }

      if (row === noRow) {
        const key = labelsKey(resultLabels)
        row = rowsByLabels.get(key) ?? noRow
        if (row === noRow) {
          const rowStart = reserveRow(out, budget)
          out.presence.fill(absent, rowStart, rowStart + steps)
          row = out.length
          rowsByLabels.set(key, row)
          pushRow(out, resultLabels, null, dropsName(base, i))
        }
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
    const baseValues = new IdentifyingValues()
    base.labels.forEach((labels, i) => {
      if (!isInfo[i]) baseValues.add(labels)
    })

    const names = new Set<string>()
    for (let i = 0; i < info.length; i++) {
      const labels = info.labels[i]!
      if (!baseValues.has(labels)) continue
      if (info.histograms !== null && info.histograms[i] !== null)
        throw executionError(`this should be an info metric, with float samples: ${printLabels(labels)}`)
      const name = metricName(labels)
      names.add(name)
      pushTo(this.#bySignature, signature(name, labels), i)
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

  /** The row with the newest sample at a step; `noRow` if none of the rows has one. Throws on a tie. */
  #newest(rows: readonly number[], step: number): number {
    const { steps, presence, values, labels } = this.#info
    let best = noRow
    for (const row of rows) {
      if (presence[row * steps + step] !== floatSample) continue
      if (best === noRow) {
        best = row
        continue
      }
      const seconds = values[row * steps + step]!
      const bestSeconds = values[best * steps + step]!
      if (seconds === bestSeconds) {
        const existing = `${printLabels(labels[best]!)} @ ${bestSeconds * 1000}`
        const duplicate = `${printLabels(labels[row]!)} @ ${seconds * 1000}`
        throw duplicateError(`found duplicate series for info metric: existing ${existing}, new ${duplicate}`)
      }
      if (seconds > bestSeconds) best = row
    }
    return best
  }

  /** Rows of the info series for these labels at a step. */
  rowsFor(labels: Labels, step: number): number[] {
    const out: number[] = []
    for (const name of this.#names) {
      const rows = this.#bySignature.get(signature(name, labels))
      if (rows === undefined) continue
      const row = this.#newest(rows, step)
      if (row !== noRow) out.push(row)
    }
    return out
  }
}

/** Values of identifying labels, separately for series with both labels, with only `instance`, and with only `job`. */
class IdentifyingValues {
  /** By the result of `identifyingNames`: a set of values for each entry of `identifying`. */
  readonly #valuesByNames = new Map<string, readonly Set<string>[]>()

  add(labels: Labels): void {
    const names = identifyingNames(labels)
    if (names === '') return
    const values = this.#valuesByNames.get(names) ?? identifying.map(() => new Set<string>())
    this.#valuesByNames.set(names, values)
    identifying.forEach((name, n) => values[n]!.add(labelValue(labels, name)))
  }

  has(labels: Labels): boolean {
    const values = this.#valuesByNames.get(identifyingNames(labels))
    return values !== undefined && identifying.every((name, n) => values[n]!.has(labelValue(labels, name)))
  }
}

/** The names of the identifying labels that a series has, joined by commas. */
function identifyingNames(labels: Labels): string {
  return identifying.filter((name) => labelValue(labels, name) !== '').join()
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
function withInfoLabels(
  labels: Labels,
  sources: readonly number[],
  info: Vector,
  dataNames: ReadonlySet<string>,
): Labels {
  const added = new Map<string, string>()
  for (const row of sources) {
    const infoLabels = info.labels[row]!
    for (let i = 0; i < infoLabels.length; i += 2) {
      const name = infoLabels[i]!
      const value = infoLabels[i + 1]!
      const isWanted = dataNames.size === 0 || dataNames.has(name)
      if (isMetadataLabel(name) || !isWanted) continue
      const earlierValue = added.get(name)
      if (earlierValue !== undefined && earlierValue !== value) throw executionError(`conflicting label: ${name}`)
      if (labelValue(labels, name) === '') added.set(name, value)
    }
  }

  let out = labels
  for (const [name, value] of added) out = withLabel(out, name, value)
  return out
}
