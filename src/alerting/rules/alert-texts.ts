// Expands the labels and annotations of one rule's alerts, for one evaluation.
import { PromhiveError } from '../../core/base/errors.ts'
import { alertLimits } from '../../core/base/limits.ts'
import {
  alertTemplateData,
  isPlain,
  parseAlertTemplate,
  templateSamples,
  templateValue,
} from '../template/alert-template.ts'
import {
  defaultExpandLimits,
  expand,
  expandNow,
  type ExpandLimits,
  type Expansion,
  type ParsedTemplate,
} from '../template/expand.ts'
import type { TemplateEnv } from '../template/functions.ts'
import type { ListValue, MapValue } from '../template/value.ts'
import type { RulePairs } from './options.ts'
import type { QueryFunction, QueryVector } from './querying.ts'

export type TextEvaluation = Readonly<{
  /** The scheduled time of the evaluation. */
  timeMs: number
  externalLabels: MapValue
  externalUrl: string
  pathPrefix: string
  query: QueryFunction
  signal: AbortSignal
  monotonicMs: () => number
  /** Lets other work run, if this evaluation has had the thread for long. */
  pause?: (() => Promise<void> | undefined) | undefined
  /** Default: the usual limits. */
  templateLimits?: ExpandLimits
  /** Called for every expansion of a template; `failure` is null if it worked. */
  expanded: (failure: string | null) => void
}>

/** Labels or annotations, each with a fixed text or a template. */
export type Texts = readonly (readonly [name: string, text: string | ParsedTemplate<TemplateEnv>])[]

export function compileTexts(alertName: string, pairs: RulePairs): Texts {
  return Array.from({ length: pairs.length / 2 }, (_, i) => {
    const name = pairs[2 * i]!
    const text = pairs[2 * i + 1]!
    return [name, isPlain(text) ? text : parseAlertTemplate(alertName, text)]
  })
}

const shortenedMark = '... [shortened to fit the memory limit]'
const partialMark = ' [from incomplete data]'
/** The estimated memory of one series in the result of a template's query. */
const rowBytes = 1_024

/** The series that a template's query has found, and which samples it could not read. */
type QueryRows = Readonly<{ rows: ListValue; lacks: QueryVector['lacks'] }>

export class AlertTexts {
  /** Whether `shorten` has changed a text. */
  hasShortened = false
  readonly #templateName: string
  readonly #vector: QueryVector
  readonly #evaluation: TextEvaluation
  readonly #limits: ExpandLimits
  /** The most series ("rows") that the queries of one expansion may return. */
  readonly #rowsMax: number
  /** Cached results by query, because most templates run the same queries for every alert. */
  readonly #cachedResults = new Map<string, Promise<QueryRows>>()
  /** The size of `#cachedResults`: its rows, plus one for each query. The cache is cleared when this is too large. */
  #cachedRows = 0

  /** @param queryBytesMax the memory for the results of the templates' queries. */
  constructor(alertName: string, vector: QueryVector, evaluation: TextEvaluation, queryBytesMax: number) {
    const { templateLimits: limits = defaultExpandLimits } = evaluation
    // A step is one executed statement or command of a template. The rule's alerts share the limit.
    const stepsPerAlert = Math.max(alertLimits.stepsMin, alertLimits.stepsMax / vector.labels.length)
    this.#templateName = `__alert_${alertName}`
    this.#vector = vector
    this.#evaluation = evaluation
    this.#limits = { ...limits, stepsMax: Math.min(limits.stepsMax, Math.floor(stepsPerAlert)) }
    this.#rowsMax = Math.floor(queryBytesMax / rowBytes)
  }

  /** Expands `texts` for the element `index` of the vector. Returns `[name, value, name, value, …]`. */
  async expand(texts: Texts, index: number, charactersMax = Infinity): Promise<string[]> {
    const { timeMs: nowMs, externalUrl, pathPrefix, monotonicMs, pause, expanded: onExpanded } = this.#evaluation
    const pairs: string[] = []
    // The data of the templates. It is built only when the first template needs it.
    let data: unknown
    if (index > 0) await pause?.()

    for (const [name, text] of texts) {
      let result: Expansion
      const partial: QueryRows[] = []
      if (typeof text === 'string') result = { kind: 'ok', text }
      else if (text.kind === 'failed')
        result = { kind: 'failed', message: `error parsing template ${this.#templateName}: ${text.message}` }
      else {
        data ??= this.#templateData(index)
        const limits = { ...this.#limits, outputWanted: charactersMax }
        const options = { env: { nowMs, externalUrl, pathPrefix }, data, monotonicMs, limits }
        // `expandNow` returns null if the template runs a query. Only then is the asynchronous `expand` needed.
        result =
          expandNow(text.template, options) ??
          (await expand(text.template, { ...options, answer: this.#newQueryFunction(partial) }))
        if (result.kind === 'failed') {
          // If the group was stopped, throw. Otherwise the cancellation's message would be stored and sent as the text.
          if (this.#evaluation.signal.aborted) throw new PromhiveError('QUERY_CANCELED', result.message)
          result = { ...result, message: `error executing template ${this.#templateName}: ${result.message}` }
        }
      }

      // A text from a partial result is marked, but kept: it may be the title of a page about that very outage
      const lacks = partial[0]?.lacks?.join('; ') ?? null
      const mark = lacks === null ? '' : partialMark
      onExpanded(result.kind === 'ok' ? lacks : result.message)
      const value = (result.kind === 'ok' ? result.text : `<error expanding template: ${result.message}>`) + mark
      pairs.push(name, this.shorten(value, charactersMax))
    }
    return pairs
  }

  #templateData(index: number): unknown {
    const { externalLabels, externalUrl } = this.#evaluation
    const { labels, values, histograms } = this.#vector
    const value = templateValue(values[index]!, histograms?.[index] ?? null)
    return alertTemplateData(labels[index]!, externalLabels, externalUrl, value)
  }

  shorten(text: string, charactersMax: number): string {
    if (text.length <= charactersMax) return text
    this.hasShortened = true
    // The cut must not leave half of a surrogate pair
    const start = text.slice(0, charactersMax - shortenedMark.length).replace(/[\ud800-\udbff]$/, '')
    // Joining copies the characters. A slice alone would keep the whole text in memory
    return [start, shortenedMark].join('')
  }

  /**
   * Returns the `query` function for one expansion. An expansion keeps all its results, so their rows are summed.
   * @param partial receives the results that lack samples.
   */
  #newQueryFunction(partial: QueryRows[]): (expr: string) => Promise<ListValue> {
    let rowCount = 0
    return async (expr) => {
      await this.#evaluation.pause?.()
      const querying = this.#cachedResults.getOrInsertComputed(expr, () => this.#query(expr))
      const result = await querying
      if (result.lacks !== undefined) partial.push(result)
      rowCount += result.rows.items.length
      this.#checkRows(rowCount)
      return result.rows
    }
  }

  async #query(expr: string): Promise<QueryRows> {
    const { query, timeMs, signal } = this.#evaluation
    this.#cachedRows++
    if (this.#cachedRows > Math.min(this.#rowsMax, alertLimits.cachedRowsMax)) {
      this.#cachedResults.clear()
      this.#cachedRows = 0
    }
    const { labels, values, histograms, lacks } = await query(expr, timeMs, signal)
    // The cancellation may be the reason why samples are missing
    if (lacks !== undefined && signal.aborted) throw new PromhiveError('QUERY_CANCELED', lacks.join('; '))
    this.#checkRows(labels.length)
    this.#cachedRows += labels.length
    return { rows: templateSamples(labels, values, histograms), lacks }
  }

  #checkRows(rows: number): void {
    if (rows > this.#rowsMax)
      throw new PromhiveError(
        'QUERY_LIMIT',
        `the template reads ${rows} series, and the memory limit allows ${this.#rowsMax}`,
      )
  }
}
