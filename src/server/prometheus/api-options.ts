// Translates the server's flags into the options of its HTTP API.
import type { ApiOptions } from '../../web/api/prometheus/options.ts'
import type { Random } from '../../core/ports/random.ts'
import { webFiles } from '../../config/node/web-files.ts'
import type { Settings } from './settings.ts'
import { isProtectedByLoopback, ownNamesOf } from '../loopback-only.ts'
import { requestLimits } from '../request-limits.ts'

/** The paths that need no login with --web.open-probes. */
const probePaths = ['/-/healthy', '/-/ready', '/-/available']
const gibibyte = 1 << 30
const int32Max = 0x7fffffff

export function apiOptions(
  { flags, given, features, externalUrl, routePrefix, memory }: Settings,
  random: Random,
): ApiOptions {
  const withRoutePrefix = (path: string): string => (routePrefix === '/' ? path : routePrefix + path)
  return {
    listenAddresses: flags['web.listen-address'],
    webConfig: flags['web.config.file'] === '' ? null : { path: flags['web.config.file'], files: webFiles },
    openPaths: flags['web.open-probes'] ? probePaths.map(withRoutePrefix) : [],
    externalUrl,
    routePrefix,
    readTimeoutMs: flags['web.read-timeout'],
    connectionsMax: flags['web.max-connections'],
    headBytes: memory.headBytes,
    responseBytesMax: Math.min(gibibyte, memory.limitBytes / 4),
    ...requestLimits(memory.limitBytes),
    corsOrigin: isProtectedByLoopback(flags) && !given.has('web.cors.origin') ? '' : flags['web.cors.origin'],
    ownNames: ownNamesOf(flags),
    enableLifecycle: flags['web.enable-lifecycle'],
    enableConfigApi: flags['web.enable-config-api'],
    enableAdminApi: flags['web.enable-admin-api'],
    enableSilences: flags['web.enable-silences'],
    enableRemoteWriteReceiver: flags['web.enable-remote-write-receiver'],
    remoteWriteMessages: flags[
      'web.remote-write-receiver.accepted-protobuf-messages'
    ] as ApiOptions['remoteWriteMessages'],
    replicaLabels: flags['web.remote-write-receiver.replica-label'],
    typeAndUnitLabels: features.has('type-and-unit-labels'),
    startTimestampZeros: features.has('created-timestamp-zero-ingestion'),
    startTimestamps: features.has('st-storage'),
    enableOtlpReceiver: flags['web.enable-otlp-receiver'],
    otlpDeltaToCumulative: features.has('otlp-deltatocumulative'),
    otlpNativeDelta: features.has('otlp-native-delta-ingestion'),
    enableSearch: features.has('search-api'),
    enableQueryCost: features.has('query-cost'),
    partialResponse: flags['query.partial-response'],
    searchLimitMax: flags['web.search.max-limit'],
    // The time range for lists of labels and series if a request gives none; 0 for all time
    listRangeMsDefault: features.has('metadata-default-time-range') ? flags['web.metadata.default-time-range'] : 0,
    remoteReadSamplesMax: flags['storage.remote.read-sample-limit'] || Infinity,
    remoteReadFrameBytesMax: flags['storage.remote.read-max-bytes-in-frame'],
    remoteReadConcurrencyMax: flags['storage.remote.read-concurrent-limit'],
    agent: flags.agent,
    pageTitle: flags['web.page-title'],
    appName: flags.agent ? 'Prometheus Agent' : 'Prometheus Server',
    // The random seed of hashes over incoming data
    seed: random.below(int32Max),
  }
}
