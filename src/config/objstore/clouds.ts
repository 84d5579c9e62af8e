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

const mebibyte = 2 ** 20
/** Google's minimum size for each part of a multipart upload, except for the last part. */
const partBytesMin = 5 * mebibyte
const partBytesDefault = 16 * mebibyte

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
    partBytes: Math.max(value.chunk_size_bytes || partBytesDefault, partBytesMin),
  }
}

export function checkAzure(value: ValueOf<typeof azureConfig>, report: Report): void {
  const { storage_account_key: key, storage_connection_string: connection, user_assigned_id: managedIdentity } = value
  if (value.container === '') report('container', 'no container specified')
  if (value.storage_account === '' && connection.isEmpty)
    report('storage_account', 'storage_account is required but not configured')

  const hasWholeAppLogin = value.az_tenant_id !== '' && value.client_id !== '' && !value.client_secret.isEmpty
  const hasPartOfAppLogin = value.az_tenant_id !== '' || value.client_id !== '' || !value.client_secret.isEmpty
  if (hasPartOfAppLogin && !hasWholeAppLogin)
    report('client_id', 'az_tenant_id, client_id, and client_secret must be set together')
  if (!key.isEmpty && !connection.isEmpty)
    report('storage_account_key', 'storage_account_key and storage_connection_string cannot both be set')
  const hasOtherLogin = !key.isEmpty || !connection.isEmpty || value.client_id !== ''
  if (managedIdentity !== '' && hasOtherLogin)
    report(
      'user_assigned_id',
      'user_assigned_id cannot be set together with storage_account_key, storage_connection_string or client_id',
    )

  // The account is '' if the string has no AccountName, and BlobEndpoint has no host name to derive it from
  const location = parseConnection(connection)
  if (!connection.isEmpty && location === null)
    report('storage_connection_string', 'needs AccountName and AccountKey, or BlobEndpoint and SharedAccessSignature')
  else if (location?.account === '')
    report('storage_connection_string', 'BlobEndpoint must be a URL that begins with https:// or http://')
}

export function azureOptions(value: ValueOf<typeof azureConfig>) {
  const { storage_account: account, storage_account_key: accountKey, container, endpoint } = value
  const location = parseConnection(value.storage_connection_string) ?? {
    account,
    service: `https://${account}.${endpoint || 'blob.core.windows.net'}`,
    accountKey,
    signedQuery: new Secret(''),
  }
  return {
    account: location.account,
    container,
    /** The URL of the container, without a trailing slash. */
    url: `${location.service}/${container}`,
    /** The account's key in Base64; if empty, requests have a signed query or a token. */
    accountKey: location.accountKey,
    /** A shared access signature, which is added to every URL. */
    signedQuery: location.signedQuery,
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

/** `service` is the URL of the account's blob service, and `signedQuery` a shared access signature. */
type Connection = Readonly<{ account: string; service: string; accountKey: Secret; signedQuery: Secret }>

/**
 * Parses a connection string from Azure's portal: `AccountName=…;AccountKey=…;EndpointSuffix=core.windows.net`. Null if
 * it is incomplete.
 */
function parseConnection(connection: Secret): Connection | null {
  const settings = new Map<string, string>()
  for (const part of connection.reveal().split(';')) {
    const equalsIndex = part.indexOf('=')
    if (equalsIndex >= 0) settings.set(part.slice(0, equalsIndex).trim(), part.slice(equalsIndex + 1).trim())
  }

  const setting = (name: string): string => settings.get(name) ?? ''
  const account = setting('AccountName')
  const key = setting('AccountKey')
  const signature = setting('SharedAccessSignature')
  const blobEndpoint = setting('BlobEndpoint')
  const hasAccountKey = account !== '' && key !== ''
  const hasSignedEndpoint = blobEndpoint !== '' && signature !== ''
  if (!hasAccountKey && !hasSignedEndpoint) return null

  const protocol = setting('DefaultEndpointsProtocol') || 'https'
  const domain = setting('EndpointSuffix') || 'core.windows.net'
  const service = blobEndpoint || `${protocol}://${account}.blob.${domain}`
  const accountInHost = URL.parse(service)?.hostname.split('.')[0] ?? ''
  return {
    account: account || accountInHost,
    service: service.replace(/\/+$/, ''),
    accountKey: new Secret(key),
    signedQuery: new Secret(key === '' ? signature.replace(/^\?/, '') : ''),
  }
}
