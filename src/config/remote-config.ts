// `remote_write` and `remote_read`. Source: prometheus config.RemoteWriteConfig, storage/remote/azuread. Names such as
// 'config.plain' are its Go types, which appear in error messages.
import { isLegacyLabelName, quote } from '../core/model/labels.ts'
import type { NameValidation } from '../ingest/relabel/rule.ts'
import { sigv4Config, toSigV4Options } from '../core/schema/sigv4.ts'
import { checkHttpClient, httpClientFields, reservedHeaders, toHttpClientOptions } from '../core/schema/http-client.ts'
import { relabelConfigs, toRelabelRules } from './relabel-config.ts'
import {
  alwaysPrinted,
  bool,
  duration,
  field,
  int,
  labelSet,
  list,
  map,
  optional,
  secret,
  struct,
  text,
  uint,
  url,
} from '../core/schema/schema.ts'
import type { Reader, Report, ValueOf } from '../core/schema/schema.ts'
import { FlowList } from '../core/schema/dump.ts'
import { wholeSection } from './places.ts'

/** Headers that remote write or the HTTP client itself sets. @see prometheus config reservedHeaders */
const reservedNames = new Set(Array.from(reservedHeaders, (name) => name.toLowerCase()))
// Only scrapes set this one
reservedNames.delete('x-prometheus-scrape-timeout-seconds')

/** Refuses reserved headers. `authorizationMessage` is the message about an Authorization header. */
export function checkHeaders(
  headers: Readonly<Record<string, string>>,
  authorizationMessage: string,
  report: Report,
): void {
  for (const header of Object.keys(headers)) {
    const lowerCaseName = header.toLowerCase()
    if (lowerCaseName === 'authorization') report(['headers', header], authorizationMessage)
    else if (reservedNames.has(lowerCaseName))
      report(['headers', header], `${header} is a reserved header. It must not be changed`)
  }
}
const authorizationHeaderMessage =
  'authorization header must be changed via the basic_auth, authorization, oauth2, sigv4, azuread or google_iam parameter'

const labelNames = list(text(), 'model.LabelNames')

const queueConfig = struct('config.QueueConfig', {
  capacity: field(int(), 10_000),
  max_shards: field(int(), 50),
  min_shards: field(int(), 1),
  max_samples_per_send: field(int(), 2000),
  batch_send_deadline: field(duration(), 5000),
  min_backoff: field(duration(), 30),
  max_backoff: field(duration(), 5000),
  retry_on_http_429: field(bool()),
  sample_age_limit: field(duration()),
  shard_by_labels: field({ ...labelNames, print: (names) => new FlowList(names) }),
})

const metadataConfig = struct('config.MetadataConfig', {
  send: alwaysPrinted(bool(), true),
  send_interval: alwaysPrinted(duration(), 60_000),
  max_samples_per_send: field(int(), 2000),
})

/** How error messages name the sections of `azuread`, each of which is a method of authentication. */
const azureMethodTitles = {
  managed_identity: 'Managed Identity',
  workload_identity: 'Workload Identity',
  oauth: 'OAuth',
  certificate: 'Certificate',
}
type AzureMethod = keyof typeof azureMethodTitles

const azureAdConfig = struct(
  'azuread.plain',
  {
    managed_identity: field(optional(struct('azuread.ManagedIdentityConfig', { client_id: field(text()) }))),
    workload_identity: field(
      optional(
        struct('azuread.WorkloadIdentityConfig', {
          client_id: field(text()),
          tenant_id: field(text()),
          token_file_path: field(text()),
        }),
      ),
    ),
    oauth: field(
      optional(
        struct('azuread.OAuthConfig', {
          client_id: field(text()),
          client_secret: field(secret()),
          tenant_id: field(text()),
        }),
      ),
    ),
    sdk: field(optional(struct('azuread.SDKConfig', { tenant_id: field(text()) }))),
    certificate: field(
      optional(
        struct('azuread.CertificateConfig', {
          client_id: field(text()),
          tenant_id: field(text()),
          certificate_path: field(text()),
          certificate_key_path: field(text()),
          certificate_password: field(secret()),
          send_certificate_chain: field(bool()),
        }),
      ),
    ),
    cloud: field(text()),
    scope: field(text()),
  },
  {
    check(value, report) {
      const cloud = value.cloud === '' ? 'AzurePublic' : value.cloud
      if (!['AzureChina', 'AzureGovernment', 'AzurePublic'].includes(cloud))
        report('cloud', 'must provide a cloud in the Azure AD config')

      const { managed_identity: managed, workload_identity: workload, oauth, sdk, certificate } = value
      const methodCount = [managed, workload, oauth, sdk, certificate].filter((method) => method !== null).length
      if (methodCount === 0) {
        report(
          wholeSection,
          'must provide an Azure Managed Identity, Azure Workload Identity, Azure OAuth, Azure Certificate or Azure SDK in the Azure AD config',
        )
      }
      if (methodCount > 1) report(wholeSection, 'cannot provide multiple authentication methods in the Azure AD config')

      const checkPresent = (method: AzureMethod, key: string, setting: unknown): void => {
        if (String(setting) === '')
          report([method, key], `must provide an Azure ${azureMethodTitles[method]} ${key} in the Azure AD config`)
      }
      const checkUuid = (method: AzureMethod, key: string, setting: string): void => {
        if (setting !== '' && !isUuid(setting))
          report([method, key], `the provided Azure ${azureMethodTitles[method]} ${key} is invalid`)
      }

      if (managed !== null) checkUuid('managed_identity', 'client_id', managed.client_id)
      if (workload !== null) {
        for (const key of ['client_id', 'tenant_id'] as const) {
          checkPresent('workload_identity', key, workload[key])
          checkUuid('workload_identity', key, workload[key])
        }
      }
      if (oauth !== null) {
        for (const key of ['client_id', 'client_secret', 'tenant_id'] as const) checkPresent('oauth', key, oauth[key])
        checkUuid('oauth', 'client_id', oauth.client_id)
      }
      if (certificate !== null) {
        for (const key of ['client_id', 'tenant_id', 'certificate_path'] as const)
          checkPresent('certificate', key, certificate[key])
        checkUuid('certificate', 'client_id', certificate.client_id)
      }

      if (value.scope !== '' && !/^[\w\s:/.-]+$/.test(value.scope))
        report('scope', 'the provided scope contains invalid characters')
      return { ...value, cloud }
    },
  },
)

/** Accepts a UUID with hyphens, also as a URN or in braces, and one without. @see github.com/google/uuid Parse */
function isUuid(text: string): boolean {
  const plain = '[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}'
  return new RegExp(`^(?:(?:urn:uuid:)?${plain}|\\{${plain}\\}|[0-9a-f]{32})$`, 'i').test(text)
}

const googleIamConfig = struct('googleiam.Config', { credentials_file: field(text()) })

const protobufMessages = ['prometheus.WriteRequest', 'io.prometheus.write.v2.Request'] as const

/**
 * The guarantees that a sender of version 2 can announce for all series: none, known types, or known types and start
 * times.
 */
const writeModes = ['none', 'stateless', 'stateless-st'] as const
export type WriteMode = (typeof writeModes)[number]

/** Checks a `mode` other than `none` against the settings that it depends on. */
function checkMode(
  value: Readonly<{
    mode: string
    protobuf_message: string
    convert_nhcb_to_classic: boolean
    send_native_histograms: boolean | null
  }>,
  report: Report,
): void {
  const { mode } = value
  if (!(writeModes as readonly string[]).includes(mode)) {
    return report('mode', `unknown remote write mode ${quote(mode)}, supported: ${writeModes.join(', ')}`)
  }
  const [version1, version2] = protobufMessages
  if (value.protobuf_message === version1) {
    report(
      'mode',
      `mode ${quote(mode)} is only supported with protobuf message ${quote(version2)}, got ${quote(version1)}`,
    )
  }
  const refuse = (key: string, state: string): void =>
    report(key, `${key} cannot be ${state} when remote_write mode is ${quote(mode)}`)
  if (value.convert_nhcb_to_classic) refuse('convert_nhcb_to_classic', 'enabled')
  if (value.send_native_histograms === false) refuse('send_native_histograms', 'false')
}

const remoteWriteConfig = struct(
  'config.plain',
  {
    url: alwaysPrinted(url()),
    remote_timeout: field(duration(), 30_000),
    headers: field(map(text())),
    write_relabel_configs: field(relabelConfigs('empty or null relabeling rule in remote write config')),
    name: field(text()),
    send_exemplars: field(bool()),
    send_native_histograms: field(optional(bool())),
    round_robin_dns: field(bool()),
    protobuf_message: field(text(), 'prometheus.WriteRequest'),
    mode: field(text()),
    failed_request_logging: field(bool()),
    convert_nhcb_to_classic: field(bool()),
    ...httpClientFields({ followRedirects: true, enableHttp2: false }),
    queue_config: field(queueConfig, queueConfig.defaults()),
    metadata_config: field(metadataConfig, metadataConfig.defaults()),
    sigv4: field(optional(sigv4Config)),
    azuread: field(optional(azureAdConfig)),
    google_iam: field(optional(googleIamConfig)),
  },
  {
    check(written, report) {
      if (written.url === '') report('url', 'url for remote_write is empty')
      checkHeaders(written.headers, authorizationHeaderMessage, report)
      if (!(protobufMessages as readonly string[]).includes(written.protobuf_message)) {
        report(
          'protobuf_message',
          `invalid protobuf_message value: unknown type for remote write protobuf message ${written.protobuf_message}, supported: ${protobufMessages.join(', ')}`,
        )
      }

      const isStateless = written.mode !== '' && written.mode !== 'none'
      if (isStateless) checkMode(written, report)
      // A stateless mode always sends native histograms
      const sendsNativeHistograms = isStateless || written.send_native_histograms === true
      // The mode `none` becomes '' and false becomes null, which are the values of missing keys
      const value = {
        ...checkHttpClient(written, report),
        mode: isStateless ? written.mode : '',
        send_native_histograms: sendsNativeHistograms ? true : null,
      }
      checkQueue(value.queue_config, report)

      const authKeys = ['basic_auth', 'authorization', 'oauth2', 'sigv4', 'azuread', 'google_iam'] as const
      const methods = authKeys.filter((key) => value[key] !== null)
      const [, secondMethod] = methods
      if (secondMethod !== undefined) {
        report(
          secondMethod,
          `at most one of basic_auth, authorization, oauth2, sigv4, azuread or google_iam must be configured. Currently configured: [${methods.join(' ')}]`,
        )
      }
      return value
    },
  },
)
export type RemoteWriteValue = ValueOf<typeof remoteWriteConfig>

function checkQueue(queue: ValueOf<typeof queueConfig>, report: Report): void {
  const reject = (key: string, why: string): void => report(['queue_config', key], `remote write queue ${key} ${why}`)
  if (queue.max_shards <= 0) reject('max_shards', 'must be positive')
  else if (queue.min_shards <= 0) reject('min_shards', 'must be positive')
  else if (queue.min_shards > queue.max_shards) reject('min_shards', 'must not be greater than max_shards')
  if (queue.max_samples_per_send <= 0) reject('max_samples_per_send', 'must be positive')
  if (queue.capacity <= 0) reject('capacity', 'must be positive')
  if (queue.max_backoff < queue.min_backoff) reject('max_backoff', 'must not be less than min_backoff')

  for (const [i, name] of queue.shard_by_labels.entries()) {
    if (queue.shard_by_labels.indexOf(name) < i)
      report(
        ['queue_config', 'shard_by_labels'],
        `duplicate label name ${quote(name)} in remote write queue shard_by_labels`,
      )
  }
  if (queue.shard_by_labels.includes('')) reject('shard_by_labels', 'must not contain empty label names')
}

const remoteReadConfig = struct(
  'config.plain',
  {
    url: alwaysPrinted(url()),
    remote_timeout: field(duration(), 60_000),
    chunked_read_limit: field(uint('uint64'), 50_000_000),
    headers: field(map(text())),
    read_recent: field(bool()),
    name: field(text()),
    ...httpClientFields(),
    required_matchers: field(labelSet('model.LabelSet')),
    filter_external_labels: field(bool(), true),
  },
  {
    check(value, report) {
      if (value.url === '') report('url', 'url for remote_read is empty')
      checkHeaders(value.headers, authorizationHeaderMessage, report)
      return checkHttpClient(value, report)
    },
  },
)
export type RemoteReadValue = ValueOf<typeof remoteReadConfig>

// The third argument of `list` is the message about a null item
export const remoteWriteList = list(
  remoteWriteConfig,
  '[]*config.RemoteWriteConfig',
  'empty or null remote write config section',
)
export const remoteReadList = list(
  remoteReadConfig,
  '[]*config.RemoteReadConfig',
  'empty or null remote read config section',
)

export type RemoteWriteOptions = ReturnType<typeof finishRemoteWrite>

export type RemoteReadOptions = ReturnType<typeof finishRemoteRead>

/** Converts an entry of the file to the options of remote write. Problems with label names go to `reader`. */
export function finishRemoteWrite(value: RemoteWriteValue, validation: NameValidation, reader: Reader) {
  const { queue_config: queue, metadata_config: metadata, sigv4 } = value
  for (const name of queue.shard_by_labels) {
    if (validation === 'legacy' && !isLegacyLabelName(name))
      reader.problemIn(
        queue,
        'shard_by_labels',
        `invalid label name ${quote(name)} in remote write queue shard_by_labels`,
      )
  }

  return Object.freeze({
    url: value.url,
    /** '' for none: then the queue's name is derived from its settings. */
    name: value.name,
    timeoutMs: value.remote_timeout,
    headers: value.headers,
    writeRelabelRules: toRelabelRules(value.write_relabel_configs, validation, reader),
    sendExemplars: value.send_exemplars,
    sendNativeHistograms: value.send_native_histograms === true,
    roundRobinDns: value.round_robin_dns,
    mode: value.mode === '' ? 'none' : (value.mode as WriteMode),
    protobufMessage: value.protobuf_message as (typeof protobufMessages)[number],
    failedRequestLogging: value.failed_request_logging,
    /** Whether native histograms with custom buckets are sent as classic series. */
    convertNhcbToClassic: value.convert_nhcb_to_classic,
    http: toHttpClientOptions(value),
    queue: Object.freeze({
      capacity: queue.capacity,
      maxShards: queue.max_shards,
      minShards: queue.min_shards,
      maxSamplesPerSend: queue.max_samples_per_send,
      batchSendDeadlineMs: queue.batch_send_deadline,
      minBackoffMs: queue.min_backoff,
      maxBackoffMs: queue.max_backoff,
      retryOnRateLimit: queue.retry_on_http_429,
      /** 0: samples of any age are sent. */
      sampleAgeLimitMs: queue.sample_age_limit,
      /** Sorted. Series with the same values of these labels are sent together. */
      shardByLabels: queue.shard_by_labels.toSorted(),
    }),
    metadata: Object.freeze({
      send: metadata.send,
      sendIntervalMs: metadata.send_interval,
      maxSamplesPerSend: metadata.max_samples_per_send,
    }),
    sigv4: sigv4 === null ? null : toSigV4Options(sigv4),
    /** The settings in the form of the file; null if not used. */
    azureAd: value.azuread,
    googleIam: value.google_iam === null ? null : Object.freeze({ credentialsFile: value.google_iam.credentials_file }),
  })
}

export function finishRemoteRead(value: RemoteReadValue) {
  return Object.freeze({
    url: value.url,
    name: value.name,
    timeoutMs: value.remote_timeout,
    headers: value.headers,
    readRecent: value.read_recent,
    requiredMatchers: value.required_matchers,
    filterExternalLabels: value.filter_external_labels,
    chunkedReadLimitBytes: value.chunked_read_limit,
    http: toHttpClientOptions(value),
  })
}

/** Reports duplicate names. Entries without a name are ignored, because their names are derived from their settings. */
export function checkUniqueNames(
  values: readonly { readonly name: string }[],
  sectionName: string,
  reader: Reader,
): void {
  const seen = new Set<string>()
  for (const value of values) {
    if (value.name !== '' && seen.has(value.name)) {
      reader.problemIn(
        value,
        'name',
        `found multiple ${sectionName} configs with job name ${JSON.stringify(value.name)}`,
      )
    }
    seen.add(value.name)
  }
}

/** Reports modes whose guarantees require features that are not enabled. */
export function checkWriteModes(
  entries: readonly RemoteWriteValue[],
  features: Readonly<{ seriesTypes?: boolean; startTimes?: boolean }>,
  reader: Reader,
): void {
  for (const entry of entries) {
    if (entry.mode === '') continue
    const reportMissing = (requirement: string): void =>
      reader.problemIn(entry, 'mode', `remote_write mode ${quote(entry.mode)} requires ${requirement}`)
    if (features.seriesTypes === false)
      reportMissing('--enable-feature=metadata-wal-records or --enable-feature=type-and-unit-labels')
    else if (entry.mode === 'stateless-st' && features.startTimes === false)
      reportMissing('--enable-feature=st-storage')
  }
}
