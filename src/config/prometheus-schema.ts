// The schema of prometheus.yml as a whole. The schemas of its sections are in the imported files.
// 'config.plain' is the Go type that Prometheus names in error messages. The second argument of `field` is a default,
// and `alwaysPrinted` shows a section in /api/v1/status/config even if it is empty.
import { remoteReadList, remoteWriteList } from './remote-config.ts'
import { storageConfig, tracingConfig, otlpConfig } from './storage-config.ts'
import { globalConfig, runtimeConfig } from './global-config.ts'
import { scrapeConfigList } from './scrape-config.ts'
import { quote } from '../core/model/labels.ts'
import { alwaysPrinted, field, filePath, list, struct } from '../core/schema/schema.ts'
import type { ValueOf } from '../core/schema/schema.ts'
import { alertingConfig } from './alerting-config.ts'
import { blindSpotsConfig } from './blind-spots/section.ts'

/** Only the last segment may contain a *, and only one. */
const globPath = /^[^*]*(\*[^/]*)?$/

export const prometheusConfig = struct('config.plain', {
  global: alwaysPrinted(globalConfig),
  runtime: field(runtimeConfig),
  alerting: field(alertingConfig),
  rule_files: field(
    list(filePath({ check: (path) => (globPath.test(path) ? null : `invalid rule file path ${quote(path)}`) })),
  ),
  scrape_config_files: field(
    list(
      filePath({ check: (path) => (globPath.test(path) ? null : `invalid scrape config file path ${quote(path)}`) }),
    ),
  ),
  scrape_configs: field(scrapeConfigList),
  storage: field(storageConfig),
  tracing: field(tracingConfig),
  remote_write: field(remoteWriteList),
  remote_read: field(remoteReadList),
  otlp: field(otlpConfig, otlpConfig.defaults()),
  blind_spots: field(blindSpotsConfig),
})
export type PrometheusValue = ValueOf<typeof prometheusConfig>
