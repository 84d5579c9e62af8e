// Parses the promqltest language into commands with their line numbers. Grammar: prometheus
// promql/promqltest/README.md.
import { pushTo } from '../../core/base/multi-map.ts'
import { parseDuration } from '../../core/model/duration.ts'
import { compileRegex, type Regex } from '../../core/model/regex.ts'
import { parseGoFloat, parseGoInteger } from '../../core/model/number-text.ts'
import { labelsEqual, labelsKey, type Labels } from '../../core/model/labels.ts'
import { unquoteString } from '../lex/string.ts'
import { parseMetric, parseSeriesDescription, type SequenceValue } from './series-description.ts'

export type Command =
  | Readonly<{ kind: 'clear'; line: number }>
  | Readonly<{ kind: 'load'; line: number; stepMs: number; withNhcb: boolean; series: readonly LoadedSeries[] }>
  | EvalCommand

/** `startOffsets`: start times relative to the time of each sample; null if there are none. */
export type LoadedSeries = Readonly<{
  labels: Labels
  values: readonly SequenceValue[]
  startOffsets: readonly (number | null)[] | null
}>

export type ExpectKind = 'ordered' | 'fail' | 'warn' | 'no_warn' | 'info' | 'no_info'
/** The expected text. If both are null, any text is right. */
export type Expectation = Readonly<{ message: string | null; regex: Regex | null }>
export type ExpectedSeries = Readonly<{ labels: Labels; values: readonly SequenceValue[] }>

export type EvalCommand = Readonly<{
  kind: 'eval'
  line: number
  expr: string
  isRange: boolean
  startMs: number
  endMs: number
  stepMs: number
  expects: ReadonlyMap<ExpectKind, readonly Expectation[]>
  /** For the deprecated `eval_warn` and `eval_info`, which accept any annotation. */
  wantsWarning: boolean
  wantsInfo: boolean
  expectedString: string | null
  /** Times of an expected range vector. */
  rangeVector: Readonly<{ startMs: number; endMs: number; stepMs: number }> | null
  expectedScalar: number | null
  expected: readonly ExpectedSeries[]
}>

export type ScriptProblem = Readonly<{ line: number; message: string }>

/**
 * All commands up to the first line that cannot be read.
 * @param valuesMax number of values that are kept for each series.
 */
export function parseScript(
  text: string,
  valuesMax = Infinity,
): { commands: readonly Command[]; problem: ScriptProblem | null } {
  const lines = text.split('\n').map((line) => {
    const trimmed = line.trim()
    return trimmed.startsWith('#') ? '' : trimmed
  })
  const commands: Command[] = []
  const reader = new ScriptReader(lines, valuesMax)
  try {
    for (let command = reader.next(); command !== null; command = reader.next()) commands.push(command)
  } catch (thrown) {
    if (thrown instanceof ScriptError) return { commands, problem: { line: thrown.line, message: thrown.message } }
    throw thrown
  }
  return { commands, problem: null }
}

class ScriptError extends Error {
  readonly line: number
  constructor(line: number, message: string) {
    super(message)
    this.line = line
  }
}

/** `eval[_MODE] instant [at TIME] QUERY` */
const evalInstant = /^eval(?:_(fail|warn|ordered|info))?\s+instant\s+(?:at\s+(.+?))?\s+(.+)$/
/** `eval[_MODE] range from START to END step STEP QUERY` */
const evalRange = /^eval(?:_(fail|warn|info))?\s+range\s+from\s+(.+)\s+to\s+(.+)\s+step\s+(.+?)\s+(.+)$/
/** The beginning of a `clear`, `load` or `eval` command. */
const nextCommand = /^(?:clear$|load(?:_with_nhcb)?\s+[0-9]|eval(?:_[a-z]+)?\s+(?:instant|range)\s)/
/** `expect KIND [regex:PATTERN | msg:TEXT]` */
const expectLine = /^expect\s+(ordered|fail|warn|no_warn|info|no_info)(?:\s+(regex|msg):(.+))?$/
/** `expect range vector from START to END step STEP` */
const expectRange = /^expect range vector\s+from\s+(.+)\s+to\s+(.+)\s+step\s+(.+)$/

type Times = Readonly<{ startMs: number; endMs: number; stepMs: number }>
/** The first line of an eval command. `mode` is the suffix of `eval_fail` and the like, if there is one. */
type EvalHeader = Readonly<{ mode: string | undefined; expr: string; isRange: boolean; times: Times }>

const anyText: Expectation = { message: null, regex: null }

class ScriptReader {
  readonly #lines: readonly string[]
  readonly #valuesMax: number
  #lineIndex = 0

  constructor(lines: readonly string[], valuesMax: number) {
    this.#lines = lines
    this.#valuesMax = valuesMax
  }

  /** Null at the end of the script. */
  next(): Command | null {
    while (this.#lineIndex < this.#lines.length && this.#lines[this.#lineIndex] === '') this.#lineIndex++
    if (this.#lineIndex >= this.#lines.length) return null
    const line = this.#lines[this.#lineIndex]!

    const word = line.split(/[\t ]+/, 1)[0]!.toLowerCase()
    const lineNumber = this.#lineIndex + 1
    this.#lineIndex++
    if (word === 'clear') return { kind: 'clear', line: lineNumber }
    if (word.startsWith('load')) return this.#load(line, lineNumber)
    if (word.startsWith('eval')) return this.#eval(line, lineNumber)
    throw new ScriptError(lineNumber, `invalid command "${line}"`)
  }

  /**
   * The lines of a block with their numbers. A block ends at an empty line, or at a line that can only be the next
   * command.
   */
  *#block(): Generator<[string, number]> {
    for (; this.#lineIndex < this.#lines.length; this.#lineIndex++) {
      const line = this.#lines[this.#lineIndex]!
      if (line === '' || nextCommand.test(line)) return
      yield [line, this.#lineIndex + 1]
    }
  }

  #load(line: string, lineNumber: number): Command {
    const match = /^load(?:_(with_nhcb))?\s+(.+?)$/.exec(line)
    if (match === null) throw new ScriptError(lineNumber, 'invalid load command. (load[_with_nhcb] <step:duration>)')
    const [, nhcbSuffix, step] = match
    const stepMs = this.#duration(step!, lineNumber, 'step')

    // If a series is given twice, the second one replaces the first
    const series = new Map<string, LoadedSeries>()
    // An `@st` line with start times, which belongs to the sample line after it; null if none is waiting.
    let starts: { labels: Labels; offsets: (number | null)[]; line: number } | null = null
    for (const [text, blockLineNumber] of this.#block()) {
      const startLine = /^(\S+)@st[\t ]+(.*)$/.exec(text)
      if (startLine !== null) {
        if (starts !== null) throw new ScriptError(starts.line, '@st line has no following sample line')
        const [, metric, offsets] = startLine
        const { value: labels, problem } = parseMetric(metric!)
        if (problem !== null) throw new ScriptError(blockLineNumber, problem)
        starts = { labels, offsets: parseStarts(offsets!, blockLineNumber), line: blockLineNumber }
        continue
      }

      const { value: parsed, problem } = parseSeriesDescription(text, this.#valuesMax)
      if (problem !== null) throw new ScriptError(blockLineNumber, problem)
      if (starts !== null && !labelsEqual(starts.labels, parsed.labels))
        throw new ScriptError(starts.line, '@st metric does not match the following sample line metric')
      if (starts !== null && starts.offsets.length !== parsed.values.length)
        throw new ScriptError(
          starts.line,
          `@st line has ${starts.offsets.length} values but sample line has ${parsed.values.length}`,
        )
      series.set(labelsKey(parsed.labels), { ...parsed, startOffsets: starts === null ? null : starts.offsets })
      starts = null
    }
    if (starts !== null) throw new ScriptError(starts.line, '@st line has no following sample line')
    return { kind: 'load', line: lineNumber, stepMs, withNhcb: nhcbSuffix !== undefined, series: [...series.values()] }
  }

  #evalHeader(line: string, lineNumber: number): EvalHeader {
    const instant = evalInstant.exec(line)
    if (instant !== null) {
      const [, mode, time = '', expr] = instant
      const timeMs = this.#duration(time, lineNumber, 'timestamp')
      return { mode, expr: expr!, isRange: false, times: { startMs: timeMs, endMs: timeMs, stepMs: 0 } }
    }

    const range = evalRange.exec(line)
    if (range === null)
      throw new ScriptError(
        lineNumber,
        "invalid evaluation command. Must be either 'eval[_fail|_warn|_ordered] instant [at <offset:duration>] <query>' or 'eval[_fail|_warn] range from <from> to <to> step <step> <query>'",
      )
    const [, mode, from, to, step, expr] = range
    return { mode, expr: expr!, isRange: true, times: this.#times(from!, to!, step!, lineNumber) }
  }

  #eval(line: string, lineNumber: number): Command {
    const { mode, expr, isRange, times } = this.#evalHeader(line, lineNumber)
    const expects = new Map<ExpectKind, Expectation[]>()
    if (mode === 'fail') pushTo(expects, 'fail', anyText)
    if (mode === 'ordered') pushTo(expects, 'ordered', anyText)

    let expectedString: string | null = null
    let rangeVector: EvalCommand['rangeVector'] = null
    let expectedScalar: number | null = null
    const expected: ExpectedSeries[] = []
    for (const [text, blockLineNumber] of this.#block()) {
      if (mode === 'fail' && text.startsWith('expected_fail_message')) {
        expects.set('fail', [{ message: text.slice('expected_fail_message'.length).trim(), regex: null }])
        continue
      }
      if (mode === 'fail' && text.startsWith('expected_fail_regexp')) {
        const pattern = text.slice('expected_fail_regexp'.length).trim()
        expects.set('fail', [{ message: null, regex: this.#regex(pattern, blockLineNumber) }])
        continue
      }
      if (text.startsWith('expect range vector')) {
        const match = expectRange.exec(text)
        if (match === null) throw new ScriptError(blockLineNumber, `invalid range vector definition "${text}"`)
        const [, from, to, step] = match
        rangeVector = this.#times(from!, to!, step!, blockLineNumber)
        continue
      }
      if (text.startsWith('expect string')) {
        expectedString = this.#string(text.slice('expect string'.length).trim(), blockLineNumber)
        continue
      }
      if (text.split(' ', 1)[0] === 'expect') {
        const match = expectLine.exec(text)
        if (match === null)
          throw new ScriptError(
            blockLineNumber,
            'invalid expect statement, must match `expect <type> <match_type>: <string>` format',
          )
        const [, kind, matchType, wanted] = match
        pushTo(expects, kind as ExpectKind, this.#expectation(matchType, wanted?.trim(), blockLineNumber))
        this.#checkExpects(expects, blockLineNumber)
        continue
      }

      // Any other line is a part of the expected result
      const scalar = parseGoInteger(text) ?? parseGoFloat(text)
      if (scalar !== null) {
        expectedScalar = scalar
        continue
      }
      const { value: series, problem } = parseSeriesDescription(text)
      if (problem !== null) throw new ScriptError(blockLineNumber, problem)
      if (series.values.length > 1 && !isRange && rangeVector === null)
        throw new ScriptError(
          blockLineNumber,
          "expecting multiple values in instant evaluation not allowed. consider using 'expect range vector' directive to enable a range vector result for an instant query",
        )
      expected.push(series)
    }

    return {
      kind: 'eval',
      line: lineNumber,
      expr,
      isRange,
      ...times,
      expects,
      wantsWarning: mode === 'warn',
      wantsInfo: mode === 'info',
      expectedString,
      rangeVector,
      expectedScalar,
      expected,
    }
  }

  #expectation(matchType: string | undefined, wanted: string | undefined, line: number): Expectation {
    if (wanted === undefined) return anyText
    if (matchType === 'regex') return { message: null, regex: this.#regex(wanted, line) }
    return { message: wanted, regex: null }
  }

  #checkExpects(expects: ReadonlyMap<ExpectKind, readonly Expectation[]>, line: number): void {
    if (expects.has('info') && expects.has('no_info'))
      throw new ScriptError(line, 'invalid expect lines, info and no_info cannot be used together')
    if (expects.has('warn') && expects.has('no_warn'))
      throw new ScriptError(line, 'invalid expect lines, warn and no_warn cannot be used together')
    if ((expects.get('fail')?.length ?? 0) > 1)
      throw new ScriptError(line, 'invalid expect lines, multiple expect fail lines are not allowed')
  }

  #times(from: string, to: string, step: string, line: number): Times {
    const startMs = this.#duration(from, line, 'start timestamp')
    const endMs = this.#duration(to, line, 'end timestamp')
    if (endMs < startMs)
      throw new ScriptError(line, `invalid test definition, end timestamp (${to}) is before start timestamp (${from})`)
    return { startMs, endMs, stepMs: this.#duration(step, line, 'step') }
  }

  #duration(text: string, line: number, what: string): number {
    const { ms, problem } = parseDuration(text)
    if (problem !== null) throw new ScriptError(line, `invalid ${what} definition "${text}": ${problem}`)
    return ms
  }

  #regex(pattern: string, line: number): Regex {
    try {
      return compileRegex(pattern)
    } catch {
      throw new ScriptError(line, `invalid regex ${pattern}`)
    }
  }

  #string(text: string, line: number): string {
    if (text === '')
      throw new ScriptError(line, 'expected string literal not valid - a quoted string literal is required')
    const isQuoted = text.length >= 2 && text[0] === text.at(-1) && '"\'`'.includes(text[0]!)
    try {
      if (isQuoted) return unquoteString(text)
    } catch {
      // reported below
    }
    throw new ScriptError(line, 'expected string literal not valid - check that the string is correctly quoted')
  }
}

/** A sign and a duration, as two groups. The unit has no `x`, because that letter begins the number of repetitions. */
const signedDuration = '([+-]?)([0-9]+[a-wyz]*)'
/** `FIRST`, `FIRSTxREPEATS` or `FIRST±INCREMENTxREPEATS` */
const startItem = new RegExp(`^${signedDuration}(?:(?:([+-])${signedDuration})?x([0-9]+))?$`)

const signOf = (sign: string | undefined): number => (sign === '-' ? -1 : 1)

/**
 * Parses `_`, `-1m`, `-1mx5` or `-1m-30sx5`: start times as offsets from the time of the sample. `_` gives null, for no
 * start time.
 */
function parseStarts(text: string, line: number): (number | null)[] {
  const offsets: (number | null)[] = []
  for (const item of text.split(/\s+/).filter((part) => part !== '')) {
    const blank = /^_(?:x([0-9]+))?$/.exec(item)
    if (blank !== null) {
      const [, count = '1'] = blank
      for (let i = 0; i < Number(count); i++) offsets.push(null)
      continue
    }

    const match = startItem.exec(item)
    if (match === null) throw new ScriptError(line, `invalid @st sequence: invalid ST item "${item}"`)
    const [, firstSign, firstText, operator, incrementSign, incrementText, repeats = '0'] = match
    const first = parseDuration(firstText!)
    const increment = incrementText === undefined ? { ms: 0, problem: null } : parseDuration(incrementText)
    const problem = first.problem ?? increment.problem
    if (problem !== null) throw new ScriptError(line, `invalid @st sequence: invalid ST item "${item}": ${problem}`)

    const incrementMs = signOf(operator) * signOf(incrementSign) * increment.ms
    let offsetMs = signOf(firstSign) * first.ms
    for (let i = 0; i <= Number(repeats); i++) {
      offsets.push(offsetMs)
      offsetMs += incrementMs
    }
  }
  return offsets
}
