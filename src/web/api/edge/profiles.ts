// /debug/pprof: profiles for `go tool pprof` and `promtool debug`, with the paths and parameters of Go's
// net/http/pprof. The backend records the profiles.
import { gzip } from 'node:zlib'
import { messageOf } from '../../../core/base/errors.ts'
import { pathOf } from '../../../core/base/url-path.ts'
import { encodeProfile, printProfile, type PprofProfile } from '../../../../protocols/pprof/profile.ts'
import { noContent, plainError, type ApiResponse } from './envelope.ts'
import type { ApiRequest } from './routes.ts'

/** Records the profiles for /debug/pprof. `profileResponse` encodes them. */
export interface ProfilesBackend {
  /**
   * Records a CPU profile of all threads for this time, or until the signal aborts. Throws UNAVAILABLE while another
   * one is being recorded.
   */
  cpu(seconds: number, withIdle: boolean, signal: AbortSignal): Promise<PprofProfile>
  /** Returns the current content of all threads' heaps. With `collect`, garbage is collected first. */
  heap(collect: boolean): Promise<PprofProfile>
  /** Records allocations for this time. Throws UNAVAILABLE while another profile of them is being recorded. */
  allocations(seconds: number, signal: AbortSignal): Promise<PprofProfile>
  /** In place of goroutines: actors, and operations that the event loop waits for. */
  goroutines(): PprofProfile
  threads(): PprofProfile
  /** The profile for `block` and `mutex`, which is empty. */
  contentions(): PprofProfile
  commandLine(): readonly string[]
}

/** Longer profiles would contain too many samples. */
const secondsMax = 600
const secondsDefault = 30
/** The duration of a profile of allocations if the request gives none. */
const allocationSecondsDefault = 5

const descriptions: Readonly<Record<string, string>> = {
  allocs: 'What is allocated within ?seconds=, garbage too, of all threads',
  block: 'Empty: nothing blocks here',
  cmdline: 'The command line of this program',
  fgprof: 'As profile, the time in which threads are idle included',
  goroutine: 'Actors, and operations that the event loop waits for. ?debug=1 as text, ?debug=2 separately',
  heap: 'Allocated since the start and still there, of all threads; ?gc=1 collects garbage before',
  mutex: 'Empty: there are no locks',
  profile: 'What all threads spend their CPU time on, within ?seconds=',
  symbol: 'Profiles bear the names of functions: there is nothing to look up',
  threadcreate: 'Threads that run JavaScript',
  trace: 'Refused: execution traces are of the Go runtime',
}

const noSniff = { 'X-Content-Type-Options': 'nosniff' }

/** @param externalUrl the URL under which users reach the server */
export async function profileResponse(
  profiles: ProfilesBackend | null,
  externalUrl: string,
  { parameters, form, signal, path }: ApiRequest,
): Promise<ApiResponse> {
  const subpath = parameters['*'] ?? ''
  if (subpath === 'pprof') {
    const to = `${pathOf(externalUrl)}${path}/`
    return { status: 301, contentType: 'text/html; charset=utf-8', body: '', headers: { Location: to } }
  }
  if (!subpath.startsWith('pprof/') || profiles === null) return plainError(404, '404 page not found')

  const kind = subpath.slice('pprof/'.length)
  switch (kind) {
    case '':
      return { status: 200, contentType: 'text/html; charset=utf-8', body: indexPage(), headers: noSniff }
    case 'cmdline':
      return textResponse(profiles.commandLine().join('\0'))
    case 'symbol':
      return textResponse('num_symbols: 0\n')
    case 'trace':
      return pprofError(
        501,
        'Could not enable tracing: execution traces are of the Go runtime, this program does not run on it',
      )
  }
  if (!Object.hasOwn(descriptions, kind)) return pprofError(404, 'Unknown profile')

  const requestedSeconds = Math.trunc(Number(form.first('seconds')))
  const seconds = Number.isFinite(requestedSeconds) && requestedSeconds > 0 ? requestedSeconds : null
  if (seconds !== null && seconds > secondsMax)
    return pprofError(400, `Could not profile for ${seconds} seconds: at most ${secondsMax}`)

  let profile: PprofProfile
  try {
    profile = await recordProfile(profiles, kind, { seconds, collect: Number(form.first('gc')) > 0 }, signal)
  } catch (thrown) {
    return pprofError(500, `Could not enable profiling: ${messageOf(thrown)}`)
  }
  if (signal.aborted) return noContent

  const debugLevel = Number(form.first('debug')) || 0
  if (debugLevel > 0) return textResponse(printProfile(kind, profile, debugLevel))
  return {
    status: 200,
    contentType: 'application/octet-stream',
    body: [await gzipped(encodeProfile(profile))],
    headers: { ...noSniff, 'Content-Disposition': `attachment; filename="${kind}"` },
  }
}

/** `seconds` is null if the request gives no duration. With `collect`, garbage is collected before a heap profile. */
type ProfileOptions = Readonly<{ seconds: number | null; collect: boolean }>

function recordProfile(
  profiles: ProfilesBackend,
  kind: string,
  { seconds, collect }: ProfileOptions,
  signal: AbortSignal,
): PprofProfile | Promise<PprofProfile> {
  switch (kind) {
    case 'profile':
    case 'fgprof': {
      const withIdle = kind === 'fgprof'
      return profiles.cpu(seconds ?? secondsDefault, withIdle, signal)
    }
    case 'allocs':
      return profiles.allocations(seconds ?? allocationSecondsDefault, signal)
    case 'heap':
      return seconds === null ? profiles.heap(collect) : profiles.allocations(seconds, signal)
    case 'goroutine':
      return profiles.goroutines()
    case 'threadcreate':
      return profiles.threads()
    default:
      return profiles.contentions()
  }
}

function gzipped(bytes: Uint8Array): Promise<Uint8Array> {
  return new Promise((resolve, reject) =>
    gzip(bytes, (failure, compressed) => (failure === null ? resolve(compressed) : reject(failure))),
  )
}

function textResponse(body: string): ApiResponse {
  return { status: 200, contentType: 'text/plain; charset=utf-8', body, headers: noSniff }
}

function pprofError(status: number, message: string): ApiResponse {
  return plainError(status, message, { 'X-Go-Pprof': '1' })
}

function indexPage(): string {
  const rows = Object.entries(descriptions).map(
    ([name, text]) => `<tr><td><a href="${name}">${name}</a></td><td>${text}</td></tr>`,
  )
  return `<html>
<head><title>/debug/pprof/</title></head>
<body>
<h1>/debug/pprof/</h1>
<p>Add <code>?debug=1</code> to read a profile as text, or give its URL to <code>go tool pprof</code>.</p>
<table>
${rows.join('\n')}
</table>
</body>
</html>
`
}
