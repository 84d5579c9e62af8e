// The schema of prometheus.yml as a whole. The schemas of its sections are in the imported files. 'config.plain' is the
// Go type that Prometheus names in error messages.
import { remoteReadList, remoteWriteList } from './remote-config.ts'
import { storageConfig, tracingConfig, otlpConfig } from './storage-config.ts'
import { globalConfig, runtimeConfig } from './global-config.ts'
import { scrapeConfigList } from './scrape-config.ts'
import { quote } from '../core/model/labels.ts'
import { alwaysPrinted, field, filePath, list, struct } from '../core/schema/schema.ts'
import type { ValueOf } from '../core/schema/schema.ts'
import { alertingConfig } from './alerting-config.ts'
import { blindSpotsConfig } from './blind-spots/section.ts'
import { builtInRulesConfig } from './built-in-rules/section.ts'

/** Only the last segment may contain a *, and only one. */
const globPath = /^[^*]*(\*[^/]*)?$/

/** The schema of a list of globs. `fileKind` is for the message about an invalid one. */
const globList = (fileKind: string) =>
  list(filePath({ check: (path) => (globPath.test(path) ? null : `invalid ${fileKind} file path ${quote(path)}`) }))

export const prometheusConfig = struct('config.plain', {
  global: alwaysPrinted(globalConfig),
  runtime: field(runtimeConfig),
  alerting: field(alertingConfig),
  rule_files: field(globList('rule')),
  scrape_config_files: field(globList('scrape config')),
  scrape_configs: field(scrapeConfigList),
  storage: field(storageConfig),
  tracing: field(tracingConfig),
  remote_write: field(remoteWriteList),
  remote_read: field(remoteReadList),
  otlp: field(otlpConfig, otlpConfig.defaults()),
  blind_spots: field(blindSpotsConfig),
  built_in_rules: field(builtInRulesConfig),
})
export type PrometheusValue = ValueOf<typeof prometheusConfig>
