// A real S3 server for tests, on a free port of loopback, with its data in a temporary directory.
// MINIO=… names another program than the one on PATH.
import { mkdirSync, writeFileSync } from 'node:fs'
import { signRequest } from '../../../src/core/base/aws/sigv4.ts'
import { sha256Hex } from '../../../src/core/base/digests.ts'
import { defaultHttpClientOptions, defaultTlsOptions } from '../../../src/core/model/http-options.ts'
import { nodeHttp } from '../../../src/core/ports/node/http/http.ts'
import { serverCertificate, serverKey } from '../certificates.ts'
import { freePort, missingPrograms, Process, temporaryDirectory, until } from '../processes.ts'

const program = process.env['MINIO'] ?? 'minio'

/** For `describe.skipIf(minioMissing)`: says so in the summary where it is not installed. */
export const minioMissing = missingPrograms(program)

export interface Minio {
  /** `host:port`. */
  readonly endpoint: string
  readonly key: string
  readonly secret: string
  close(): Promise<void>
}

/** Sends a request as the administrator, and returns the body of the response. */
export async function administer(
  { endpoint, key, secret }: Minio,
  method: string,
  path: string,
  body = '',
): Promise<string> {
  const url = `http://${endpoint}${path}`
  const service = path === '/' ? 'sts' : 's3'
  const given =
    service === 's3'
      ? { 'X-Amz-Content-Sha256': sha256Hex(body) }
      : { 'content-type': 'application/x-www-form-urlencoded' }
  const credentials = { accessKey: key, secretKey: secret, sessionToken: '' }
  const headers = signRequest(
    { method, url, headers: given, body },
    { region: 'us-east-1', service },
    credentials,
    Date.now(),
  )
  const response = await fetch(url, { method, headers, body: body || null })
  if (!response.ok) throw new Error(await response.text())
  return response.text()
}

/** The settings of a bucket with credentials that have only these rights, such as `GetObject`. */
export async function configWithRights(minio: Minio, rights: readonly string[]): Promise<object> {
  const Statement = [{ Effect: 'Allow', Action: rights.map((right) => `s3:${right}`), Resource: ['arn:aws:s3:::*'] }]
  const form = new URLSearchParams({
    Action: 'AssumeRole',
    Version: '2011-06-15',
    Policy: JSON.stringify({ Version: '2012-10-17', Statement }),
  })
  const xml = await administer(minio, 'POST', '/', String(form))
  const [access_key, secret_key, session_token] = ['AccessKeyId', 'SecretAccessKey', 'SessionToken'].map(
    (name) => new RegExp(`<${name}>([^<]*)`).exec(xml)![1],
  )
  return { bucket: 'blocks', endpoint: minio.endpoint, insecure: true, access_key, secret_key, session_token }
}

/** Its bucket is called `blocks`. */
export async function startMinio({ region = '', tls = false } = {}): Promise<Minio> {
  const directory = temporaryDirectory()
  mkdirSync(`${directory.path}/blocks`)
  const certificates = temporaryDirectory()
  if (tls) {
    writeFileSync(`${certificates.path}/public.crt`, serverCertificate)
    writeFileSync(`${certificates.path}/private.key`, serverKey)
  }
  const port = await freePort()
  const consolePort = await freePort()
  const key = 'minio-user'
  const secret = 'minio-secret'
  const server = new Process(
    program,
    [
      'server',
      '--address',
      `127.0.0.1:${port}`,
      '--console-address',
      `127.0.0.1:${consolePort}`,
      '--certs-dir',
      certificates.path,
      directory.path,
    ],
    { MINIO_ROOT_USER: key, MINIO_ROOT_PASSWORD: secret, MINIO_SITE_REGION: region, MINIO_UPDATE: 'off' },
  )
  const options = { ...defaultHttpClientOptions, tls: { ...defaultTlsOptions, insecureSkipVerify: true } }
  const client = nodeHttp({ environment: {}, userAgent: 'test' }).client(options)
  await until(
    'minio answers',
    async () => {
      if (server.ended) throw new Error(server.log)
      const url = `${tls ? 'https' : 'http'}://127.0.0.1:${port}/minio/health/cluster`
      return (
        (await client.request({ method: 'GET', url, timeoutMs: 5_000, bodyBytesMax: 0 }).catch(() => null))?.status ===
        200
      )
    },
    50_000,
  )
  await client.close()
  return {
    endpoint: `127.0.0.1:${port}`,
    key,
    secret,
    async close() {
      await server.stop('SIGKILL')
      directory.remove()
      certificates.remove()
    },
  }
}
