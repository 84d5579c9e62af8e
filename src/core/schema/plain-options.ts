// Converts the keys of a section to the program's names.
import { httpClientFields, type HttpClientValue } from './http-client.ts'

type Camel<S extends string> = S extends `${infer A}_${infer B}` ? `${A}${Capitalize<Camel<B>>}` : S
type OptionName<S extends string> = S extends 'refresh_interval' | 'timeout' | 'fetch_timeout'
  ? `${Camel<S>}Ms`
  : Camel<S>
export type PlainOptions<V> = {
  readonly [K in Exclude<keyof V, keyof HttpClientValue> as OptionName<K & string>]: V[K]
}

const durations = new Set(['refresh_interval', 'timeout', 'fetch_timeout'])
const httpKeys = new Set(Object.keys(httpClientFields()))

/** `refresh_interval` becomes `refreshIntervalMs`. The HTTP client's keys are omitted. */
export function plainOptions<V extends object>(value: V): PlainOptions<V> {
  const camel = (key: string): string => key.replace(/_(.)/g, (_, letter: string) => letter.toUpperCase())
  const entries = Object.entries(value).filter(([key]) => !httpKeys.has(key))
  return Object.fromEntries(
    entries.map(([key, entry]) => [camel(key) + (durations.has(key) ? 'Ms' : ''), entry]),
  ) as PlainOptions<V>
}
