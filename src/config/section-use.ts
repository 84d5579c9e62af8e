// Lists optional sections that a configuration uses, with their positions, so that a program without support for them refuses to start and names them.
import type { ConfigProblem } from '../schema/problem.ts'
import { discoverySections } from '../discovery/open.ts'
import type { HttpClientValue } from '../schema/http-client.ts'
import type { PrometheusValue } from './prometheus-schema.ts'
import type { Reader } from '../schema/schema.ts'

/** An optional section, such as `consul_sd_configs`, `remote_write`, `oauth2` or `storage.tsdb.retention.percentage`, and the position of its first use. */
export type SectionUse = Readonly<{ name: string; problem: Omit<ConfigProblem, 'message'> }>

/** All names in `uses`, except those of discovery sections. */
const sectionNames = [
  'remote_write',
  'remote_read',
  'tracing',
  'sigv4',
  'oauth2',
  'scrape_failure_log_file',
  'query_log_file',
  'runtime.gogc',
  'storage.tsdb.chunk_encoding.floats',
  'storage.tsdb.out_of_order_time_window',
  'storage.tsdb.retention.percentage',
  'storage.tsdb.stale_series_compaction_threshold',
] as const
export type SectionName = (typeof sectionNames)[number] | (string & {})

/**
 * Problems for all sections that a configuration uses and that are not in `supported`. Names are those of discovery sections (`dns_sd_configs`) and sectionNames.
 * `serve` refuses to start if there are any; `check config` prints them as warnings.
 */
export function unsupportedSections(config: { readonly uses: readonly SectionUse[] }, supported: ReadonlySet<string>): ConfigProblem[] {
  return config.uses
    .filter(({ name }) => !supported.has(name))
    .map(({ name, problem }) => ({ ...problem, message: `${name} is not supported yet by this program: remove it to go on without it` }))
}

/** Finds the optional sections in a configuration. */
export function sectionsInUse(value: Partial<PrometheusValue>, reader: Reader): SectionUse[] {
  const seen = new Set<string>()
  const uses: SectionUse[] = []
  const note = (inside: object, key: string, name = key): void => {
    if (seen.has(name)) return
    seen.add(name)
    uses.push({ name, problem: { file: reader.file, ...reader.placeIn(inside, key), path: name } })
  }
  const noteClient = (inside: object & HttpClientValue): void => {
    if (inside.oauth2 !== null) note(inside, 'oauth2')
  }
  const noteDiscovery = (inside: object): void => {
    for (const { key } of discoverySections) {
      const written = (inside as Readonly<Record<string, readonly object[] | undefined>>)[key] ?? []
      if (written.length === 0) continue
      note(inside, key)
      for (const section of written) if ('oauth2' in section && section.oauth2 !== null) note(section, 'oauth2')
    }
  }
  for (const job of value.scrape_configs ?? []) {
    noteDiscovery(job)
    noteClient(job)
    if (job.scrape_failure_log_file !== '') note(job, 'scrape_failure_log_file')
  }
  for (const alertmanager of value.alerting?.alertmanagers ?? []) {
    noteDiscovery(alertmanager)
    noteClient(alertmanager)
    if (alertmanager.sigv4 !== null) note(alertmanager, 'sigv4')
  }
  for (const remote of value.remote_write ?? []) {
    note(value, 'remote_write')
    noteClient(remote)
  }
  for (const remote of value.remote_read ?? []) {
    note(value, 'remote_read')
    noteClient(remote)
  }
  const { global, runtime, storage, tracing } = value
  if (global !== undefined && global.query_log_file !== '') note(global, 'query_log_file')
  if (global !== undefined && global.scrape_failure_log_file !== '') note(global, 'scrape_failure_log_file')
  if (runtime !== undefined && runtime.gogc !== 0) note(runtime, 'gogc', 'runtime.gogc')
  if (tracing !== undefined && tracing.endpoint !== '') note(value, 'tracing')
  const tsdb = storage?.tsdb ?? null
  if (tsdb !== null) {
    if (tsdb.out_of_order_time_window !== 0) note(tsdb, 'out_of_order_time_window', 'storage.tsdb.out_of_order_time_window')
    if (tsdb.stale_series_compaction_threshold !== 0) {
      note(tsdb, 'stale_series_compaction_threshold', 'storage.tsdb.stale_series_compaction_threshold')
    }
    if (tsdb.chunk_encoding.floats === 'xor2') note(tsdb.chunk_encoding, 'floats', 'storage.tsdb.chunk_encoding.floats')
    if (tsdb.retention !== null && tsdb.retention.percentage !== 0) {
      note(tsdb.retention, 'percentage', 'storage.tsdb.retention.percentage')
    }
  }
  return uses
}
