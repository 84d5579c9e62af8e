// Binary operators between two vectors. The series that belong together are found once for all steps, and each pair is
// then one loop over the steps. Source: prometheus promql/engine.go VectorBinop, VectorAnd, VectorOr, VectorUnless.
//
// A vector has a row for each series, and a cell for each of its steps (vector.ts). A series' signature is its labels
// that `on` or `ignoring` selects. Series match if their signatures are equal.
// `presence` says whether a cell is empty, a float or a histogram. `nextRow` returns the index of a new row's first
// cell, and `pushRow` then adds the row. Functions remove metric names lazily, and `settleNames` completes that in
// place. The trim operators are `</` and `>/`. `budget.tick` counts work, so that the query can be cancelled or time
// out.
import { growTo } from '../core/base/grow-column.ts'
import { LabelSetNumbers } from '../core/model/label-sets.ts'
import { labelValue, onlyLabels, printLabels, withLabel, withoutLabels, type Labels } from '../core/model/labels.ts'
import type { Annotations } from './annotations.ts'
import type { BinaryOp, Span, VectorMatching } from './ast.ts'
import { type Budget, duplicateError } from './budget.ts'
import { changesMetric, histogramOperation, isComparison, scalarOperation } from './operators.ts'
import {
  absent,
  createdAt,
  dropsName,
  duplicateText,
  emptyVector,
  floatSample,
  histogramSample,
  nextRow,
  pushRow,
  settleNames,
  startVector,
  withoutMetadata,
  type HistogramRow,
  type Vector,
} from './vector.ts'
import { labelSetBytes } from '../core/base/query-memory/estimate.ts'

/** Memory of an entry of a Map of numbers. */
const mapEntryBytes = 48

export type BinaryContext = Readonly<{
  op: BinaryOp
  returnBool: boolean
  span: Span
  /** Whether names are removed at the end of the query instead of here. */
  delayed: boolean
  annotations: Annotations
  budget: Budget
  /** Gets the labels of the result of each pair of matching series, also if a comparison drops it. */
  onMatch?: (labels: Labels) => void
}>

/** Numbers the signatures, so that matching series of both sides get the same number. */
export class Signatures {
  readonly #matching: VectorMatching
  readonly #nameSet: ReadonlySet<string>
  readonly #numbers: LabelSetNumbers
  constructor(matching: VectorMatching, budget: Budget) {
    this.#matching = matching
    this.#nameSet = new Set(matching.labels)
    this.#numbers = new LabelSetNumbers((bytes) => budget.reserve(bytes))
  }
  get count(): number {
    return this.#numbers.count
  }
  /** The number of each row's signature. */
  of(vector: Vector): Int32Array {
    const out = new Int32Array(vector.length)
    for (let i = 0; i < vector.length; i++) out[i] = this.#numberOf(vector.labels[i]!)
    return out
  }
  #numberOf(labels: Labels): number {
    const { on, labels: names } = this.#matching
    if (on) return this.#numbers.ofValues(labels, names)
    const rest = withoutMetadata(labels)
    return this.#numbers.of(names.length === 0 ? rest : withoutLabels(rest, this.#nameSet))
  }
}

/**
 * Rows of a result by their labels. Rows with equal labels are one series, which must not have two samples at the same
 * step.
 */
class ResultRows {
  readonly vector: Vector
  readonly #budget: Budget
  readonly #numbers: LabelSetNumbers
  /** By the number of a label set: its newest row, or −1. */
  readonly #rows: number[] = []
  readonly #strict: boolean
  /**
   * @param strict false with delayed name removal. If there is only one step, series with equal labels then get
   * separate rows instead of causing an error.
   */
  constructor(steps: number, rows: number, strict: boolean, budget: Budget) {
    this.vector = startVector(steps, rows, budget)
    this.#budget = budget
    this.#strict = strict
    this.#numbers = new LabelSetNumbers((bytes) => budget.reserve(bytes))
  }
  /** Equal labels get the same number. */
  numberOf(labels: Labels): number {
    const number = this.#numbers.of(labels)
    if (number === this.#rows.length) this.#rows.push(-1)
    return number
  }
  /**
   * The row for a series with these labels: an existing one, or a new one.
   * @param number the result of `numberOf(labels)`.
   */
  row(labels: Labels, number: number, dropName: boolean, createdUs: number | null = null): number {
    const { vector } = this
    const known = this.#rows[number]!
    if (known !== -1 && (this.#strict || vector.steps > 1)) return known
    this.#budget.reserve(labelSetBytes(labels))
    const base = nextRow(vector, this.#budget)
    vector.presence.fill(absent, base, base + vector.steps)
    const row = vector.length
    pushRow(vector, labels, null, dropName, createdUs)
    this.#rows[number] = row
    return row
  }
  /** Throws if the cell already has a sample. */
  claim(cell: number): void {
    if (this.vector.presence[cell] !== absent) throw duplicateError(duplicateText)
  }
  setHistogram(row: number, step: number, histogram: NonNullable<HistogramRow[number]>): void {
    const { vector } = this
    vector.presence[row * vector.steps + step] = histogramSample
    vector.values[row * vector.steps + step] = 0
    vector.histograms ??= new Array<HistogramRow | null>(vector.length).fill(null)
    while (vector.histograms.length < vector.length) vector.histograms.push(null)
    vector.histograms[row] ??= []
    vector.histograms[row][step] = histogram
  }
  /** The result, without empty rows. */
  finish(): Vector {
    const { vector } = this
    const { steps } = vector
    if (vector.histograms !== null) while (vector.histograms.length < vector.length) vector.histograms.push(null)
    const full: number[] = []
    for (let i = 0; i < vector.length; i++) {
      for (let cell = i * steps; cell < (i + 1) * steps; cell++) {
        if (vector.presence[cell] !== absent) {
          full.push(i)
          break
        }
      }
    }
    if (full.length === vector.length) return vector
    const out = startVector(steps, full.length, this.#budget)
    for (const row of full) {
      const base = out.length * steps
      out.values.set(vector.values.subarray(row * steps, (row + 1) * steps), base)
      out.presence.set(vector.presence.subarray(row * steps, (row + 1) * steps), base)
      pushRow(
        out,
        vector.labels[row]!,
        vector.histograms?.[row] ?? null,
        dropsName(vector, row),
        createdAt(vector, row),
      )
    }
    return out
  }
}

/** `and`, `or`, `unless`. */
export function setOperation(left: Vector, right: Vector, matching: VectorMatching, context: BinaryContext): Vector {
  const { op, budget, delayed } = context
  settleNames(left)
  settleNames(right)
  const { steps } = left
  const signatures = new Signatures(matching, budget)
  const leftOf = signatures.of(left)
  const rightOf = signatures.of(right)
  budget.tick((left.length + right.length) * 8)
  // For each signature, the steps at which a series of the deciding side has a sample
  const deciding = op === 'or' ? left : right
  const decidingOf = op === 'or' ? leftOf : rightOf
  budget.cells(signatures.count * steps)
  const there = new Uint8Array(signatures.count * steps)
  for (let i = 0; i < deciding.length; i++) {
    budget.tick(steps)
    const base = decidingOf[i]! * steps
    for (let k = 0; k < steps; k++) if (deciding.presence[i * steps + k] !== absent) there[base + k] = 1
  }
  if (op !== 'or') {
    const out = startVector(steps, left.length, budget)
    out.distinctWithoutNames = left.distinctWithoutNames
    for (let i = 0; i < left.length; i++) {
      const base = nextRow(out, budget)
      copyWhere(left, i, there, leftOf[i]! * steps, op === 'and' ? 1 : 0, out, base, budget)
    }
    return out
  }
  if (right.length === 0) return left
  if (left.length === 0) return right
  const rows = new ResultRows(steps, left.length + right.length, !delayed, budget)
  // `or` takes all samples of the left side, and those of the right side at steps without a matching left one
  const none = new Uint8Array(steps)
  for (const [side, sides, vector] of [
    [none, null, left],
    [there, rightOf, right],
  ] as const) {
    for (let i = 0; i < vector.length; i++) {
      budget.tick(steps)
      let row = -1
      const base = sides === null ? 0 : sides[i]! * steps
      for (let k = 0; k < steps; k++) {
        const from = i * steps + k
        const kind = vector.presence[from]!
        if (kind === absent || side[base + k] === 1) continue
        if (row < 0) row = rows.row(vector.labels[i]!, rows.numberOf(vector.labels[i]!), dropsName(vector, i))
        const cell = row * steps + k
        rows.claim(cell)
        if (kind === histogramSample) rows.setHistogram(row, k, vector.histograms![i]![k]!)
        else {
          rows.vector.presence[cell] = floatSample
          rows.vector.values[cell] = vector.values[from]!
        }
      }
    }
  }
  // Series from both sides may differ only in their names
  const out = rows.finish()
  out.distinctWithoutNames = false
  return out
}

/** Appends row `i` of a vector, with only those cells whose mask is `wanted`. */
function copyWhere(
  from: Vector,
  i: number,
  mask: Uint8Array,
  maskBase: number,
  wanted: number,
  out: Vector,
  base: number,
  budget: Budget,
): void {
  const { steps } = from
  budget.tick(steps)
  const own = from.histograms === null ? null : from.histograms[i]!
  let histograms: HistogramRow | null = null
  let any = false
  for (let k = 0; k < steps; k++) {
    const kind = mask[maskBase + k] === wanted ? from.presence[i * steps + k]! : absent
    out.presence[base + k] = kind
    if (kind === absent) continue
    any = true
    out.values[base + k] = from.values[i * steps + k]!
    if (kind === histogramSample) {
      histograms ??= []
      histograms[k] = own![k]!
    }
  }
  if (any) pushRow(out, from.labels[i]!, histograms, dropsName(from, i), createdAt(from, i))
}

/** Arithmetic, comparison and trim operators between vectors. */
export function vectorOperation(left: Vector, right: Vector, matching: VectorMatching, context: BinaryContext): Vector {
  const { steps } = left
  const { fillLeft, fillRight } = matching
  const noFill = fillLeft === null && fillRight === null
  if ((left.length === 0 && right.length === 0) || ((left.length === 0 || right.length === 0) && noFill))
    return emptyVector(steps)
  settleNames(left)
  settleNames(right)
  context.budget.tick((left.length + right.length) * 8)
  return new Join(left, right, matching, context).run()
}

/**
 * Evaluates an operator for each pair of matching series.
 * At each step, the "one" side has at most one series for a signature.
 * The "many" side may have more; with one-to-one matching, this is the left side.
 */
class Join {
  readonly #matching: VectorMatching
  readonly #context: BinaryContext
  readonly #many: Vector
  readonly #one: Vector
  /** For each row of the "many" side, the number of its signature. `#oneOf` is the same for the "one" side. */
  readonly #manyOf: Int32Array
  readonly #oneOf: Int32Array
  readonly #signatureCount: number
  /** Whether the "many" side is the right operand, as with `group_right`. */
  readonly #swapped: boolean
  readonly #rows: ResultRows
  readonly #steps: number
  readonly #float: (a: number, b: number) => number
  readonly #compares: boolean
  readonly #trims: boolean
  readonly #include: ReadonlySet<string>
  readonly #labelSet: ReadonlySet<string>
  /** Values that replace missing series of the "many" side and of the "one" side; null if none do. */
  readonly #fillMany: number | null
  readonly #fillOne: number | null
  /** By signature and step: 1 if there is a match. With one-to-one matching, a second match is an error. */
  readonly #matched: Uint8Array
  /**
   * Many-to-one: steps at which labels of a result are used, for each signature. The same labels twice at one step are
   * an error. Each combination of labels and signature has a row, whose start is in `#insertedBases`.
   */
  #inserted = new Uint8Array(0)
  readonly #insertedBases = new Map<number, number>()

  constructor(left: Vector, right: Vector, matching: VectorMatching, context: BinaryContext) {
    this.#matching = matching
    this.#context = context
    this.#swapped = matching.cardinality === 'one-to-many'
    this.#many = this.#swapped ? right : left
    this.#one = this.#swapped ? left : right
    this.#fillMany = this.#swapped ? matching.fillRight : matching.fillLeft
    this.#fillOne = this.#swapped ? matching.fillLeft : matching.fillRight
    const signatures = new Signatures(matching, context.budget)
    this.#manyOf = signatures.of(this.#many)
    this.#oneOf = signatures.of(this.#one)
    this.#signatureCount = signatures.count
    this.#steps = left.steps
    this.#compares = isComparison(context.op)
    this.#trims = context.op === '</' || context.op === '>/'
    // Trim operators have no result for floats, so their function is only a placeholder.
    this.#float = this.#trims ? () => 0 : scalarOperation(context.op)
    this.#include = new Set(matching.include)
    this.#labelSet = new Set(matching.labels)
    context.budget.cells(signatures.count * this.#steps)
    this.#matched = new Uint8Array(signatures.count * this.#steps)
    this.#rows = new ResultRows(
      this.#steps,
      Math.min(this.#many.length, Math.max(this.#many.length, this.#one.length)),
      !context.delayed,
      context.budget,
    )
  }

  run(): Vector {
    const { budget } = this.#context
    const steps = this.#steps
    const ones = this.#onesOf()
    const fillOne = this.#fillOne
    const fillMany = this.#fillMany
    const covered = new Uint8Array(steps)
    for (let i = 0; i < this.#many.length; i++) {
      const candidates = ones[this.#manyOf[i]!]!
      budget.tick(steps * (candidates.length + 1))
      if (fillOne !== null) covered.fill(0)
      for (const j of candidates) this.#pair(i, j, fillOne === null ? null : covered)
      if (fillOne !== null) this.#withoutOne(i, covered, fillOne)
    }
    if (fillMany !== null) {
      for (let j = 0; j < this.#one.length; j++) {
        budget.tick(steps)
        this.#withoutMany(j, fillMany)
      }
    }
    const out = this.#rows.finish()
    // If the operator removes names, they are gone by now. Labels used for matching may still be metadata labels
    out.distinctWithoutNames = false
    return out
  }

  /** Series of the "one" side by signature. Two series at the same step are an error. */
  #onesOf(): number[][] {
    const ones: number[][] = Array.from({ length: this.#signatureCount }, () => [])
    const one = this.#one
    const steps = this.#steps
    for (let j = 0; j < one.length; j++) ones[this.#oneOf[j]!]!.push(j)
    // The earliest step at which two series have the same signature, and their rows. `holder` has the last row seen at
    // each step, or −1.
    let first = Infinity
    let clash: readonly [number, number] | null = null
    for (const candidates of ones) {
      if (candidates.length < 2) continue
      const holder = new Int32Array(steps).fill(-1)
      for (const j of candidates) {
        this.#context.budget.tick(steps)
        for (let k = 0; k < steps && k < first; k++) {
          if (one.presence[j * steps + k] === absent) continue
          if (holder[k] !== -1 && this.#isEvaluated(k)) {
            first = k
            clash = [holder[k]!, j]
          }
          holder[k] = j
        }
      }
    }
    if (clash !== null) this.#failDuplicate(clash[0], clash[1])
    return ones
  }

  /** Whether the other side has any sample at a step. If not, nothing is matched, so two equal series are no error. */
  #isEvaluated(step: number): boolean {
    if (this.#matching.fillLeft !== null || this.#matching.fillRight !== null) return true
    for (let i = 0; i < this.#many.length; i++) if (this.#many.presence[i * this.#steps + step] !== absent) return true
    return false
  }

  #failDuplicate(a: number, b: number): never {
    const { labels } = this.#one
    const group = printLabels(this.#matchLabels(labels[b]!))
    const [first, second] = [printLabels(labels[a]!), printLabels(labels[b]!)].sort()
    const side = this.#swapped ? 'left' : 'right'
    throw duplicateError(
      `found duplicate series for the match group ${group} on the ${side} hand-side of the operation: [${first}, ${second}]` +
        ';many-to-many matching not allowed: matching labels must be unique on one side',
    )
  }

  #matchLabels(labels: Labels): Labels {
    if (this.#matching.on) return onlyLabels(labels, this.#labelSet)
    return withoutLabels(withoutMetadata(labels), this.#labelSet)
  }

  /**
   * Applies the operator to row `i` of the "many" side and row `j` of the "one" side.
   * @param covered gets a 1 at each step at which row `j` has a sample, so that the other steps can be filled in.
   */
  #pair(i: number, j: number, covered: Uint8Array | null): void {
    const many = this.#many
    const one = this.#one
    const steps = this.#steps
    const a = i * steps
    const b = j * steps
    let target: Target | null = null
    const hasFill = this.#fillOne !== null || this.#fillMany !== null
    const plain = many.histograms === null && one.histograms === null && !this.#trims
    for (let k = 0; k < steps; k++) {
      if (one.presence[b + k] === absent) continue
      if (covered !== null) covered[k] = 1
      if (many.presence[a + k] === absent) continue
      target ??= this.#target(many.labels[i]!, one.labels[j]!, this.#manyOf[i]!, hasFill ? null : createdAt(many, i))
      if (plain) this.#setFloat(target, k, many.values[a + k]!, one.values[b + k]!)
      else
        this.#set(
          target,
          k,
          many.values[a + k]!,
          many.presence[a + k] === histogramSample ? many.histograms![i]![k]! : null,
          one.values[b + k]!,
          one.presence[b + k] === histogramSample ? one.histograms![j]![k]! : null,
        )
    }
  }

  /** Fills in a value at steps of a "many" series at which the "one" side has no sample. */
  #withoutOne(i: number, covered: Uint8Array, fill: number): void {
    const many = this.#many
    const a = i * this.#steps
    let target: Target | null = null
    for (let k = 0; k < this.#steps; k++) {
      const kind = many.presence[a + k]!
      if (kind === absent || covered[k] === 1) continue
      target ??= this.#target(many.labels[i]!, this.#matchLabels(many.labels[i]!), this.#manyOf[i]!)
      this.#set(target, k, many.values[a + k]!, kind === histogramSample ? many.histograms![i]![k]! : null, fill, null)
    }
  }

  /** Fills in a value for the other side at steps of a "one" series that have no result. */
  #withoutMany(j: number, fill: number): void {
    const one = this.#one
    const b = j * this.#steps
    const signatureBase = this.#oneOf[j]! * this.#steps
    let target: Target | null = null
    for (let k = 0; k < this.#steps; k++) {
      const kind = one.presence[b + k]!
      if (kind === absent || this.#matched[signatureBase + k] === 1) continue
      target ??= this.#target(this.#matchLabels(one.labels[j]!), one.labels[j]!, this.#oneOf[j]!)
      this.#set(target, k, fill, null, one.values[b + k]!, kind === histogramSample ? one.histograms![j]![k]! : null)
    }
  }

  /** The labels of the result of two series, and what is needed to detect duplicates. */
  #target(many: Labels, one: Labels, signatureNumber: number, createdUs: number | null = null): Target {
    const { op, returnBool, delayed } = this.#context
    const { cardinality, on } = this.#matching
    let labels = (returnBool && !delayed) || changesMetric(op) ? withoutMetadata(many) : many
    const oneToOne = cardinality === 'one-to-one'
    if (oneToOne) {
      if (on) labels = onlyLabels(labels, this.#labelSet)
      else if (this.#labelSet.size > 0) labels = withoutLabels(labels, this.#labelSet)
    }
    for (const name of this.#include) labels = withLabel(labels, name, labelValue(one, name))
    this.#context.onMatch?.(labels)
    const number = this.#rows.numberOf(labels)
    const insertedBase = oneToOne ? null : this.#insertedBase(number, signatureNumber)
    return { labels, number, createdUs, row: -1, matchedBase: signatureNumber * this.#steps, insertedBase }
  }

  #insertedBase(labelsNumber: number, signatureNumber: number): number {
    const key = labelsNumber * this.#signatureCount + signatureNumber
    const known = this.#insertedBases.get(key)
    if (known !== undefined) return known

    const { budget } = this.#context
    const base = this.#insertedBases.size * this.#steps
    if (base === this.#inserted.length) {
      // Most series of the "many" side have one result
      const cells = Math.max(Math.ceil(this.#insertedBases.size * 1.5), this.#many.length, 2) * this.#steps
      budget.reserve(cells - base)
      this.#inserted = growTo(this.#inserted, cells)
    }
    budget.reserve(mapEntryBytes)
    this.#insertedBases.set(key, base)
    return base
  }

  /** Records a match. A second match for the same signature, or the same labels, is an error. */
  #claimMatch(target: Target, k: number): void {
    const cell = target.matchedBase + k
    if (target.insertedBase === null) {
      if (this.#matched[cell] === 1)
        throw duplicateError(
          'multiple matches for labels: many-to-one matching must be explicit (group_left/group_right)',
        )
    } else {
      if (this.#inserted[target.insertedBase + k] === 1)
        throw duplicateError('multiple matches for labels: grouping labels must ensure unique matches')
      this.#inserted[target.insertedBase + k] = 1
    }
    this.#matched[cell] = 1
  }

  #setFloat(target: Target, k: number, manyValue: number, oneValue: number): void {
    const a = this.#swapped ? oneValue : manyValue
    const b = this.#swapped ? manyValue : oneValue
    const value = this.#float(a, b)
    this.#claimMatch(target, k)
    if (!this.#compares || this.#context.returnBool) this.#write(target, k, value)
    else if (value === 1) this.#write(target, k, a)
  }

  #set(
    target: Target,
    k: number,
    manyValue: number,
    manyHistogram: NonNullable<HistogramRow[number]> | null,
    oneValue: number,
    oneHistogram: NonNullable<HistogramRow[number]> | null,
  ): void {
    const { op, span, annotations, returnBool } = this.#context
    if (manyHistogram === null && oneHistogram === null) {
      if (this.#trims) annotations.incompatibleTypes('float', op, 'float', span)
      else this.#setFloat(target, k, manyValue, oneValue)
      return
    }
    const outcome = this.#swapped
      ? histogramOperation(op, oneValue, oneHistogram, manyValue, manyHistogram, span, annotations)
      : histogramOperation(op, manyValue, manyHistogram, oneValue, oneHistogram, span, annotations)
    if (outcome === null) return
    this.#claimMatch(target, k)
    if (returnBool) this.#write(target, k, outcome.keep ? 1 : 0)
    else if (outcome.keep) {
      this.#place(target, k)
      this.#rows.setHistogram(target.row, k, outcome.histogram)
    }
  }

  /** Returns the cell for a result at step `k`, and adds the row if it is the first. Throws if the cell is taken. */
  #place(target: Target, k: number): number {
    if (target.row < 0)
      target.row = this.#rows.row(target.labels, target.number, this.#context.returnBool, target.createdUs)
    const cell = target.row * this.#steps + k
    this.#rows.claim(cell)
    return cell
  }

  #write(target: Target, k: number, value: number): void {
    const cell = this.#place(target, k)
    const { vector } = this.#rows
    vector.presence[cell] = floatSample
    vector.values[cell] = value
  }
}

/** Where the results of one pair of series go. */
type Target = {
  readonly labels: Labels
  /** The number of the labels in `ResultRows`. */
  readonly number: number
  readonly createdUs: number | null
  /** The row in the result; −1 until the pair has its first sample. */
  row: number
  /** The index of the pair's first step in `#matched`. */
  readonly matchedBase: number
  /** The same in `#inserted`; null for one-to-one matching. */
  readonly insertedBase: number | null
}
