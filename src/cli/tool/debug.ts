// `debug pprof|metrics|all`: writes profiles and metrics of a server to an archive. Source: prometheus
// cmd/promtool/debug.go, archive.go.
import { gunzipSync, gzipSync } from 'node:zlib'
import { createTar, type TarFileInput } from 'nanotar'
import { messageOf } from '../../core/base/errors.ts'
import type { Http } from '../../core/ports/http.ts'
import { checkProfile } from '../../../protocols/pprof/profile.ts'
import { serverOf } from './api-client.ts'
import { exitCodes, type CheckIo, type ExitCode } from './check/io.ts'

export type DebugIo = Pick<CheckIo, 'readFile' | 'print' | 'printError'> &
  Readonly<{ http: Http; write(name: string, bytes: Uint8Array): void }>
export type DebugSubject = 'pprof' | 'metrics' | 'all'

/** What to request, and the name of the response in the archive. */
type Download = Readonly<{ path: string; file: string; isProfile: boolean }>

const profiles: readonly Download[] = [
  { path: '/debug/pprof/profile?seconds=30', file: 'cpu.pb', isProfile: true },
  { path: '/debug/pprof/block', file: 'block.pb', isProfile: true },
  { path: '/debug/pprof/goroutine', file: 'goroutine.pb', isProfile: true },
  { path: '/debug/pprof/heap', file: 'heap.pb', isProfile: true },
  { path: '/debug/pprof/mutex', file: 'mutex.pb', isProfile: true },
  { path: '/debug/pprof/threadcreate', file: 'threadcreate.pb', isProfile: true },
  { path: '/debug/pprof/trace?seconds=30', file: 'trace.pb', isProfile: false },
]
const metrics: readonly Download[] = [{ path: '/metrics', file: 'metrics.txt', isProfile: false }]
const subjects: Readonly<Record<DebugSubject, readonly Download[]>> = {
  pprof: profiles,
  metrics,
  all: [...profiles, ...metrics],
}

const archive = 'debug.tar.gz'
/** Collecting a profile takes half a minute. */
const timeoutMs = 120_000
const bodyBytesMax = 1 << 30
/** How many characters of a refusal an error shows. */
const errorLengthMax = 500

export async function debug(
  subject: DebugSubject,
  server: string,
  io: DebugIo,
  httpConfigFile = '',
): Promise<ExitCode> {
  const { base, options } = serverOf({ url: server, httpConfigFile }, io)
  const client = io.http.client(options)
  const files: TarFileInput[] = []
  try {
    for (const { path, file, isProfile } of subjects[subject]) {
      const url = `${base}${path}`
      io.print(`collecting: ${url}`)
      const body = await get(url)
      files.push({ name: file, data: isProfile ? unzippedProfile(body) : body })
    }
    // Two blocks of zeros end a tar archive, but the library's padding may be shorter
    io.write(archive, gzipSync(Buffer.concat([createTar(files), new Uint8Array(2 * 512)])))
    io.print(`Compiling debug information complete, all files written in ${JSON.stringify(archive)}.`)
    return exitCodes.success
  } catch (thrown) {
    io.printError(`error completing debug command: ${messageOf(thrown)}`)
    return exitCodes.failure
  } finally {
    await client.close()
  }

  async function get(url: string): Promise<Uint8Array> {
    try {
      const { status, body } = await client.request({ method: 'GET', url, timeoutMs, bodyBytesMax })
      // Other statuses are not errors here: profiles are validated by their content, and the trace is optional
      const isDenied = status === 401 || status === 403
      const lacksMetrics = status !== 200 && url.endsWith('/metrics')
      if (isDenied || lacksMetrics)
        throw new Error(`status ${status}: ${Buffer.from(body).toString().trim().slice(0, errorLengthMax)}`)
      return body
    } catch (thrown) {
      throw new Error(`error executing HTTP request: ${messageOf(thrown)}`)
    }
  }
}

/** Throws if the answer is not a profile. */
function unzippedProfile(body: Uint8Array): Uint8Array {
  try {
    const isGzip = body[0] === 0x1f && body[1] === 0x8b
    const bytes = isGzip ? gunzipSync(body, { maxOutputLength: bodyBytesMax }) : body
    const problem = checkProfile(bytes)
    if (problem !== null) throw new Error(problem)
    return bytes
  } catch (thrown) {
    throw new Error(`error post-processing HTTP response body: parsing profile: ${messageOf(thrown)}`)
  }
}
