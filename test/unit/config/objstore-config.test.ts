import { expect, it } from 'vitest'
import { parseObjstoreConfig } from '../../../src/config/objstore/config.ts'

const problemsOf = (type: string, settings: string): string[] =>
  parseObjstoreConfig(`type: ${type}\nconfig: { ${settings} }\n`, 'bucket.yml').problems.map(
    ({ path, message }) => `${path}: ${message}`,
  )

it.each([
  ['GCS', '', 'config.bucket: missing Google Cloud Storage bucket name for stored blocks'],
  ['GCS', 'bucket: a, use_grpc: true', 'config.use_grpc: this version of Promhive cannot use gRPC for a bucket'],
  ['AZURE', 'container: a', 'config.storage_account: storage_account is required but not configured'],
  ['AZURE', 'storage_account: a', 'config.container: no container specified'],
  ['AZURE', 'storage_account: a, container: b, client_id: c', 'config.client_id: az_tenant_id, client_id, and client_secret must be set together'],
  ['AZURE', "container: b, storage_connection_string: 'AccountName=a'", 'config.storage_connection_string: needs AccountName and AccountKey, or BlobEndpoint and SharedAccessSignature'],
  ['AZURE', "container: b, storage_connection_string: 'BlobEndpoint=a.example;SharedAccessSignature=x'", expect.stringContaining('BlobEndpoint must be a URL')],
  ['OCI', 'bucket: a, provider: oke-workload-identity', 'config.provider: this version of Promhive cannot use the identity of a workload in OKE'],
  ['OCI', 'bucket: a, provider: raw, tenancy_ocid: t, user_ocid: u, fingerprint: f, region: r', 'config.privatekey: missing: the provider raw needs it'],
  ['COS', 'secret_id: a, secret_key: b, bucket: c, region: d', 'config.app_id: needs app_id, or the whole endpoint'],
  ['ALIYUNOSS', 'bucket: a, endpoint: b', 'config.access_key_id: aliyun oss access_key_id or access_key_secret is not present in config file'],
  ['BOS', 'bucket: a, endpoint: "http://b/c", access_key: d, secret_key: e', 'config.endpoint: "http://b/c" is neither a host nor a URL without a path'],
  ['OBS', 'bucket: a, endpoint: b, access_key: d, secret_key: e, region: f', expect.stringContaining('field region not found in type obs.Config')],
  ['SWIFT', 'container_name: a, auth_url: "http://x/v4"', 'config.auth_version: there is no version 4 of the authentication: 1, 2 and 3 are supported'],
  ['S3', 'bucket: a, endpoint: "https://b"', 'config.endpoint: "https://b" is a host and a port, without a scheme or a path'],
  ['S3', 'bucket: a, endpoint: b, sse_config: { type: SSE-C }', 'config.sse_config.encryption_key: must be set for SSE-C'],
  ['TAPE', '', 'type: bucket with type "TAPE" is not supported: S3, GCS, AZURE, SWIFT, COS, ALIYUNOSS, BOS, OCI, OBS and FILESYSTEM are'],
])('%s with { %s } is refused', (type, settings, problem) => expect(problemsOf(type, settings)).toEqual([problem])) // prettier-ignore

it.each([
  ['storage_account: a, storage_account_key: key', 'a', 'https://a.blob.core.windows.net/b', 'key', ''],
  ['storage_account: a, endpoint: ""', 'a', 'https://a.blob.core.windows.net/b', '', ''],
  ['storage_account: a, endpoint: blob.core.chinacloudapi.cn', 'a', 'https://a.blob.core.chinacloudapi.cn/b', '', ''],
  ["storage_connection_string: 'AccountName=a;AccountKey=k==;EndpointSuffix=core.usgovcloudapi.net'", 'a', 'https://a.blob.core.usgovcloudapi.net/b', 'k==', ''],
  ["storage_connection_string: 'BlobEndpoint=https://a.example/;SharedAccessSignature=?sv=1&sig=x%3D'", 'a', 'https://a.example/b', '', 'sv=1&sig=x%3D'],
])('AZURE with { %s } finds its container', (settings, account, url, key, query) => {
  const { config } = parseObjstoreConfig(`type: AZURE\nconfig: { container: b, ${settings} }\n`, 'bucket.yml')
  if (config?.kind !== 'AZURE') throw new Error('refused')
  expect([config.account, config.url, config.accountKey.reveal(), config.signedQuery.reveal()]).toEqual([account, url, key, query])
}) // prettier-ignore

// Thanos' manual prints these zeros as the defaults of GCS and Azure
const zeros = `http_config: { idle_conn_timeout: 0s, response_header_timeout: 0s, tls_handshake_timeout: 0s, expect_continue_timeout: 0s, max_idle_conns: 0, max_idle_conns_per_host: 0 }`

it.each([
  ['GCS', `bucket: a, ${zeros}`, { timeoutMs: 600_000, http: { connections: { idleMs: Infinity, idlePerHostMax: 2 } } }],
  ['AZURE', 'storage_account: a, container: b, http_config: null', { timeoutMs: 600_000 }],
  ['AZURE', 'storage_account: a, container: b, reader_config: { max_retry_requests: 7 }', { retries: { readAttempts: 8, writeAttempts: 10 } }],
  ['GCS', 'bucket: a, chunk_size_bytes: 262144', { partBytes: 5 << 20 }],
  ['S3', 'bucket: a, endpoint: b/, http_config: { idle_conn_timeout: 1d }', { url: 'https://b/a/', http: { connections: { idleMs: 86_400_000 } } }],
  ['S3', 'bucket: a, endpoint: b, put_user_metadata: { Content-Language: en }', { putHeaders: { 'content-language': 'en' } }],
  ['OCI', 'bucket: a, provider: default, max_request_retries: 5, request_retry_interval: 3', { retries: { writeAttempts: 5, delayMs: 3_000, delayMsMax: 3_000 } }],
  ['SWIFT', 'container_name: a, auth_url: "http://x/v1/auth", connect_timeout: 3s', { authVersion: 1, http: { connections: { connectTimeoutMs: 3_000 } } }],
  ['SWIFT', 'container_name: a, auth_url: "http://v2/identity", project_name: p', { authVersion: 3, projectDomainName: 'Default' }],
  ['COS', 'secret_id: a, secret_key: b, endpoint: "http://[fd00::1]:9000"', { url: 'http://[fd00::1]:9000/' }],
  ['FILESYSTEM', 'directory: /a, bucket: b', { directory: '/a' }],
])('%s with { %s } is accepted', (type, settings, expected) => {
  expect(parseObjstoreConfig(`type: ${type}\nconfig: { ${settings} }\n`, 'bucket.yml').config).toMatchObject(expected)
}) // prettier-ignore

it('puts a bucket name with dots into the path, because no wildcard certificate covers it', () => {
  const { config } = parseObjstoreConfig('type: S3\nconfig: { bucket: a.b, endpoint: s3.amazonaws.com }', 'bucket.yml')
  expect(config.url).toBe('https://s3.amazonaws.com/a.b/')
})
