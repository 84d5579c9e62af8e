// A real S3 server for tests, on a free port of loopback, with its data in a temporary directory.
// MINIO=… names another program than the one on PATH.
import { mkdirSync, writeFileSync } from 'node:fs'
import { defaultHttpClientOptions, defaultTlsOptions } from '../../../src/model/http-options.ts'
import { nodeHttp } from '../../../src/ports/node/http/http.ts'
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

/** Its bucket is called `blocks`. */
export async function startMinio({ region = '', tls = false } = {}): Promise<Minio> {
  const directory = temporaryDirectory()
  mkdirSync(`${directory.path}/blocks`)
  const certificates = temporaryDirectory()
  if (tls) {
    writeFileSync(`${certificates.path}/public.crt`, serverCertificate)
    writeFileSync(`${certificates.path}/private.key`, serverKey)
  }
  const [port, consolePort] = [await freePort(), await freePort()]
  const [key, secret] = ['minio-user', 'minio-secret']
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
      return (await client.request({ method: 'GET', url, timeoutMs: 5_000, bodyBytesMax: 0 }).catch(() => null))?.status === 200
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
