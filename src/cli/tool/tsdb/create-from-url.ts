// `tsdb create-blocks-from url`: connects the parts in src/storage/offline/import/ to the network, the disk and the
// terminal.
//
// The command imports samples from another server (the source), one window of time after the other. It builds blocks in
// a folder of its own in the data directory (`Staging`), and records there which times are done, so that it can resume.
import { mkdtempSync, realpathSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { pipeline, Readable } from 'node:stream'
import { createGunzip } from 'node:zlib'
import { messageOf, PromhiveError } from '../../../core/base/errors.ts'
import { Room, spareBytes } from '../../../core/ports/disk-reserve.ts'
import { makeDurableDirectory, type DiskLock } from '../../../core/ports/disk.ts'
import type { HttpClient } from '../../../core/ports/http.ts'
import { isUnsent } from '../../../core/ports/http-request.ts'
import { divideSelector } from '../../../storage/offline/import/divide-selector.ts'
import { estimateImport } from '../../../storage/offline/import/estimate.ts'
import { statusOf, waitForRetry } from '../../../storage/offline/import/failures.ts'
import { addressOf, findSource } from '../../../storage/offline/import/find-source.ts'
import type { RunBlockDependencies } from '../../../storage/offline/import/run-blocks.ts'
import { RemoteReadSource } from '../../../storage/offline/import/remote-read-source.ts'
import { externalLabelsOf } from '../../../storage/offline/import/source-api.ts'
import type { Source } from '../../../storage/offline/import/source.ts'
import { lockFile, readImportState, Staging } from '../../../storage/offline/import/staging.ts'
import { totalMs, uncovered, type TimeRange } from '../../../storage/offline/import/time-ranges.ts'
import { WindowReader } from '../../../storage/offline/import/windows.ts'
import { readStatedRetention } from '../../../storage/retention/stated-retention.ts'
import { loginAdvice } from '../../init/local-service.ts'
import { oneLine, sizeText } from '../terminal-text.ts'
import { newUlid, sleep, toolPorts, type ToolIo } from '../tool-io.ts'
import { planImport, requestedRange, type ImportFlags, type ImportPlan } from './import-plan.ts'
import { ImportReport, rangesText, timeText } from './import-report.ts'
import { giveToOwner } from './owner.ts'
import { warnOfRetention } from './retention-warnings.ts'

export type ImportPorts = typeof toolPorts & Readonly<{ sleep(ms: number): Promise<void> }>
type Context = Readonly<{ flags: ImportFlags; plan: ImportPlan; client: HttpClient; ports: ImportPorts; io: ToolIo }>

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
  warnOfRetention(flags.dataDirectory, startMs, io)
  if (readStatedRetention(ports.disk, flags.dataDirectory) === null)
    io.printError(unknownRetentionWarning(flags.dataDirectory))

  const context = { flags, plan, client: ports.http.client(plan.http), ports, io }
  try {
    await (flags.dryRun ? runDryRun(context) : importInFolder(context))
  } finally {
    await context.client.close()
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

/** Creates and locks the import's folder, runs the import, and removes the folder if it stays empty. */
async function importInFolder(context: Context): Promise<void> {
  const { flags, plan, ports } = context
  const { disk } = ports
  makeDurableDirectory(disk, `${flags.dataDirectory}/${plan.folder}`)
  const dataDirectory = realpathSync(flags.dataDirectory)
  const directory = `${dataDirectory}/${plan.folder}`
  // The import deletes leftover files from its folder, so the folder must not be a link to another place
  if (realpathSync(directory) !== directory) throw new PromhiveError('BAD_REQUEST', `${directory} is a symbolic link`)

  const lock = await lockFolder(directory, ports)
  try {
    await importMissing(context, dataDirectory, directory)
  } finally {
    lock.release()
    if (disk.list(directory).length === 0) disk.remove(directory)
    else giveToOwner(dataDirectory, directory)
  }
}

async function lockFolder(directory: string, { disk }: ImportPorts): Promise<DiskLock> {
  try {
    const lock = disk.lock(`${directory}/${lockFile}`)
    await lock.settled
    return lock
  } catch (thrown) {
    if (!(thrown instanceof PromhiveError && thrown.code === 'UNAVAILABLE')) throw thrown
    throw new PromhiveError('UNAVAILABLE', `the same import is already running in ${directory}`, {}, thrown)
  }
}

/** Imports those parts of the requested range that no earlier run has imported. */
async function importMissing(context: Context, dataDirectory: string, directory: string): Promise<void> {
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
  const staging = new Staging(
    { dataDirectory, blockMs: plan.blockMs, nowMs },
    { ...writerDeps, prepareBlock, onBlocks: report.onBlocks },
  )
  try {
    if (missing.length > 0) {
      const reader = await openReader(context, missing, writerDeps, report)
      for (const part of missing) await staging.import(part, reader, report.onWindow)
    }
    // Moves the remaining blocks into the data directory
    staging.publish()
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
    const end = timeText(earlierState.startedMs)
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

/** Finds out which protocol the source speaks, with retries, and returns a reader of its samples. */
async function openReader(
  { flags, plan, client, ports, io }: Context,
  missing: readonly TimeRange[],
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

function gunzip(pieces: Iterable<Uint8Array>): AsyncIterable<Uint8Array> {
  // The callback can ignore errors, because they also reach the reader of the returned stream
  return pipeline(Readable.from(pieces, { objectMode: false }), createGunzip({ chunkSize: 1 << 20 }), () => {})
}

function unknownRetentionWarning(dataDirectory: string): string {
  return (
    `WARNING: no server has recorded its retention in ${dataDirectory}. ` +
    'Make sure that it reaches back to --start: by default, samples are removed after 15 days.'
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

function incompleteImportError(cause: unknown, missing: readonly TimeRange[]): PromhiveError {
  const noHttpStatus = 0
  const lines = [messageOf(cause) + loginAdvice(statusOf(cause) ?? noHttpStatus)]
  if (missing.length > 0) lines.push(`The import is incomplete: samples are missing ${rangesText(missing)}.`)
  lines.push('Repeat the command to resume.')
  return new PromhiveError(cause instanceof PromhiveError ? cause.code : 'INTERNAL', lines.join('\n'), {}, cause)
}
