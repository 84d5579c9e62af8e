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
  const rest = parameters['*'] ?? ''
  if (rest === 'pprof') {
    const to = `${pathOf(externalUrl)}${path}/`
    return { status: 301, contentType: 'text/html; charset=utf-8', body: '', headers: { Location: to } }
  }
  if (!rest.startsWith('pprof/') || profiles === null) return plainError(404, '404 page not found')
  const kind = rest.slice('pprof/'.length)
  switch (kind) {
    case '':
      return { status: 200, contentType: 'text/html; charset=utf-8', body: indexPage(), headers: noSniff }
    case 'cmdline':
      return {
        status: 200,
        contentType: 'text/plain; charset=utf-8',
        body: profiles.commandLine().join('\0'),
        headers: noSniff,
      }
    case 'symbol':
      return { status: 200, contentType: 'text/plain; charset=utf-8', body: 'num_symbols: 0\n', headers: noSniff }
    case 'trace':
      return failed(
        501,
        'Could not enable tracing: execution traces are of the Go runtime, this program does not run on it',
      )
  }
  if (descriptions[kind] === undefined) return failed(404, 'Unknown profile')
  const requested = Math.trunc(Number(form.first('seconds')))
  const seconds = Number.isFinite(requested) && requested > 0 ? requested : null
  if (seconds !== null && seconds > secondsMax)
    return failed(400, `Could not profile for ${seconds} seconds: at most ${secondsMax}`)
  let profile: PprofProfile
  try {
    profile = await record(profiles, kind, { seconds, collect: Number(form.first('gc')) > 0 }, signal)
  } catch (thrown) {
    return failed(500, `Could not enable profiling: ${messageOf(thrown)}`)
  }
  if (signal.aborted) return noContent
  const debug = Number(form.first('debug')) || 0
  if (debug > 0)
    return {
      status: 200,
      contentType: 'text/plain; charset=utf-8',
      body: printProfile(kind, profile, debug),
      headers: noSniff,
    }
  return {
    status: 200,
    contentType: 'application/octet-stream',
    body: [await zipped(encodeProfile(profile))],
    headers: { ...noSniff, 'Content-Disposition': `attachment; filename="${kind}"` },
  }
}

/** `seconds` is null if the request gives no duration. */
type ProfileOptions = Readonly<{ seconds: number | null; collect: boolean }>

function record(
  profiles: ProfilesBackend,
  kind: string,
  { seconds, collect }: ProfileOptions,
  signal: AbortSignal,
): PprofProfile | Promise<PprofProfile> {
  switch (kind) {
    case 'profile':
    case 'fgprof':
      return profiles.cpu(seconds ?? secondsDefault, kind === 'fgprof', signal)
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

function zipped(bytes: Uint8Array): Promise<Uint8Array> {
  return new Promise((resolve, reject) =>
    gzip(bytes, (failure, done) => (failure === null ? resolve(done) : reject(failure))),
  )
}

function failed(status: number, why: string): ApiResponse {
  return plainError(status, why, { 'X-Go-Pprof': '1' })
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
