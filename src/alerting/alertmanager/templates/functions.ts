// The functions of notification templates. Source: alertmanager template.DefaultFuncs.
import { utf8Bytes } from '../../../core/base/bytes.ts'
import { timeZone } from '../../../core/base/time-zone.ts'
import type { TimeZone } from '../../../core/base/time-zone.ts'
import { quote } from '../../../core/model/labels.ts'
import { readGoDuration } from '../../../core/model/go-duration.ts'
import { mapCase, prometheusFunctions, titleWords } from '../../template/functions.ts'
import { goJson } from '../../template/json.ts'
import { parseTime } from '../../template/parse-time.ts'
import { printValue } from '../../template/print.ts'
import { formatTime, zeroTimeNanos } from '../../template/time.ts'
import {
  DurationValue,
  FunctionError,
  ListValue,
  MapValue,
  SafeText,
  TimeValue,
  typeName,
} from '../../template/value.ts'
import type { FunctionContext, FunctionTable, GoType, TemplateFunction } from '../../template/value.ts'

/**
 * How default templates write the names and values of labels and annotations, which depends on the markup of the
 * service.
 */
export type DefaultEscapes = Readonly<Record<'label' | 'annotation', (text: string) => string>>

/** The environment that the functions can read. */
export type NotificationEnv = Readonly<{
  nowMs: number
  /** Time zone of `now`. */
  localZone: TimeZone
  /** A route's label by name, its own templates executed. */
  routeLabel: (name: string) => string
  /** Null if labels and annotations are written unchanged. */
  escapes: DefaultEscapes | null
}>

type Call = (args: readonly unknown[], context: FunctionContext<NotificationEnv>) => unknown
/** Declares a template function with fixed parameters. */
const fixed = (params: readonly GoType[], call: Call): TemplateFunction<NotificationEnv> => ({ params, call })
/** Declares a variadic template function. */
const variadic = (params: readonly GoType[], call: Call): TemplateFunction<NotificationEnv> => ({
  params,
  variadic: true,
  call,
})
/** Declares a template function with one string parameter. */
const textFunction = (change: (text: string) => unknown): TemplateFunction<NotificationEnv> =>
  fixed(['string'], ([text]) => change(text as string))
/** Declares a template function that escapes a string for the markup of the service. Other values pass unchanged. */
const escapeFunction = (kind: keyof DefaultEscapes): TemplateFunction<NotificationEnv> =>
  fixed(['interface {}'], ([value], { env }) =>
    typeof value === 'string' && env.escapes !== null ? env.escapes[kind](value) : value,
  )

/** Functions that are the same in alerting rules. They depend only on their arguments. */
const sharedFunctions = ['toUpper', 'toLower', 'match', 'safeHtml', 'reReplaceAll', 'humanizeDuration'].map(
  (name) => [name, prometheusFunctions.get(name) as unknown as TemplateFunction<NotificationEnv>] as const,
)

export const notificationFunctions: FunctionTable<NotificationEnv> = new Map<string, TemplateFunction<NotificationEnv>>(
  [
    ...sharedFunctions,
    ['title', textFunction((text) => titleWords(mapCase(text, (char) => char.toLowerCase())))],
    ['trimSpace', textFunction(trimSpace)],
    ['join', fixed(['string', 'interface {}'], ([separator, list]) => join(separator as string, list))],
    ['safeUrl', textFunction((text) => new SafeText('URL', text))],
    ['urlUnescape', textFunction(unescapeQuery)],
    ['stringSlice', variadic(['string'], (args) => new ListValue(args, '[]string'))],
    ['routeLabels', fixed(['string'], ([name], { env }) => env.routeLabel(name as string))],
    [
      'date',
      fixed(['string', 'time.Time'], ([layout, time]) =>
        formatTime((time as TimeValue).nanos, layout as string, (time as TimeValue).zone),
      ),
    ],
    ['tz', fixed(['string', 'time.Time'], ([name, time], { env }) => inZone(name as string, time as TimeValue, env))],
    ['now', fixed([], (_, { env }) => new TimeValue(msToNanos(env.nowMs), env.localZone))],
    [
      'since',
      fixed(['time.Time'], ([time], { env }) => new DurationValue(msToNanos(env.nowMs) - (time as TimeValue).nanos)),
    ],
    ['toDate', fixed(['string', 'string'], ([layout, text]) => toDate(layout as string, text as string))],
    ['mustToDate', fixed(['string', 'string'], ([layout, text]) => parseTime(layout as string, text as string))],
    ['addDuration', fixed(['string', 'time.Time'], ([text, time]) => addDuration(text as string, time as TimeValue))],
    ['toJson', fixed(['interface {}'], ([value]) => toJson(value))],
    ['base64encode', textFunction(encodeBase64)],
    ['base64decode', textFunction(decodeBase64)],
    ['list', variadic(['interface {}'], (args) => new ListValue(args))],
    [
      'append',
      variadic(['[]interface {}', 'interface {}'], ([list, ...more]) => new ListValue([...itemsOf(list), ...more])),
    ],
    ['dict', variadic(['interface {}'], dict)],
    // only for default templates
    ['__label', escapeFunction('label')],
    ['__annotation', escapeFunction('annotation')],
  ],
)

const itemsOf = (list: unknown): readonly unknown[] => (list instanceof ListValue ? list.items : [])

/** Go also counts U+0085 (next line) as white space. */
function trimSpace(text: string): string {
  return text.replace(/^[\s\x85]+|[\s\x85]+$/g, '')
}

/** Joins the items of a list of any type, each printed as `{{ . }}` prints it. */
function join(separator: string, list: unknown): string {
  if (list === null || list === undefined) return ''
  if (list instanceof ListValue) return list.items.map(printValue).join(separator)
  throw new FunctionError(`join expects a slice or array, got ${typeName(list)}`)
}

/** Adds a duration to a time. Returns milliseconds since the epoch, which links to Grafana and others need. */
function addDuration(text: string, { nanos }: TimeValue): bigint {
  const durationMs = readGoDuration(text)
  if (typeof durationMs !== 'number') throw new FunctionError(durationMs.problem)
  const sumNanos = nanos + BigInt(Math.round(durationMs * 1e6))
  // Rounds down to whole milliseconds, also before 1970, and overflows like Go's int64
  const excessNanos = ((sumNanos % nanosPerMs) + nanosPerMs) % nanosPerMs
  return BigInt.asIntN(64, sumNanos - excessNanos) / nanosPerMs
}

const nanosPerMs = 1_000_000n
const msToNanos = (ms: number): bigint => BigInt(Math.trunc(ms)) * nanosPerMs

function inZone(name: string, time: TimeValue, env: NotificationEnv): TimeValue {
  const zone = name === 'Local' ? env.localZone : timeZone(name)
  if (zone === null) throw new FunctionError(`unknown time zone ${name}`)
  return new TimeValue(time.nanos, zone)
}

/** Parses a time. Invalid text gives the zero time. */
function toDate(layout: string, text: string): TimeValue {
  try {
    return parseTime(layout, text)
  } catch (thrown) {
    if (thrown instanceof FunctionError) return new TimeValue(zeroTimeNanos)
    throw thrown
  }
}

function toJson(value: unknown): string {
  const json = goJson(value)
  if (json.problem !== null) throw new FunctionError(json.problem)
  return json.value
}

const percentSign = 0x25

/** @see Go url.QueryUnescape */
function unescapeQuery(text: string): string {
  const [invalidEscape] = /%(?![0-9a-fA-F]{2}).{0,2}/s.exec(text) ?? []
  if (invalidEscape !== undefined) throw new FunctionError(`invalid URL escape ${quote(invalidEscape)}`)

  const bytes = utf8Bytes(text.replaceAll('+', ' '))
  const decoded: number[] = []
  for (let i = 0; i < bytes.length; i++) {
    if (bytes[i] !== percentSign) decoded.push(bytes[i]!)
    else {
      decoded.push(Number.parseInt(String.fromCharCode(bytes[i + 1]!, bytes[i + 2]!), 16))
      i += 2
    }
  }
  return decodeUtf8(Uint8Array.from(decoded))
}

function encodeBase64(text: string): string {
  return utf8Bytes(text).toBase64({ alphabet: 'base64url' })
}

function decodeBase64(text: string): string {
  const packed = text.replace(/[\r\n]/g, '')
  // A character outside of the URL-safe alphabet, or padding that is too long or not at the end
  const illegalIndex = packed.search(/[^A-Za-z0-9_=-]|=(?=[^=]|==)/)
  const illegalAt = (index: number) => new FunctionError(`illegal base64 data at input byte ${index}`)
  if (illegalIndex >= 0) throw illegalAt(illegalIndex)
  const leftoverChars = packed.length % 4
  if (leftoverChars !== 0) throw illegalAt(packed.length - leftoverChars)

  return decodeUtf8(Uint8Array.fromBase64(packed, { alphabet: 'base64url' }))
}

const decoder = new TextDecoder('utf-8', { ignoreBOM: true })
const decodeUtf8 = (bytes: Uint8Array): string => decoder.decode(bytes)

function dict(args: readonly unknown[]): MapValue {
  if (args.length % 2 !== 0) throw new FunctionError('dict requires an even number of arguments')
  const entries: [string, unknown][] = []
  for (let i = 0; i < args.length; i += 2) {
    const key = args[i]
    if (typeof key !== 'string') throw new FunctionError('dict keys must be strings')
    entries.push([key, args[i + 1]])
  }
  const valueOfMissingKey = null
  return new MapValue(new Map(entries), 'map[string]interface {}', valueOfMissingKey)
}
