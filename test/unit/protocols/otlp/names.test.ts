import { expect, it } from 'vitest'
import {
  labelNameOf,
  metricNameOf,
  unitName,
  type NamedKind,
  type NamingOptions,
} from '../../../../protocols/otlp/names.ts'

const options = (
  translationStrategy: NamingOptions['translationStrategy'],
  more: Partial<NamingOptions> = {},
): NamingOptions => ({
  translationStrategy,
  labelNameUnderscoreSanitization: true,
  labelNamePreserveMultipleUnderscores: true,
  ...more,
})

it.each<[name: string, unit: string, kind: NamedKind, escaped: string, utf8: string]>([
  ['system.io', 'By', 'counter', 'system_io_bytes_total', 'system.io_bytes_total'],
  ['system.io.total', 'By', 'counter', 'system_io_bytes_total', 'system.io_bytes_total'],
  ['cpu.usage', '1', 'gauge', 'cpu_usage_ratio', 'cpu.usage_ratio'],
  ['cpu.usage', '1', 'counter', 'cpu_usage_total', 'cpu.usage_total'],
  ['speed', 'm/s', 'gauge', 'speed_meters_per_second', 'speed_meters_per_second'],
  ['http.requests', '{request}/s', 'other', 'http_requests_per_second', 'http.requests_per_second'],
  ['latency_seconds', 's', 'other', 'latency_seconds', 'latency_seconds'],
  ['2xx', '', 'other', '_2xx', '2xx'],
  ['a__b..c', 'µ%/h', 'other', 'a_b_c_per_hour', 'a__b..c_µ%_per_hour'],
])('%s in %s, a %s: %s or %s', (name, unit, kind, escaped, utf8) => {
  expect(metricNameOf(name, unit, kind, options('UnderscoreEscapingWithSuffixes')).value).toBe(escaped)
  expect(metricNameOf(name, unit, kind, options('NoUTF8EscapingWithSuffixes')).value).toBe(utf8)
  expect(metricNameOf(name, unit, kind, options('NoTranslation')).value).toBe(name)
})

it('keeps underscores, and adds nothing, without suffixes', () => {
  const name = (text: string): string =>
    metricNameOf(text, 's', 'counter', options('UnderscoreEscapingWithoutSuffixes')).value
  expect(['a__b..c', '2xx', '.a.'].map(name)).toEqual(['a__b_c', '_2xx', 'a'])
})

it('refuses names of which nothing is left', () => {
  const escaping = options('UnderscoreEscapingWithSuffixes')
  expect(metricNameOf('…', '', 'other', escaping).problem).toBe('normalization for metric "…" resulted in empty name')
  expect(labelNameOf('éé', escaping).problem).toBe('normalization for label name "éé" resulted in invalid name "__"')
  expect(labelNameOf('___', options('NoTranslation')).problem).toBe('label name "___" contains only underscores')
})

it('makes names of labels', () => {
  const labels = ['http.method', '1st', '_private', '__reserved__', 'a..b']
  const made = (more: Partial<NamingOptions>): string[] =>
    labels.map((label) => labelNameOf(label, options('UnderscoreEscapingWithSuffixes', more)).value)
  expect(made({})).toEqual(['http_method', 'key_1st', 'key_private', '__reserved__', 'a__b'])
  const single = { labelNamePreserveMultipleUnderscores: false, labelNameUnderscoreSanitization: false }
  expect(made(single)).toEqual(['http_method', 'key_1st', '_private', '__reserved__', 'a_b'])
})

it('names units', () => {
  expect(['s', 'By/s', '{x}', '1', 'KiBy', '°C'].map((unit) => unitName(unit, 'escaped'))).toEqual([
    'seconds',
    'bytes_per_second',
    '',
    '',
    'kibibytes',
    'C',
  ])
})

it.each(['NoTranslation', 'NoUTF8EscapingWithSuffixes'] as const)(
  '%s refuses a metric without a name',
  (translationStrategy) => {
    const options = {
      translationStrategy,
      labelNameUnderscoreSanitization: true,
      labelNamePreserveMultipleUnderscores: true,
    }
    expect(metricNameOf('', '', 'gauge', options).problem).toContain('empty name')
  },
)
