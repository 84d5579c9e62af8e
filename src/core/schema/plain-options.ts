// Converts the snake_case keys of a configuration section to the camelCase names of the program's options.
import { httpClientFields, type HttpClientValue } from './http-client.ts'

type DurationKey = 'refresh_interval' | 'timeout' | 'fetch_timeout'
type CamelCase<Key extends string> = Key extends `${infer Head}_${infer Tail}`
  ? `${Head}${Capitalize<CamelCase<Tail>>}`
  : Key
/** What `optionName` returns, as a type. */
type OptionName<Key extends string> = Key extends DurationKey ? `${CamelCase<Key>}Ms` : CamelCase<Key>
export type PlainOptions<V> = {
  readonly [K in Exclude<keyof V, keyof HttpClientValue> as OptionName<K & string>]: V[K]
}

const durationKeys: ReadonlySet<string> = new Set<DurationKey>(['refresh_interval', 'timeout', 'fetch_timeout'])
const httpKeys = new Set(Object.keys(httpClientFields()))

/** `refresh_interval` becomes `refreshIntervalMs`. The HTTP client's keys are omitted. */
export function plainOptions<V extends object>(value: V): PlainOptions<V> {
  const entries = Object.entries(value).filter(([key]) => !httpKeys.has(key))
  return Object.fromEntries(entries.map(([key, setting]) => [optionName(key), setting])) as PlainOptions<V>
}

function optionName(key: string): string {
  const camelCase = key.replace(/_(.)/g, (_, letter: string) => letter.toUpperCase())
  return durationKeys.has(key) ? `${camelCase}Ms` : camelCase
}
