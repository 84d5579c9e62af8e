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
  const logger: RootLogger = new LineLogger(
    { level: logLevels.indexOf(options.level) },
    [],
    (level, source, message, fields) => write(print(new Date(), level.toUpperCase(), source, message, fields), level),
  )
  return logger
}

type Field = readonly [name: string, value: unknown]
type Emit = (level: LogLevel, source: string, message: string, fields: readonly Field[]) => void

/** Index of the lowest level that is logged, in `logLevels`. Shared by a logger and its children. */
type Threshold = { level: number }

class LineLogger implements RootLogger {
  readonly #threshold: Threshold
  /** The fields that `child` has added to every line. */
  readonly #bound: readonly Field[]
  readonly #emit: Emit
  constructor(threshold: Threshold, bound: readonly Field[], emit: Emit) {
    this.#threshold = threshold
    this.#bound = bound
    this.#emit = emit
  }
  debug(fields: Readonly<Record<string, unknown>>, message: string): void {
    if (this.#threshold.level <= 0) this.#line('debug', fields, message)
  }
  info(fields: Readonly<Record<string, unknown>>, message: string): void {
    if (this.#threshold.level <= 1) this.#line('info', fields, message)
  }
  warn(fields: Readonly<Record<string, unknown>>, message: string): void {
    if (this.#threshold.level <= 2) this.#line('warn', fields, message)
  }
  error(fields: Readonly<Record<string, unknown>>, message: string): void {
    this.#line('error', fields, message)
  }
  setLevel(level: LogLevel): void {
    this.#threshold.level = logLevels.indexOf(level)
  }
  child(fields: Readonly<Record<string, unknown>>, options?: Readonly<{ ignoresLevel: boolean }>): Logger {
    return new LineLogger(
      options?.ignoresLevel === true ? { level: 0 } : this.#threshold,
      [...this.#bound, ...namedFields(fields)],
      this.#emit,
    )
  }
  #line(level: LogLevel, fields: Readonly<Record<string, unknown>>, message: string): void {
    this.#emit(level, callSite(this[level]), message, [...this.#bound, ...namedFields(fields)])
  }
}

/** Names that every line has. A caller's field of such a name gets the prefix `logged_`. */
const reserved: ReadonlySet<string> = new Set(['time', 'level', 'source'])

function namedFields(fields: Readonly<Record<string, unknown>>): Field[] {
  const named: Field[] = []
  for (const [name, value] of Object.entries(fields)) {
    if (value !== undefined) named.push([reserved.has(name) ? `logged_${name}` : name, value])
  }
  return named
}

/** The position of the code that has called `method`, as `file.ts:12`. Takes a few microseconds. */
function callSite(method: (...args: never[]) => void): string {
  const depth = Error.stackTraceLimit
  const place: { stack?: string } = {}
  Error.stackTraceLimit = 1
  Error.captureStackTrace(place, method)
  Error.stackTraceLimit = depth
  return /([^/\\(]+:\d+):\d+\)?$/.exec(place.stack ?? '')?.[1] ?? 'unknown:0'
}

function printLogfmt(at: Date, level: string, source: string, message: string, fields: readonly Field[]): string {
  let line = `time=${localTime(at, 'always')} level=${level} source=${logfmtText(source)} msg=${logfmtText(message)}`
  for (const [name, value] of fields) line += ` ${logfmtText(name)}=${logfmtText(plainText(value))}`
  return line + '\n'
}

function printJson(at: Date, level: string, source: string, message: string, fields: readonly Field[]): string {
  let line = `{"time":"${localTime(at, 'where not zero')}","level":"${level}","source":${JSON.stringify(source)},"msg":${JSON.stringify(message)}`
  for (const [name, value] of fields) line += `,${JSON.stringify(name)}:${jsonText(value)}`
  return line + '}\n'
}

/** A time in RFC 3339 in the local time zone, as Go prints it. */
function localTime(at: Date, milliseconds: 'always' | 'where not zero'): string {
  const offsetMinutes = localOffsetMinutes(at.getTime())
  const local = new Date(at.getTime() + offsetMinutes * 60_000).toISOString()
  const time = milliseconds === 'always' ? local.slice(0, 23) : local.slice(0, 23).replace(/\.?0+$/, '')
  if (offsetMinutes === 0) return time + 'Z'
  const size = Math.abs(offsetMinutes)
  const two = (n: number): string => String(Math.floor(n)).padStart(2, '0')
  return `${time}${offsetMinutes < 0 ? '-' : '+'}${two(size / 60)}:${two(size % 60)}`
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
const bare = /^[^\s"=\p{C}\p{Z}]+$/u

function logfmtText(text: string): string {
  if (bare.test(text)) return text
  return `"${text.replace(/["\\\p{C}]|[^\P{Z} ]/gu, escapeCharacter)}"`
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
