// Buckets in Google's and Microsoft's clouds, with Thanos' configuration.
// Source: thanos-io/objstore providers/gcs.Config, providers/azure.Config. Names such as 'gcs.Config' are its Go types,
// which appear in error messages. A missing key is read as 0 or '', so `||` supplies the defaults.
import { Secret } from '../../core/base/secret.ts'
import { attemptsOf, bucketDuration, httpConfig, retryPolicy, toTransport, type RetryPolicy } from './http.ts'
import { bool, field, int, secret, struct, text, type Report, type ValueOf } from '../../core/schema/schema.ts'

export type GcsOptions = Readonly<ReturnType<typeof gcsOptions>>

export type AzureOptions = Readonly<ReturnType<typeof azureOptions>>

export const gcsConfig = struct('gcs.Config', {
  bucket: field(text()),
  service_account: field(secret()),
  use_grpc: field(bool()),
  grpc_conn_pool_size: field(int()),
  http_config: field(httpConfig, httpConfig.defaults()),
  chunk_size_bytes: field(int()),
  max_retries: field(int()),
})

export const azureConfig = struct('azure.Config', {
  az_tenant_id: field(text()),
  client_id: field(text()),
  client_secret: field(secret()),
  storage_account: field(text()),
  storage_account_key: field(secret()),
  storage_connection_string: field(secret()),
  storage_create_container: field(bool(), true),
  container: field(text()),
  endpoint: field(text()),
  user_assigned_id: field(text()),
  max_retries: field(int()),
  reader_config: field(struct('azure.ReaderConfig', { max_retry_requests: field(int()) })),
  pipeline_config: field(
    struct('azure.PipelineConfig', {
      max_tries: field(int()),
      try_timeout: field(bucketDuration()),
      retry_delay: field(bucketDuration()),
      max_retry_delay: field(bucketDuration()),
    }),
  ),
  http_config: field(httpConfig, httpConfig.defaults()),
  msi_resource: field(text()),
})

/** Google's minimum size for each part of a multipart upload, except for the last part. */
const partBytesMin = 5 << 20

export function checkGcs(value: ValueOf<typeof gcsConfig>, report: Report): void {
  if (value.bucket === '') report('bucket', 'missing Google Cloud Storage bucket name for stored blocks')
  if (value.use_grpc) report('use_grpc', 'this version of Promhive cannot use gRPC for a bucket')
}

export function gcsOptions(value: ValueOf<typeof gcsConfig>) {
  return {
    bucket: value.bucket,
    /** The content of a key file; if empty, credentials are searched in the same places as by Google's own tools. */
    serviceAccount: value.service_account,
    ...toTransport(value.http_config, retryPolicy(value.max_retries)),
    /** Larger objects are uploaded in parts of this size. */
    partBytes: Math.max(value.chunk_size_bytes || 16 << 20, partBytesMin),
  }
}

export function checkAzure(value: ValueOf<typeof azureConfig>, report: Report): void {
  const { storage_account_key: key, storage_connection_string: connection, user_assigned_id: machine } = value
  // For each part of an application's login, whether it is missing
  const application = [value.az_tenant_id === '', value.client_id === '', value.client_secret.isEmpty]
  if (value.container === '') report('container', 'no container specified')
  if (value.storage_account === '' && connection.isEmpty)
    report('storage_account', 'storage_account is required but not configured')
  if (application.includes(true) && application.includes(false))
    report('client_id', 'az_tenant_id, client_id, and client_secret must be set together')
  if (!key.isEmpty && !connection.isEmpty)
    report('storage_account_key', 'storage_account_key and storage_connection_string cannot both be set')
  if (machine !== '' && (!key.isEmpty || !connection.isEmpty || value.client_id !== ''))
    report(
      'user_assigned_id',
      'user_assigned_id cannot be set together with storage_account_key, storage_connection_string or client_id',
    )
  const place = parseConnection(connection)
  if (!connection.isEmpty && place === null)
    report('storage_connection_string', 'needs AccountName and AccountKey, or BlobEndpoint and SharedAccessSignature')
  else if (place?.account === '')
    report('storage_connection_string', 'BlobEndpoint must be a URL that begins with https:// or http://')
}

export function azureOptions(value: ValueOf<typeof azureConfig>) {
  const { storage_account: account, storage_account_key: accountKey, container, endpoint } = value
  const place = parseConnection(value.storage_connection_string) ?? {
    account,
    service: `https://${account}.${endpoint || 'blob.core.windows.net'}`,
    accountKey,
    signedQuery: new Secret(''),
  }
  return {
    account: place.account,
    container,
    /** The URL of the container, without a trailing slash. */
    url: `${place.service}/${container}`,
    /** The account's key in Base64; if empty, requests have a signed query or a token. */
    accountKey: place.accountKey,
    /** A shared access signature, which is added to every URL. */
    signedQuery: place.signedQuery,
    /** The tenant of an application; if empty, credentials are searched in the same places as by Azure's own tools. */
    tenantId: value.az_tenant_id,
    clientId: value.client_id,
    clientSecret: value.client_secret,
    /** Selects one of the machine's managed identities. */
    machineClientId: value.user_assigned_id,
    /** The resource that tokens are requested for. */
    resource: value.msi_resource.replace(/\/+$/, '') || 'https://storage.azure.com',
    createsContainer: value.storage_create_container,
    ...toTransport(value.http_config, azureRetries(value)),
  }
}

/** `max_retries` is the default of `max_tries` and `max_retry_requests`. Note that `max_tries` counts retries. */
function azureRetries({
  max_retries: retries,
  pipeline_config: pipeline,
  reader_config: reader,
}: ValueOf<typeof azureConfig>): RetryPolicy {
  const policy = retryPolicy(attemptsOf(pipeline.max_tries || retries))
  const delayMs = pipeline.retry_delay || policy.delayMs
  return {
    ...policy,
    readAttempts: Math.max(policy.readAttempts, attemptsOf(reader.max_retry_requests || retries)),
    delayMs,
    delayMsMax: pipeline.max_retry_delay || Math.max(delayMs, policy.delayMsMax),
    attemptTimeoutMs: pipeline.try_timeout,
  }
}

type Connection = Readonly<{ account: string; service: string; accountKey: Secret; signedQuery: Secret }>

/**
 * Parses a connection string from Azure's portal: `AccountName=…;AccountKey=…;EndpointSuffix=core.windows.net`. Null if
 * it is incomplete.
 */
function parseConnection(connection: Secret): Connection | null {
  const members = new Map(
    connection
      .reveal()
      .split(';')
      .filter((part) => part.includes('='))
      .map((part) => [part.slice(0, part.indexOf('=')).trim(), part.slice(part.indexOf('=') + 1).trim()]),
  )
  const member = (name: string): string => members.get(name) ?? ''
  const account = member('AccountName')
  const key = member('AccountKey')
  const signed = member('SharedAccessSignature')
  const named = member('BlobEndpoint')
  // It needs either an account with its key, or an endpoint with a signature
  if (account === '' || key === '') if (named === '' || signed === '') return null
  const service =
    named ||
    `${member('DefaultEndpointsProtocol') || 'https'}://${account}.blob.${member('EndpointSuffix') || 'core.windows.net'}`
  return {
    account: account || (URL.parse(service)?.hostname.split('.')[0] ?? ''),
    service: service.replace(/\/+$/, ''),
    accountKey: new Secret(key),
    signedQuery: new Secret(key === '' ? signed.replace(/^\?/, '') : ''),
  }
}
