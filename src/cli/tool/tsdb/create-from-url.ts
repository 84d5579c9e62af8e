// `tsdb create-blocks-from url`: connects the parts in src/storage/offline/import/ to the network, the disk and the
// terminal.
//
// The command imports samples from another server (the source), one window of time after the other. It builds blocks in
// a folder of its own in the data directory (`Staging`), and records there which times are done, so that it can resume.
import { mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { messageOf, PromhiveError } from '../../../core/base/errors.ts'
import { totalMs, uncovered, type HalfOpenRange } from '../../../core/base/time/ranges.ts'
import { printIsoSeconds } from '../../../core/base/time/text.ts'
import { metricNameLabel } from '../../../core/model/labels.ts'
import { Room, spareBytes } from '../../../core/ports/disk-reserve.ts'
import type { HttpClient } from '../../../core/ports/http.ts'
import { isUnsent } from '../../../core/ports/http-request.ts'
import { requiringContinuedSeries } from '../../../storage/offline/import/continued-series.ts'
import { DirectoryNeighbours } from '../../../storage/offline/import/directory-neighbours.ts'
import { divideSelector } from '../../../storage/offline/import/divide-selector.ts'
import { estimateImport } from '../../../storage/offline/import/estimate.ts'
import { statusOf, waitForRetry } from '../../../storage/offline/import/failures.ts'
import { addressOf, findSource } from '../../../storage/offline/import/find-source.ts'
import { withMargins, type NeighbourReader } from '../../../storage/offline/import/neighbours.ts'
import type { RunBlockDependencies } from '../../../storage/offline/import/run-blocks.ts'
import { RemoteReadSource } from '../../../storage/offline/import/remote-read-source.ts'
import { readServerNeighbours } from '../../../storage/offline/import/server-source.ts'
import { externalLabelsOf } from '../../../storage/offline/import/source-api.ts'
import type { Source } from '../../../storage/offline/import/source.ts'
import { readImportState, Staging } from '../../../storage/offline/import/staging.ts'
import { WindowReader } from '../../../storage/offline/import/windows.ts'
import { readStatedRetention } from '../../../storage/retention/stated-retention.ts'
import { memberFileOf } from '../../../storage/data-directory/member-file.ts'
import { loginAdvice } from '../../init/local-service.ts'
import { oneLine, sizeText } from '../terminal-text.ts'
import { newUlid, sleep, toolPorts, type ToolIo } from '../tool-io.ts'
import { planImport, requestedRange, type ImportFlags, type ImportPlan } from './import-plan.ts'
import { gunzip, inLockedFolder, type ImportPorts, type WorkPaths } from './import-ports.ts'
import { ImportReport, rangesText } from './import-report.ts'
import { OwnServer } from './own-server.ts'
import { giveToOwner } from './owner.ts'
import { checkAgainstRetention } from './retention-check.ts'

type Context = Readonly<{
  flags: ImportFlags
  plan: ImportPlan
  client: HttpClient
  ownServer: OwnServer | null
  ports: ImportPorts
  io: ToolIo
}>

const anySeries = [{ name: metricNameLabel, kind: '=~', value: '.*' }] as const

/** Throws a PromhiveError that says what is missing. */
export async function createFromUrl(
  flags: ImportFlags,
  io: ToolIo,
  ports: ImportPorts = { ...toolPorts, sleep },
): Promise<void> {
  const plan = planImport(flags, io)
  const nowMs = ports.clock.nowMs()
  // Only the start is needed here, and it does not depend on when the import first ran
  const { startMs } = requestedRange(flags, nowMs, nowMs)
  checkAgainstRetention(
    { dataDirectory: flags.dataDirectory, oldestMs: startMs, force: flags.force || flags.dryRun },
    io,
  )
  if (readStatedRetention(ports.disk, flags.dataDirectory) === null)
    io.printError(unknownRetentionWarning(flags.dataDirectory))

  const ownServer = flags.ownServer === undefined ? null : new OwnServer(flags.ownServer, ports, io)
  const context = { flags, plan, client: ports.http.client(plan.http), ownServer, ports, io }
  try {
    const folder = { parent: flags.dataDirectory, folder: plan.folder, what: 'the same import' }
    if (flags.dryRun) await runDryRun(context)
    else await inLockedFolder(folder, ports, (paths) => importMissing(context, paths))
  } finally {
    await context.client.close()
    await ownServer?.close()
  }
}

/**
 * The dry run: reads a few windows into a temporary directory, and estimates the time and space of the whole import.
 */
async function runDryRun(context: Context): Promise<void> {
  const { flags, plan, ports, io } = context
  const { disk, clock } = ports
  const state = readImportState({ disk, directory: `${flags.dataDirectory}/${plan.folder}` }, clock.nowMs())
  const missing = uncovered(requestedRange(flags, state.startedMs, clock.nowMs()), state.imported)
  if (missing.length === 0) return io.print('An earlier run has read all of this time.')

  const report = new ImportReport(missing, flags.quiet, clock, io)
  const directory = mkdtempSync(`${tmpdir()}/promhive-import-`)
  try {
    // A `Room` refuses writes that would fill the disk. An 'addition' may take only a small part of the disk's reserve
    const writerDeps = blockWriterDependencies(directory, new Room(disk, directory, 'addition'), report, ports)
    const reader = await openReader(context, missing, writerDeps, report)
    const result = await estimateImport(missing, plan.blockMs, reader, {
      ...writerDeps,
      clock,
      onWindow: report.onProbe,
    })
    if (result.samples === 0) throw noSamplesError('in these windows')

    const roomBytes = spareBytes(disk, flags.dataDirectory)
    report.printEstimate(result, roomBytes)
    if (result.diskBytes > roomBytes)
      throw new PromhiveError(
        'STORAGE_FULL',
        `the import needs about ${sizeText(result.diskBytes - roomBytes)} more free space`,
      )
  } finally {
    disk.remove(directory)
  }
}

/** Imports those parts of the requested range that no earlier run has imported. */
async function importMissing(context: Context, { dataDirectory, directory }: WorkPaths): Promise<void> {
  const { flags, plan, ports, io } = context
  const { disk, clock } = ports
  const nowMs = clock.nowMs()
  const earlierState = readImportState({ disk, directory }, nowMs)
  const range = requestedRange(flags, earlierState.startedMs, nowMs)
  const missing = uncovered(range, earlierState.imported)

  const report = new ImportReport(missing, flags.quiet, clock, io)
  // 'resumable' work may take nothing of the disk's reserve
  const writerDeps = blockWriterDependencies(directory, new Room(disk, directory, 'resumable'), report, ports)
  const prepareBlock = (path: string): void => giveToOwner(dataDirectory, path)
  const readNeighbours = await openNeighbours(context, writerDeps, report)
  const { onBlocks, onResetsRemoved } = report
  const staging = new Staging(
    { dataDirectory, blockMs: plan.blockMs, nowMs, purpose: 'import' },
    { ...writerDeps, prepareBlock, readNeighbours, onBlocks, onResetsRemoved },
  )
  try {
    if (missing.length > 0) {
      const windows = await openReader(context, missing, writerDeps, report)
      // An import that has begun has passed this check, or was forced
      const skipsCheck = flags.force || earlierState.imported.length > 0
      const reader = skipsCheck ? windows : requiringContinuedSeries(windows, { ...writerDeps, readNeighbours, nowMs })
      for (const part of missing) await staging.import(part, reader, report.onWindow)
    }
    // Moves the remaining blocks into the data directory
    await staging.finish()
  } catch (thrown) {
    staging.removeLeftovers()
    // `staged` times have been read, but their blocks are not in the data directory yet
    const { imported, staged } = staging.state
    const unread = uncovered(range, [...imported, ...report.emptyRanges])
    throw incompleteImportError(thrown, [...unread, ...staged])
  }

  const isSourceEmpty = totalMs(report.emptyRanges) === totalMs([range])
  if (isSourceEmpty) throw noSamplesError(rangesText([range]))

  const importedEarlier = uncovered(range, missing)
  report.printResult(importedEarlier, directory)
  const isResumed = earlierState.startedMs < nowMs
  if (flags.end === undefined && isResumed) {
    const end = printIsoSeconds(earlierState.startedMs)
    io.printError(`WARNING: this import ends at ${end}, when it first ran. For later samples, give --end.`)
  }
}

function blockWriterDependencies(
  directory: string,
  room: Room,
  report: ImportReport,
  { disk }: ImportPorts,
): RunBlockDependencies {
  return { disk, directory, room, newUlid, onWritten: report.onWritten }
}

/** Returns the reader of Promhive's own samples, with which rounded values are compared. */
async function openNeighbours(
  { flags, plan, ownServer }: Context,
  writerDeps: RunBlockDependencies,
  report: ImportReport,
): Promise<NeighbourReader> {
  if (ownServer === null) {
    const selectors = plan.selectors.length > 0 ? plan.selectors : [anySeries]
    const deps = { ...writerDeps, onUnreadable: report.onUnreadableNeighbours }
    return new DirectoryNeighbours(flags.dataDirectory, selectors, deps).read
  }
  const { selectors, deps } = await ownServer.storedSeries(plan.selectors, writerDeps, report)
  return (range) => readServerNeighbours(selectors, { range, times: withMargins(range) }, deps)
}

/** Finds out which protocol the source speaks, with retries, and returns a reader of its samples. */
async function openReader(
  { flags, plan, client, ownServer, ports, io }: Context,
  missing: readonly HalfOpenRange[],
  writerDeps: RunBlockDependencies,
  { onReceived, onRead, onRetry, onRefusal }: ImportReport,
): Promise<WindowReader> {
  const { url, search } = plan
  const { headers } = flags.server
  const deps = { ...ports, ...writerDeps, client, headers, gunzip, onReceived, onRead, onRetry, onRefusal }

  let source: Source | null = null
  for (let retries = 0; source === null; retries++) {
    try {
      source = await findSource(url, search, ports.clock.nowMs(), deps)
    } catch (thrown) {
      // A server that cannot be reached at all is more likely a mistyped URL than a passing failure
      if (isUnsent(thrown)) throw thrown
      await waitForRetry(thrown, retries, deps)
    }
  }
  io.print(`Reading ${source.protocol} of ${url} ${rangesText(missing)}.`)
  io.flush()

  const isHive = ports.disk.exists(memberFileOf(flags.dataDirectory))
  if (source.isRounded && isHive && ownServer === null) {
    if (!flags.force && !flags.dryRun) throw new PromhiveError('BAD_REQUEST', hiveProblem)
    io.printError(`WARNING: ${hiveProblem}`)
  }

  const address = addressOf(url, search)
  const externalLabels = source instanceof RemoteReadSource ? await externalLabelsOf(address, deps) : []
  if (externalLabels.length > 0) io.printError(externalLabelsWarning(externalLabels))

  const selectors = plan.selectors.length > 0 ? plan.selectors : [source.allSeries]
  return new WindowReader(
    { selectors, concurrency: flags.concurrency },
    {
      ...deps,
      source,
      // Splits a selector into narrower ones, to make requests smaller
      divideSelector: (selector, range) => divideSelector(selector, range, address, deps),
    },
  )
}

const hiveProblem =
  "the directory has only a part of the hive's samples, so the source's rounding may add false counter resets. " +
  'Give --server.url, the URL of a node.'

function unknownRetentionWarning(dataDirectory: string): string {
  return (
    `WARNING: no server has recorded its retention in ${dataDirectory}. ` +
    'Make sure that it reaches back to --start: the default is 15 days.'
  )
}

function externalLabelsWarning(externalLabels: readonly string[]): string {
  return (
    `WARNING: the source adds its external labels to all series (${oneLine(externalLabels.join(', '))}). ` +
    'So these continue the series that it sends by remote write, but not those that Promhive scrapes itself.'
  )
}

function noSamplesError(where: string): PromhiveError {
  return new PromhiveError(
    'NOT_FOUND',
    `the source has no samples ${where}. Check --start, --end, --match and the tenant`,
  )
}

function incompleteImportError(cause: unknown, missing: readonly HalfOpenRange[]): PromhiveError {
  const lines = [messageOf(cause) + loginAdvice(statusOf(cause) ?? 0)]
  if (missing.length > 0) lines.push(`The import is incomplete: samples are missing ${rangesText(missing)}.`)
  lines.push('Repeat the command to resume.')
  return new PromhiveError(cause instanceof PromhiveError ? cause.code : 'INTERNAL', lines.join('\n'), {}, cause)
}
