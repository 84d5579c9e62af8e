// Checks the command line of `tsdb create-blocks-from url`, which imports samples from another server (the source).
// Also names the folder in which the import records its progress, so that a repeated command resumes it.
import { resolve } from 'node:path'
import { sha256Hex } from '../../../core/base/digests.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import type { HalfOpenRange } from '../../../core/base/time/ranges.ts'
import { dayMs } from '../../../core/base/time/units.ts'
import type { HttpClientOptions } from '../../../core/model/http-options.ts'
import { parseHttpUrl } from '../../../core/ports/http-url.ts'
import { compatibleBlockMs } from '../../../storage/offline/backfill/blocks.ts'
import { readSelector } from '../../../storage/offline/database.ts'
import { addressOf } from '../../../storage/offline/import/find-source.ts'
import { printSelector } from '../../../storage/offline/import/source-api.ts'
import type { Selector } from '../../../storage/offline/import/source.ts'
import { withServerDefaults, serverOf, type ApiServer } from '../api-client.ts'
import { readStrictTime } from '../time-flags.ts'
import type { ToolIo } from '../tool-io.ts'

export type ImportFlags = Readonly<{
  server: ApiServer
  /** The Promhive that gets the samples, if its own are to be read from it instead of its directory. */
  ownServer?: ApiServer | undefined
  dataDirectory: string
  start: string
  end?: string
  match: readonly string[]
  concurrency: number
  dryRun: boolean
  force: boolean
  quiet: boolean
  /** 0 for the default. */
  maxBlockMs: number
  /** If set, `maxBlockMs` is not rounded to one of the block lengths that Prometheus uses. */
  allowsIncompatibleDuration: boolean
}>

export type ImportPlan = Readonly<{
  /** Without credentials, and without the query, which is in `search`. */
  url: string
  search: string
  http: HttpClientOptions
  /** Empty for all series. */
  selectors: readonly Selector[]
  blockMs: number
  /** The import's folder in the data directory. */
  folder: string
}>

const concurrencyMax = 16
/** The longest blocks that a server makes by default. */
export const blockMsDefault = compatibleBlockMs(31 * dayMs)
/** Matches `ImportPlan.folder`. */
export const importFolderPattern = /^import-[\da-f]{12}$/

export function planImport(flags: ImportFlags, io: Pick<ToolIo, 'readFile'>): ImportPlan {
  const { server, concurrency } = flags
  if (concurrency < 1 || concurrency > concurrencyMax)
    throw new PromhiveError('BAD_REQUEST', `--concurrency must be between 1 and ${concurrencyMax}`)

  const { base: url, options: http } = serverOf(server, io)
  // `withServerDefaults` adds a missing scheme to the URL
  const { search } = parseHttpUrl(withServerDefaults(server, io).url)!
  const selectors = flags.match.map(readSelector)
  if (selectors.some((matchers) => matchers.length === 0))
    throw new PromhiveError('BAD_REQUEST', '--match={} selects nothing: leave it out to import all series')

  // An import is identified by its source, tenant and series, but not by its time range. A token is included, because
  // it may be all that identifies a tenant. A password is not, because it may change before the import is resumed
  const identity = JSON.stringify([
    addressOf(url, search),
    [http.basicAuth?.username, http.basicAuth?.usernameFile, http.oauth2?.clientId],
    [http.authorization, http.tls?.cert, http.tls?.certFile],
    [http.httpHeaders, server.headers],
    server.httpConfigFile === '' ? null : resolve(server.httpConfigFile),
    selectors.map(printSelector).sort(),
  ])
  const folder = `import-${sha256Hex(identity).slice(0, 12)}`
  return { url, search, http, selectors, folder, blockMs: chooseBlockMs(flags) }
}

function chooseBlockMs({ maxBlockMs, allowsIncompatibleDuration }: ImportFlags): number {
  if (maxBlockMs === 0) return blockMsDefault
  // `compatibleBlockMs` rounds down to a block length of Prometheus, but not below the shortest, two hours
  const shortestBlockMs = compatibleBlockMs(0)
  return allowsIncompatibleDuration ? Math.max(maxBlockMs, shortestBlockMs) : compatibleBlockMs(maxBlockMs)
}

/**
 * The range from --start to --end. Its `endMs` is exclusive, so that a sample at the time of --end is included. It
 * never reaches into the future, because that time would be recorded as imported.
 * @param startedMs when the import first ran, which is the default of --end.
 */
export function requestedRange({ start, end }: ImportFlags, startedMs: number, nowMs: number): HalfOpenRange {
  const startMs = readStrictTime('start', start, nowMs)
  const lastMs = end === undefined ? startedMs : Math.min(readStrictTime('end', end, nowMs), nowMs)
  if (startMs >= lastMs)
    throw new PromhiveError('BAD_REQUEST', 'start time is not before end time, or is in the future')
  return { startMs: Math.max(0, startMs), endMs: Math.floor(lastMs) + 1 }
}
