// The `alerting:` section of a checked configuration. `R` is a relabel_config of src/ingest/relabel, which this folder
// does not import; the notifier gets a function that compiles a list of them.
import type { HttpClientOptions, SigV4Options } from '../../core/model/http-options.ts'
import type { Labels } from '../../core/model/labels.ts'

/** Compiled relabelling. Returns null to drop the labels. */
export type Relabel = (labels: Labels) => Labels | null

/** An entry of `alerting.alertmanagers`. Its discovery sections run separately, under `key`. */
export type AlertmanagerOptions<R = unknown> = Readonly<{
  /** `config-0`, `config-1`, …: the name of the entry for discovery. */
  key: string
  scheme: 'http' | 'https'
  /** '' or '/prefix'. */
  pathPrefix: string
  timeoutMs: number
  apiVersion: 'v2'
  http: HttpClientOptions
  /** Relabelling of discovered Alertmanagers. */
  relabelConfigs: readonly R[]
  /** Relabelling of alerts for these Alertmanagers, after the global alert_relabel_configs. */
  alertRelabelConfigs: readonly R[]
  sigv4: SigV4Options | null
}>

export type AlertingOptions<R = unknown> = Readonly<{
  alertmanagers: readonly AlertmanagerOptions<R>[]
  /** Global `alerting.alert_relabel_configs`. */
  alertRelabelConfigs: readonly R[]
  /** `global.external_labels`: added to alerts that do not have them, before relabelling. */
  externalLabels: Labels
}>

/** Command-line flags of the notifier. */
export type NotifierFlags = Readonly<{
  /** --alertmanager.notification-queue-capacity */
  queueCapacity: number
  /** --alertmanager.notification-batch-size */
  batchSize: number
  /** --alertmanager.drain-notification-queue-on-shutdown */
  drainOnShutdown: boolean
}>
