// `storage`, `tracing` and `otlp`. Source: prometheus config.TSDBConfig, TracingConfig, OTLPConfig. Names such as
// 'config.plain' are its Go types, which appear in error messages.
import { dayMs } from '../core/base/time/units.ts'
import { quote } from '../core/model/labels.ts'
import { plainOptions } from '../core/schema/plain-options.ts'
import { printSize } from '../core/schema/quantity.ts'
import { tlsConfig, toTlsOptions } from '../core/schema/http-client.ts'
import { checkHeaders } from './remote-config.ts'
import {
  address,
  alwaysPrinted,
  bool,
  duration,
  field,
  float,
  int,
  list,
  map,
  oneOf,
  optional,
  size,
  struct,
  text,
} from '../core/schema/schema.ts'
import type { ValueOf } from '../core/schema/schema.ts'

const retentionConfig = struct(
  'config.plain',
  { time: field(duration()), size: field(size()), percentage: field(float()) },
  {
    check(value, report) {
      if (value.size < 0) {
        report('size', `'storage.tsdb.retention.size' must be greater than or equal to 0, got ${printSize(value.size)}`)
      }
      if (!(value.percentage >= 0 && value.percentage <= 100)) {
        report(
          'percentage',
          `'storage.tsdb.retention.percentage' must be in the range [0, 100], got ${value.percentage}`,
        )
      }
    },
  },
)

const tsdbConfig = struct(
  'config.plain',
  {
    // Prometheus' internal copy of the next key, in milliseconds. By mistake, Prometheus prints it and accepts it
    outofordertimewindow: alwaysPrinted(int('int64')),
    out_of_order_time_window: field(duration()),
    stale_series_compaction_threshold: field(float()),
    chunk_encoding: field(struct('config.ChunkEncodingConfig', { floats: field(text()) })),
    retention: field(optional(retentionConfig)),
  },
  {
    check(value, report) {
      const { floats } = value.chunk_encoding
      if (!['', 'xor', 'xor2'].includes(floats)) {
        report(
          ['chunk_encoding', 'floats'],
          `'storage.tsdb.chunk_encoding.floats' must be 'xor' or 'xor2', or the field must be omitted entirely, got ${quote(floats)}`,
        )
      }
      return { ...value, outofordertimewindow: value.out_of_order_time_window }
    },
  },
)

export const storageConfig = struct('config.StorageConfig', {
  tsdb: field(optional(tsdbConfig)),
  exemplars: field(optional(struct('config.ExemplarsConfig', { max_exemplars: field(int('int64')) }))),
})
export type StorageValue = ValueOf<typeof storageConfig>

export type StorageOptions = Readonly<{
  /** How far samples may be behind the newest one; 0: late samples are rejected. */
  outOfOrderTimeWindowMs: number
  /** The share of stale series in the head that triggers a compaction; 0 to disable this. */
  staleSeriesCompactionThreshold: number
  /** '' if the feature flag xor2-encoding decides. */
  floatChunkEncoding: '' | 'xor' | 'xor2'
  /** 0 for no limit. If the file has no `retention` section, the value of the flag. */
  retentionTimeMs: number
  /** 0 = no limit. */
  retentionSizeBytes: number
  /** The percentage of the disk that blocks may use, 0–100; 0 for no limit. */
  retentionPercentage: number
  /** Whether neither the file nor a flag has set a retention. */
  isRetentionDefault: boolean
  /** The maximum number of exemplars; 0 or less for none. Applies with the feature exemplar-storage. */
  exemplarsMax: number
}>

/** Retention from flags, for files without a `retention` section. */
export type RetentionDefault = Readonly<{ timeMs: number; sizeBytes: number; isDefault?: boolean }>

const retentionTimeDefaultMs = 15 * dayMs
const exemplarsMaxDefault = 100_000

export function retentionOfFlags(
  flags: Readonly<Record<'storage.tsdb.retention.time' | 'storage.tsdb.retention.size', number>>,
): RetentionDefault {
  const { 'storage.tsdb.retention.time': timeMs, 'storage.tsdb.retention.size': sizeBytes } = flags
  const isNeitherSet = timeMs === 0 && sizeBytes === 0
  return { timeMs: isNeitherSet ? retentionTimeDefaultMs : timeMs, sizeBytes, isDefault: isNeitherSet }
}

/** Adds missing parts of the section, as Prometheus does. `value` is for printing, and `options` for the storage. */
export function finishStorage(
  written: StorageValue,
  flagRetention: RetentionDefault,
): { value: StorageValue; options: StorageOptions } {
  const tsdb = written.tsdb ?? tsdbConfig.defaults()
  const retention = tsdb.retention ?? { time: flagRetention.timeMs, size: flagRetention.sizeBytes, percentage: 0 }
  const value = Object.freeze({ ...written, tsdb: { ...tsdb, retention } })
  return {
    value,
    options: Object.freeze({
      outOfOrderTimeWindowMs: tsdb.out_of_order_time_window,
      staleSeriesCompactionThreshold: tsdb.stale_series_compaction_threshold,
      floatChunkEncoding: tsdb.chunk_encoding.floats as StorageOptions['floatChunkEncoding'],
      retentionTimeMs: retention.time,
      retentionSizeBytes: retention.size,
      retentionPercentage: retention.percentage,
      isRetentionDefault: tsdb.retention === null && flagRetention.isDefault === true,
      exemplarsMax: written.exemplars === null ? exemplarsMaxDefault : written.exemplars.max_exemplars,
    }),
  }
}

export const tracingConfig = struct(
  'config.plain',
  {
    client_type: field(
      oneOf(['http', 'grpc'], (type) => `expected tracing client type to be to be http or grpc, but got ${type}`),
      'grpc',
    ),
    endpoint: field(address()),
    sampling_fraction: field(float()),
    insecure: field(bool()),
    tls_config: field(tlsConfig),
    headers: field(map(text())),
    compression: field(text()),
    timeout: field(duration()),
  },
  {
    check(value, report) {
      checkHeaders(value.headers, 'custom authorization header configuration is not yet supported', report)
      if (value.endpoint === '') report('endpoint', 'tracing endpoint must be set')
      if (value.compression !== '' && value.compression !== 'gzip') {
        report('compression', `invalid compression type ${value.compression} provided, valid options: gzip`)
      }
    },
  },
)

export type TracingOptions = NonNullable<ReturnType<typeof finishTracing>>

/** Null if there is no such section. */
export function finishTracing(value: ValueOf<typeof tracingConfig>) {
  if (tracingConfig.isZero(value)) return null
  return Object.freeze({
    ...plainOptions(value),
    clientType: value.client_type === 'http' ? ('http' as const) : ('grpc' as const),
    tls: tlsConfig.isZero(value.tls_config) ? null : toTlsOptions(value.tls_config),
    compression: value.compression as '' | 'gzip',
  })
}

const translationStrategies = [
  'UnderscoreEscapingWithSuffixes',
  'NoUTF8EscapingWithSuffixes',
  'UnderscoreEscapingWithoutSuffixes',
  'NoTranslation',
] as const
type TranslationStrategy = (typeof translationStrategies)[number]

export const otlpConfig = struct(
  'config.plain',
  {
    promote_all_resource_attributes: field(bool()),
    promote_resource_attributes: field(list(text())),
    ignore_resource_attributes: field(list(text())),
    translation_strategy: field(text(), 'UnderscoreEscapingWithSuffixes'),
    keep_identifying_resource_attributes: field(bool()),
    convert_histograms_to_nhcb: field(bool()),
    promote_scope_metadata: field(bool()),
    label_name_underscore_sanitization: field(bool(), true),
    label_name_preserve_multiple_underscores: field(bool(), true),
  },
  {
    check(value, report) {
      const {
        promote_all_resource_attributes: promotesAll,
        promote_resource_attributes: promoted,
        ignore_resource_attributes: ignored,
      } = value
      if (promotesAll && promoted.length > 0) {
        report(
          'promote_resource_attributes',
          "'promote_all_resource_attributes' and 'promote_resource_attributes' cannot be configured simultaneously",
        )
      }
      if (!promotesAll && ignored.length > 0) {
        report(
          'ignore_resource_attributes',
          "'ignore_resource_attributes' cannot be configured unless 'promote_all_resource_attributes' is true",
        )
      }

      const trimAndCheck = (
        key: 'promote_resource_attributes' | 'ignore_resource_attributes',
        adjective: string,
      ): readonly string[] => {
        const names = value[key].map((name) => name.trim())
        const refuse = (problem: string): void => report(key, `invalid '${key}': ${problem}`)
        for (const [i, name] of names.entries()) {
          if (name === '') refuse(`empty ${adjective} OTel resource attribute`)
          else if (names.indexOf(name) < i) refuse(`duplicated ${adjective} OTel resource attribute ${quote(name)}`)
        }
        return Object.freeze(names)
      }
      return promotesAll
        ? { ...value, ignore_resource_attributes: trimAndCheck('ignore_resource_attributes', 'ignored') }
        : { ...value, promote_resource_attributes: trimAndCheck('promote_resource_attributes', 'promoted') }
    },
  },
)
export type OtlpValue = ValueOf<typeof otlpConfig>

export type OtlpOptions = ReturnType<typeof finishOtlp>

/** The problem with the strategy, which depends on the global name validation, or null. */
export function translationProblem(strategy: string, validation: 'legacy' | 'utf8'): string | null {
  if (strategy !== '' && !(translationStrategies as readonly string[]).includes(strategy)) {
    return `unsupported OTLP translation strategy ${quote(strategy)}`
  }
  const keepsUtf8Names = strategy === 'NoTranslation' || strategy === 'NoUTF8EscapingWithSuffixes'
  return validation === 'legacy' && keepsUtf8Names
    ? `OTLP translation strategy ${quote(strategy)} is not allowed when UTF8 is disabled`
    : null
}

export function finishOtlp(value: OtlpValue) {
  const strategy = (value.translation_strategy || 'UnderscoreEscapingWithSuffixes') as TranslationStrategy
  return Object.freeze({ ...plainOptions(value), translationStrategy: strategy })
}
