// Writes log lines like Prometheus 3 (Go's slog handlers):
//   logfmt  time=2026-01-01T00:00:00.000Z level=INFO source=serve.ts:42 msg="Server is ready" component=web
//   json    {"time":"2026-01-01T00:00:00Z","level":"INFO","source":"serve.ts:42","msg":"Server is
//           ready","component":"web"}
// Lines of one turn of the event loop are written together.
// Errors are written at once, and remaining lines at the end of the process.
import type { Logger } from '../../base/logger.ts'
import { localOffsetMinutes } from '../../base/time-zone.ts'
import { StandardError } from './standard-error.ts'

const logLevels = ['debug', 'info', 'warn', 'error'] as const
export type LogLevel = (typeof logLevels)[number]
export type LogFormat = 'logfmt' | 'json'

// The indexes of levels in `logLevels`
const debugIndex = 0
const infoIndex = 1
const warnIndex = 2

/** The destination of lines. Each ends with a newline. */
export interface LogDestination {
  write(lines: string): void
}

/** Functions that write the waiting lines of each root logger. A program has one. */
const flushes: (() => void)[] = []
/** Waiting lines are written before the end of the turn if they exceed this length. */
const pendingCharsMax = 32 << 10

/** The logger of a program. Its level can be changed while it runs, which also affects its children. */
export type RootLogger = Logger & Readonly<{ setLevel: (level: LogLevel) => void }>

/** Writes the remaining lines of all loggers. Needed before the process is replaced, which emits no `exit` event. */
export function flushLogs(): void {
  for (const flush of flushes) flush()
}

/** @param destination default: standard error. */
export function nodeLogger(
  options: Readonly<{ level: LogLevel; format: LogFormat; destination?: LogDestination }>,
): RootLogger {
  const standardError = new StandardError((lines) =>
    logger.error({ lines }, 'Dropped log lines, because standard error was not read'),
  )
  const destination = options.destination ?? standardError

  let pending = ''
  const flush = (): void => {
    const lines = pending
    pending = ''
    if (lines !== '') destination.write(lines)
  }
  if (flushes.length === 0) process.on('exit', flushLogs)
  flushes.push(flush, () => standardError.finish())
  const write = (line: string, level: LogLevel): void => {
    if (pending === '') setImmediate(flush)
    pending += line
    if (level === 'error' || pending.length > pendingCharsMax) flush()
  }

  const print = options.format === 'json' ? printJson : printLogfmt
  const emit: Emit = (level, source, message, fields) =>
    write(print(new Date(), level.toUpperCase(), source, message, fields), level)
  const logger: RootLogger = new LineLogger({ level: logLevels.indexOf(options.level) }, emit)
  return logger
}

type Field = readonly [name: string, value: unknown]
type Emit = (level: LogLevel, source: string, message: string, fields: readonly Field[]) => void

/** Index of the lowest level that is logged, in `logLevels`. Shared by a logger and its children. */
type Threshold = { level: number }

class LineLogger implements RootLogger {
  readonly #threshold: Threshold
  /** The fields that `child` has added to every line. */
  readonly #childFields: readonly Field[]
  readonly #emit: Emit
  constructor(threshold: Threshold, emit: Emit, childFields: readonly Field[] = []) {
    this.#threshold = threshold
    this.#childFields = childFields
    this.#emit = emit
  }
  debug(fields: Readonly<Record<string, unknown>>, message: string): void {
    if (this.#threshold.level <= debugIndex) this.#log('debug', fields, message)
  }
  info(fields: Readonly<Record<string, unknown>>, message: string): void {
    if (this.#threshold.level <= infoIndex) this.#log('info', fields, message)
  }
  warn(fields: Readonly<Record<string, unknown>>, message: string): void {
    if (this.#threshold.level <= warnIndex) this.#log('warn', fields, message)
  }
  error(fields: Readonly<Record<string, unknown>>, message: string): void {
    this.#log('error', fields, message)
  }
  setLevel(level: LogLevel): void {
    this.#threshold.level = logLevels.indexOf(level)
  }
  child(fields: Readonly<Record<string, unknown>>, options?: Readonly<{ ignoresLevel: boolean }>): Logger {
    const threshold = options?.ignoresLevel === true ? { level: debugIndex } : this.#threshold
    return new LineLogger(threshold, this.#emit, [...this.#childFields, ...namedFields(fields)])
  }
  #log(level: LogLevel, fields: Readonly<Record<string, unknown>>, message: string): void {
    this.#emit(level, callSite(this[level]), message, [...this.#childFields, ...namedFields(fields)])
  }
}

/** Names that every line has. A caller's field of such a name gets the prefix `logged_`. */
const reservedNames: ReadonlySet<string> = new Set(['time', 'level', 'source'])

function namedFields(fields: Readonly<Record<string, unknown>>): Field[] {
  const named: Field[] = []
  for (const [name, value] of Object.entries(fields)) {
    if (value !== undefined) named.push([reservedNames.has(name) ? `logged_${name}` : name, value])
  }
  return named
}

/** The position of the code that has called `method`, as `file.ts:12`. Takes a few microseconds. */
function callSite(method: (...args: never[]) => void): string {
  const originalLimit = Error.stackTraceLimit
  const trace: { stack?: string } = {}
  Error.stackTraceLimit = 1
  Error.captureStackTrace(trace, method)
  Error.stackTraceLimit = originalLimit

  // The stack ends in `/path/file.ts:12:34`, which may be in parentheses
  const [, fileAndLine = 'unknown:0'] = /([^/\\(]+:\d+):\d+\)?$/.exec(trace.stack ?? '') ?? []
  return fileAndLine
}

function printLogfmt(date: Date, level: string, source: string, message: string, fields: readonly Field[]): string {
  let line = `time=${localTime(date, 'always')} level=${level} source=${logfmtText(source)} msg=${logfmtText(message)}`
  for (const [name, value] of fields) line += ` ${logfmtText(name)}=${logfmtText(plainText(value))}`
  return line + '\n'
}

function printJson(date: Date, level: string, source: string, message: string, fields: readonly Field[]): string {
  const time = localTime(date, 'where not zero')
  let line = `{"time":"${time}","level":"${level}","source":${JSON.stringify(source)},"msg":${JSON.stringify(message)}`
  for (const [name, value] of fields) line += `,${JSON.stringify(name)}:${jsonText(value)}`
  return line + '}\n'
}

/** A time in RFC 3339 in the local time zone, as Go prints it. */
function localTime(date: Date, milliseconds: 'always' | 'where not zero'): string {
  const offsetMinutes = localOffsetMinutes(date.getTime())
  const local = new Date(date.getTime() + offsetMinutes * 60_000).toISOString()
  const withoutZone = local.slice(0, 'YYYY-MM-DDThh:mm:ss.sss'.length)
  const time = milliseconds === 'always' ? withoutZone : withoutZone.replace(/\.?0+$/, '')
  if (offsetMinutes === 0) return time + 'Z'

  const absoluteMinutes = Math.abs(offsetMinutes)
  const twoDigits = (n: number): string => String(Math.floor(n)).padStart(2, '0')
  return `${time}${offsetMinutes < 0 ? '-' : '+'}${twoDigits(absoluteMinutes / 60)}:${twoDigits(absoluteMinutes % 60)}`
}

function plainText(value: unknown): string {
  if (typeof value === 'string') return value
  if (value instanceof Error) return value.message
  if (Array.isArray(value)) return `[${value.map(plainText).join(' ')}]`
  if (typeof value === 'object' && value !== null) return jsonText(value)
  return String(value)
}

function jsonText(value: unknown): string {
  if (value instanceof Error) return JSON.stringify(value.message)
  if (typeof value === 'bigint') return String(value)
  try {
    return JSON.stringify(value) ?? 'null'
  } catch {
    return JSON.stringify(String(value)) // the value contains a cycle or a bigint
  }
}

// Values that slog does not quote: printable, without spaces, quotes and equals signs. All others are quoted like Go's
// strconv.Quote
const needsNoQuotes = /^[^\s"=\p{C}\p{Z}]+$/u
/** Quotes, backslashes, unprintable characters, and all kinds of spaces but the plain one. */
const needsEscape = /["\\\p{C}]|[^\P{Z} ]/gu

function logfmtText(text: string): string {
  if (needsNoQuotes.test(text)) return text
  return `"${text.replace(needsEscape, escapeCharacter)}"`
}

const shortEscapes: Readonly<Record<string, string>> = {
  '"': '\\"',
  '\\': '\\\\',
  '\n': '\\n',
  '\r': '\\r',
  '\t': '\\t',
  '\x07': '\\a',
  '\b': '\\b',
  '\f': '\\f',
  '\v': '\\v',
}

function escapeCharacter(character: string): string {
  const short = shortEscapes[character]
  if (short !== undefined) return short
  const code = character.codePointAt(0)!
  if (code < 0x80) return '\\x' + code.toString(16).padStart(2, '0')
  return code < 0x10000 ? '\\u' + code.toString(16).padStart(4, '0') : '\\U' + code.toString(16).padStart(8, '0')
}
