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
const onText = (change: (text: string) => unknown): TemplateFunction<NotificationEnv> =>
  fixed(['string'], ([text]) => change(text as string))
const escaping = (kind: keyof DefaultEscapes): TemplateFunction<NotificationEnv> =>
  fixed(['interface {}'], ([value], { env }) =>
    typeof value === 'string' && env.escapes !== null ? env.escapes[kind](value) : value,
  )

/** Functions that are the same in alerting rules. They depend only on their arguments. */
const shared = ['toUpper', 'toLower', 'match', 'safeHtml', 'reReplaceAll', 'humanizeDuration'].map(
  (name) => [name, prometheusFunctions.get(name) as unknown as TemplateFunction<NotificationEnv>] as const,
)

export const notificationFunctions: FunctionTable<NotificationEnv> = new Map<string, TemplateFunction<NotificationEnv>>(
  [
    ...shared,
    ['title', onText((text) => titleWords(mapCase(text, (char) => char.toLowerCase())))],
    ['trimSpace', onText((text) => text.replace(/^[\s\x85]+|[\s\x85]+$/g, ''))],
    ['join', fixed(['string', 'interface {}'], ([by, list]) => join(by as string, list))],
    ['safeUrl', onText((text) => new SafeText('URL', text))],
    ['urlUnescape', onText(unescapeQuery)],
    ['stringSlice', variadic(['string'], (args) => new ListValue(args, '[]string'))],
    ['routeLabels', fixed(['string'], ([name], { env }) => env.routeLabel(name as string))],
    [
      'date',
      fixed(['string', 'time.Time'], ([layout, time]) =>
        formatTime((time as TimeValue).nanos, layout as string, (time as TimeValue).zone),
      ),
    ],
    ['tz', fixed(['string', 'time.Time'], ([name, time], { env }) => inZone(name as string, time as TimeValue, env))],
    ['now', fixed([], (_, { env }) => new TimeValue(nanosOf(env.nowMs), env.localZone))],
    [
      'since',
      fixed(['time.Time'], ([time], { env }) => new DurationValue(nanosOf(env.nowMs) - (time as TimeValue).nanos)),
    ],
    ['toDate', fixed(['string', 'string'], ([layout, text]) => toDate(layout as string, text as string))],
    ['mustToDate', fixed(['string', 'string'], ([layout, text]) => parseTime(layout as string, text as string))],
    ['addDuration', fixed(['string', 'time.Time'], ([text, time]) => addDuration(text as string, time as TimeValue))],
    ['toJson', fixed(['interface {}'], ([value]) => toJson(value))],
    [
      'base64encode',
      onText((text) =>
        btoa(binary(utf8Bytes(text)))
          .replaceAll('+', '-')
          .replaceAll('/', '_'),
      ),
    ],
    ['base64decode', onText(decodeBase64)],
    ['list', variadic(['interface {}'], (args) => new ListValue(args))],
    [
      'append',
      variadic(['[]interface {}', 'interface {}'], ([list, ...more]) => new ListValue([...itemsOf(list), ...more])),
    ],
    ['dict', variadic(['interface {}'], dict)],
    // only for default templates
    ['__label', escaping('label')],
    ['__annotation', escaping('annotation')],
  ],
)

const itemsOf = (list: unknown): readonly unknown[] => (list instanceof ListValue ? list.items : [])
/** Joins the items of a list of any type, each printed as `{{ . }}` prints it. */
function join(by: string, list: unknown): string {
  if (list === null || list === undefined) return ''
  if (list instanceof ListValue) return list.items.map(printValue).join(by)
  throw new FunctionError(`join expects a slice or array, got ${typeName(list)}`)
}

/** Adds a duration to a time. Returns milliseconds since the epoch, which links to Grafana and others need. */
function addDuration(text: string, { nanos }: TimeValue): bigint {
  const durationMs = readGoDuration(text)
  if (typeof durationMs !== 'number') throw new FunctionError(durationMs.problem)
  const sum = nanos + BigInt(Math.round(durationMs * 1e6))
  // Rounds down to whole milliseconds, also before 1970, and overflows like Go's int64
  return BigInt.asIntN(64, sum - (((sum % 1_000_000n) + 1_000_000n) % 1_000_000n)) / 1_000_000n
}

const nanosOf = (ms: number): bigint => BigInt(Math.trunc(ms)) * 1_000_000n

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
  if (typeof json === 'string') return json
  throw new FunctionError(json.error)
}

/** @see Go url.QueryUnescape */
function unescapeQuery(text: string): string {
  const bad = /%(?![0-9a-fA-F]{2}).{0,2}/s.exec(text)
  if (bad !== null) throw new FunctionError(`invalid URL escape ${quote(bad[0])}`)
  const bytes = utf8Bytes(text.replaceAll('+', ' '))
  const out: number[] = []
  for (let i = 0; i < bytes.length; i++) {
    if (bytes[i] !== 0x25) out.push(bytes[i]!)
    else {
      out.push(Number.parseInt(String.fromCharCode(bytes[i + 1]!, bytes[i + 2]!), 16))
      i += 2
    }
  }
  return decode(Uint8Array.from(out))
}

function decodeBase64(text: string): string {
  const packed = text.replace(/[\r\n]/g, '')
  // A character outside of the URL-safe alphabet, or padding that is too long or not at the end
  const bad = packed.search(/[^A-Za-z0-9_=-]|=(?=[^=]|==)/)
  if (bad >= 0 || packed.length % 4 !== 0)
    throw new FunctionError(`illegal base64 data at input byte ${bad >= 0 ? bad : packed.length - (packed.length % 4)}`)
  return decode(Uint8Array.from(atob(packed.replaceAll('-', '+').replaceAll('_', '/')), (char) => char.charCodeAt(0)))
}

/** One character for each byte, as `btoa` needs. */
const binary = (bytes: Uint8Array): string => Array.from(bytes, (byte) => String.fromCharCode(byte)).join('')
const decoder = new TextDecoder('utf-8', { ignoreBOM: true })
const decode = (bytes: Uint8Array): string => decoder.decode(bytes)

function dict(args: readonly unknown[]): MapValue {
  if (args.length % 2 !== 0) throw new FunctionError('dict requires an even number of arguments')
  const entries: [string, unknown][] = []
  for (let i = 0; i < args.length; i += 2) {
    const key = args[i]
    if (typeof key !== 'string') throw new FunctionError('dict keys must be strings')
    entries.push([key, args[i + 1]])
  }
  return new MapValue(new Map(entries), 'map[string]interface {}', null)
}
