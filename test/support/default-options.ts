// Options with the defaults of the configuration, for tests that start a part without a configuration file.
import { defaultRelabelRule } from '../../src/ingest/relabel/rule.ts'
import { defaultScrapeProtocols } from '../../src/ingest/scrape/options.ts'

export const defaultGossipOptions = {
  listenAddress: '0.0.0.0:9094',
  advertiseAddress: '',
  peers: [],
  peerName: '',
  label: '',
  peersResolveTimeoutMs: 15_000,
  gossipIntervalMs: 200,
  pushPullIntervalMs: 60_000,
  tcpTimeoutMs: 10_000,
  probeTimeoutMs: 500,
  probeIntervalMs: 1_000,
  settleTimeoutMs: 60_000,
  reconnectIntervalMs: 10_000,
  reconnectTimeoutMs: 6 * 3_600_000,
  stateBytesMax: 32 << 20,
  allowPublicAdvertiseAddress: false,
  tls: null,
}

export const defaultAlertmanagerOptions = {
  scheme: 'http',
  pathPrefix: '',
  timeoutMs: 10_000,
  apiVersion: 'v2',
  relabelConfigs: [],
  alertRelabelConfigs: [],
  sigv4: null,
} as const

export const defaultNotifierFlags = { queueCapacity: 10_000, batchSize: 256, drainOnShutdown: true }

/** Completes a rule with defaults. */
export function relabelRule(parts) {
  return Object.freeze({ ...defaultRelabelRule, ...parts })
}

/** The options of a job that sets only its name, if `global` sets nothing either. */
export const defaultScrapeOptions = Object.freeze({
  intervalMs: 60_000,
  timeoutMs: 10_000,
  metricsPath: '/metrics',
  scheme: 'http',
  params: Object.freeze({}),
  enableCompression: true,
  scrapeProtocols: defaultScrapeProtocols,
  fallbackScrapeProtocol: '',
  honorLabels: false,
  honorTimestamps: true,
  trackTimestampsStaleness: false,
  scrapeNativeHistograms: false,
  alwaysScrapeClassicHistograms: false,
  convertClassicHistogramsToNhcb: false,
  bodySizeLimit: 0,
  sampleLimit: 0,
  targetLimit: 0,
  labelLimit: 0,
  labelNameLengthLimit: 0,
  labelValueLengthLimit: 0,
  keepDroppedTargets: 0,
  nativeHistogramBucketLimit: 0,
  nativeHistogramMinBucketFactor: 0,
  metricNameValidationScheme: 'utf8',
  metricNameEscapingScheme: 'allow-utf-8',
  extraScrapeMetrics: false,
  scrapeFailureLogFile: '',
  relabelRules: Object.freeze([]),
  metricRelabelRules: Object.freeze([]),
  http: Object.freeze({ followRedirects: true, enableHttp2: true }),
})

export const defaultScrapeFeatures = Object.freeze({
  createdTimestampZeroIngestion: false,
  startTimes: false,
  synthesizesStarts: false,
  typeAndUnitLabels: false,
  metadataRelabeling: false,
  zstd: false,
  openMetrics2: false,
  exemplarStorage: false,
  timestampToleranceMs: Infinity,
})
