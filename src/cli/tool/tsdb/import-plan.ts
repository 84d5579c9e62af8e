// Checks the command line of `tsdb create-blocks-from url`, and finds the record of an earlier run.
import { resolve } from 'node:path'
import { sha256Hex } from '../../../core/base/digests.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import type { HttpClientOptions } from '../../../core/model/http-options.ts'
import { parseHttpUrl } from '../../../core/ports/http-url.ts'
import { compatibleBlockMs } from '../../../storage/offline/backfill/blocks.ts'
import { readSelector } from '../../../storage/offline/database.ts'
import { addressOf } from '../../../storage/offline/import/find-source.ts'
import { printSelector } from '../../../storage/offline/import/source-api.ts'
import type { Selector } from '../../../storage/offline/import/source.ts'
import type { TimeRange } from '../../../storage/offline/import/time-ranges.ts'
import { completed, readNamedTime, serverOf, type ApiServer } from '../api-client.ts'
import type { ToolIo } from '../tool-io.ts'

export type ImportFlags = Readonly<{
  server: ApiServer
  dataDirectory: string
  start: string
  end?: string
  match: readonly string[]
  concurrency: number
  dryRun: boolean
  quiet: boolean
  /** 0 for the default. */
  maxBlockMs: number
  /** `maxBlockMs` is not rounded to one of the block lengths that Prometheus uses. */
  asGiven: boolean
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
const blockMsDefault = compatibleBlockMs(31 * 86_400_000)

export function planImport(flags: ImportFlags, io: Pick<ToolIo, 'readFile'>): ImportPlan {
  const { server, concurrency, maxBlockMs } = flags
  if (concurrency < 1 || concurrency > concurrencyMax)
    throw new PromhiveError('BAD_REQUEST', `--concurrency must be between 1 and ${concurrencyMax}`)
  const { base: url, options: http } = serverOf(server, io)
  const { search } = parseHttpUrl(completed(server, io).url)!
  const selectors = flags.match.map(readSelector)
  if (selectors.some(({ length }) => length === 0))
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
  // `compatibleBlockMs` rounds down to a block length of Prometheus. For 0 it gives the shortest, two hours
  const givenBlockMs = flags.asGiven ? Math.max(maxBlockMs, compatibleBlockMs(0)) : compatibleBlockMs(maxBlockMs)
  return { url, search, http, selectors, folder, blockMs: maxBlockMs === 0 ? blockMsDefault : givenBlockMs }
}

/**
 * A sample at the time of --end is included. The range never reaches into the future, which would be recorded as
 * imported.
 * @param startedMs when the import first ran.
 */
export function rangeOf({ start, end }: ImportFlags, startedMs: number, nowMs: number): TimeRange {
  const startMs = readNamedTime('start', start)
  const lastMs = end === undefined ? startedMs : Math.min(readNamedTime('end', end), nowMs)
  if (startMs >= lastMs)
    throw new PromhiveError('BAD_REQUEST', 'start time is not before end time, or is in the future')
  return { startMs: Math.max(0, startMs), endMs: Math.floor(lastMs) + 1 }
}
