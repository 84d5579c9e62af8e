import type { WriteMessage } from '../../../ingest/receiver/remote-write.ts'
import type { EdgeOptions } from '../edge/server.ts'

/** The options of Prometheus' HTTP server and API, from the command line. */
export type ApiOptions = EdgeOptions &
  Readonly<{
    /**
     * The URL under which users reach the server, without a trailing slash: http://host:9090 or http://host/prometheus.
     */
    externalUrl: string
    /** `/` or `/prometheus`, without a trailing slash. */
    routePrefix: string
    /** RE2 pattern, matched against the whole Origin header; `.*` allows all origins with the header value `*`. */
    corsOrigin: string
    ownNames?: readonly string[] | undefined
    enableLifecycle: boolean
    enableAdminApi: boolean
    /** Whether the embedded Alertmanager's silences can be changed at this server's address. */
    enableSilences: boolean
    /** Whether users may save rule groups and alert routes through the API. */
    enableConfigApi: boolean
    enableRemoteWriteReceiver: boolean
    /** The protobuf messages, and so the versions of remote write, that are accepted. */
    remoteWriteMessages: readonly WriteMessage[]
    /** Labels that distinguish two servers that send the same series by remote write (an HA pair). */
    replicaLabels: readonly string[]
    /** Whether the feature type-and-unit-labels applies to remote write. */
    typeAndUnitLabels: boolean
    /** Whether the feature created-timestamp-zero-ingestion applies to remote write. */
    startTimestampZeros: boolean
    /** Whether start timestamps from remote write are stored. */
    startTimestamps: boolean
    enableOtlpReceiver: boolean
    otlpDeltaToCumulative: boolean
    otlpNativeDelta: boolean
    enableSearch: boolean
    /** Enables the routes, parameters and limits of --enable-feature=query-cost. */
    enableQueryCost: boolean
    /** Whether requests without `partial_response` get an incomplete result with a warning instead of an error. */
    partialResponse: boolean
    /** The largest `limit` that a search may have; 0 for any. */
    searchLimitMax: number
    /**
     * The time range of requests for series and labels, and of searches, if the request gives none. With 0, lists cover
     * all time, and searches the last hour.
     */
    listRangeMsDefault: number
    remoteReadSamplesMax: number
    remoteReadFrameBytesMax: number
    remoteReadConcurrencyMax: number
    /** Whether the server runs in agent mode, without queries and rules. */
    agent: boolean
    pageTitle: string
    /** The name in the bodies of /-/healthy and /-/ready: `Prometheus Server`. */
    appName: string
    /** The seed of the remote-write series cache's hash. Must be random. */
    seed: number
    /** The memory budget for series, which also bounds the remote-write series cache. Default: no limit. */
    headBytes?: number
  }>

export const defaultApiOptions: Omit<ApiOptions, 'listenAddresses' | 'externalUrl' | 'seed'> = {
  webConfig: null,
  openPaths: [],
  routePrefix: '/',
  readTimeoutMs: 5 * 60_000,
  connectionsMax: 512,
  responseBytesMax: 0,
  corsOrigin: '.*',
  enableLifecycle: false,
  enableAdminApi: false,
  enableSilences: false,
  enableConfigApi: false,
  enableRemoteWriteReceiver: false,
  remoteWriteMessages: ['prometheus.WriteRequest', 'io.prometheus.write.v2.Request'],
  replicaLabels: [],
  typeAndUnitLabels: false,
  startTimestampZeros: false,
  startTimestamps: false,
  enableOtlpReceiver: false,
  otlpDeltaToCumulative: false,
  otlpNativeDelta: false,
  enableSearch: false,
  enableQueryCost: false,
  partialResponse: false,
  searchLimitMax: 10_000,
  listRangeMsDefault: 0,
  remoteReadSamplesMax: 50_000_000,
  remoteReadFrameBytesMax: 1 << 20,
  remoteReadConcurrencyMax: 10,
  agent: false,
  pageTitle: 'Prometheus Time Series Collection and Processing Server',
  appName: 'Prometheus Server',
}
