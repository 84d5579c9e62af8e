// Target groups in files, which are read at the start, when a directory changes, and every refresh_interval. If a file
// is invalid, or it or its directory cannot be read, its last groups are kept; if it is deleted, they are removed.
// Source: prometheus discovery/file.
import { appendAll } from '../../../core/base/append-all.ts'
import { directoryOf } from '../../../core/ports/disk.ts'
import { sha256Hex } from '../../../core/base/digests.ts'
import { messageOf, PromhiveError } from '../../../core/base/errors.ts'
import { isAbsent, isShortage } from '../../../core/base/file-errors.ts'
import { limits } from '../../../core/base/limits.ts'
import { alwaysPrinted, duration, field, filePath, list } from '../../../core/schema/schema.ts'
import { quote, withLabel } from '../../../core/model/labels.ts'
import type { TargetGroup } from '../../../core/model/target-group.ts'
import type { Timer } from '../../../core/ports/clock.ts'
import type { Watch } from '../../../core/ports/watcher.ts'
import { discoverySection, type OptionsOf, plainOptions } from '../section.ts'
import { glob } from '../glob.ts'
import type { DiscoveryPorts, Mechanism } from '../mechanism.ts'
import { parseTargetGroups } from '../target-file.ts'
import { nextWaitMs } from '../../../core/base/back-off.ts'

/** A file name with a known extension. Only the last segment of the path may have a `*`. */
const validFilePattern = /^[^*]*(\*[^/]*)?\.(json|yml|yaml|JSON|YML|YAML)$/

/** An entry of `file_sd_configs`. */
const section = discoverySection('file', {
  fields: {
    files: alwaysPrinted(
      list(
        filePath({
          check: (name) =>
            validFilePattern.test(name) ? null : `path name ${quote(name)} is not valid for file discovery`,
        }),
      ),
    ),
    refresh_interval: field(duration(), 300_000),
  },
  check: (value, report) => {
    if (value.files.length === 0) report('files', 'file service discovery config must contain at least one path name')
  },
  options: plainOptions,
})
type FileDiscovery = OptionsOf<typeof section>

export const fileDiscovery = { ...section, open }

/** The wait for further changes, because editors write, rename and set times in quick succession. */
const settleMs = 50
/**
 * The first wait before a retry after a temporary error, such as EMFILE, whose end no watch reports. It doubles up to
 * refresh_interval.
 */
const retryMsMin = 2_000

function open(options: FileDiscovery, _configName: string, ports: DiscoveryPorts): Mechanism {
  const { clock, disk, log, metrics, trouble, watcher } = ports
  /** Identifies this section in `metrics.fileTimes`. */
  const owner = {}
  /** The number of groups in each file when it was last read successfully; 0 for a file that never was. */
  const groupCounts = new Map<string, number>()
  /**
   * Digests of the files whose groups have been emitted. Any change causes all files to be read again, and the digests
   * save parsing the unchanged ones, which costs much more than reading.
   */
  const digests = new Map<string, string>()
  /** By directory. */
  const watches = new Map<string, Watch>()
  /** Starts the next round: the regular one, or a retry. */
  let roundTimer: Timer | null = null
  /** Runs while a change of a directory waits for further changes. */
  let settleTimer: Timer | null = null
  /** Paths that the last scan could not examine. The files at and below them keep their groups. */
  let unlistedPaths = new Set<string>()

  const expandGlob = (pattern: string, onUnknown: (path: string, thrown: unknown) => void): string[] => {
    try {
      return glob(disk, pattern, onUnknown)
    } catch (thrown) {
      log.error({ discovery: 'file', glob: pattern, err: messageOf(thrown) }, 'Error expanding glob')
      return []
    }
  }

  /** Null if the file is unchanged. */
  const readIfChanged = (path: string): TargetGroup[] | null => {
    const { sizeBytes, modifiedMs } = disk.stat(path)
    if (sizeBytes > limits.configBytesMax)
      throw new PromhiveError('DISCOVERY', `${sizeBytes} bytes, limit ${limits.configBytesMax}`)
    const bytes = disk.read(path)
    const digest = sha256Hex(bytes)
    const format = /\.json$/i.test(path) ? 'json' : 'yaml'
    const groups = digest === digests.get(path) ? null : parseTargetGroups(bytes, format, (i) => `${path}:${i}`)
    digests.set(path, digest)
    metrics.fileTimes.set(owner, path, Math.floor(modifiedMs / 1000))
    if (groups === null) return null
    return groups.map((group) => ({ ...group, labels: withLabel(group.labels, '__meta_filepath', path) }))
  }

  /** Returns false if a temporary error has left something unread, so that a retry is needed. */
  const scanFiles = (emit: (groups: readonly TargetGroup[]) => void): boolean => {
    const startedMs = clock.monotonicMs()
    const changedGroups: TargetGroup[] = []
    // `isShortage` tells whether an error may be temporary. `trouble` shows a problem with a path on the status pages,
    // and null clears it.
    let isComplete = true

    const previouslyUnlisted = unlistedPaths
    unlistedPaths = new Set()
    const onUnknown = (path: string, thrown: unknown): void => {
      unlistedPaths.add(path)
      if (isShortage(thrown)) isComplete = false
      metrics.fileReadErrors.inc()
      trouble(path, messageOf(thrown))
      log.error({ discovery: 'file', path, err: messageOf(thrown) }, 'Error expanding glob')
    }
    const presentPaths = new Set(options.files.flatMap((pattern) => expandGlob(pattern, onUnknown)))
    for (const path of previouslyUnlisted) if (!unlistedPaths.has(path)) trouble(path, null)

    for (const path of presentPaths) {
      const oldCount = groupCounts.get(path) ?? 0
      try {
        const groups = readIfChanged(path)
        trouble(path, null)
        if (groups === null) continue
        appendAll(changedGroups, groups)
        appendAll(changedGroups, emptyGroups(path, { start: groups.length, end: oldCount }))
        groupCounts.set(path, groups.length)
      } catch (thrown) {
        if (isAbsent(thrown)) {
          presentPaths.delete(path) // deleted since the directory was listed
          continue
        }
        if (isShortage(thrown)) isComplete = false
        groupCounts.set(path, oldCount)
        metrics.fileReadErrors.inc()
        trouble(path, `cannot read ${path}: ${messageOf(thrown)}`)
        log.error({ discovery: 'file', path, err: messageOf(thrown) }, 'Error reading file')
      }
    }

    // Removes the groups of deleted files
    for (const [path, count] of groupCounts) {
      if (presentPaths.has(path)) continue
      const mayStillExist = [...unlistedPaths].some((unlistedPath) => isAtOrBelow(path, unlistedPath))
      if (mayStillExist) continue
      appendAll(changedGroups, emptyGroups(path, { start: 0, end: count }))
      groupCounts.delete(path)
      digests.delete(path)
      trouble(path, null)
      metrics.fileTimes.remove(owner, path)
    }

    metrics.fileScanDuration.observe((clock.monotonicMs() - startedMs) / 1000)
    emit(changedGroups)
    return isComplete
  }

  /**
   * Replaces all watches, because a directory may be new, or may have been deleted and created again, which its old
   * watch does not report.
   */
  const renewWatches = (onChange: () => void, onShortage: () => void): void => {
    for (const watch of watches.values()) watch.close()
    watches.clear()

    // The scan that follows reports the paths that cannot be examined
    const onUnknown = (_path: string, thrown: unknown): void => {
      if (isShortage(thrown)) onShortage()
    }
    const directories = new Set(options.files.flatMap((pattern) => expandGlob(directoryOf(pattern), onUnknown)))
    for (const directory of directories) {
      const watch = watcher.watch(directory, onChange, (reason, isTemporary) => {
        metrics.fileWatcherErrors.inc()
        log.error({ discovery: 'file', path: directory, err: reason }, 'Error watching directory')
        if (isTemporary) onShortage()
      })
      watches.set(directory, watch)
    }
  }

  return {
    start(emit) {
      let retryMs = retryMsMin
      let isRetrying = false
      const scheduleRetry = (): void => {
        if (isRetrying) return
        isRetrying = true
        roundTimer?.cancel()
        roundTimer = clock.after(Math.min(retryMs, options.refreshIntervalMs), runRound)
        retryMs = nextWaitMs(retryMs)
      }
      const scanOrRetry = (): void => {
        const isComplete = scanFiles(emit)
        if (!isComplete) scheduleRetry()
      }
      const onChange = (): void => {
        settleTimer ??= clock.after(settleMs, () => {
          settleTimer = null
          scanOrRetry()
        })
      }
      /** Renews the watches, reads all files, and schedules the next round. */
      const runRound = (): void => {
        roundTimer = clock.after(options.refreshIntervalMs, runRound)
        isRetrying = false
        renewWatches(onChange, scheduleRetry)
        scanOrRetry()
        if (!isRetrying) retryMs = retryMsMin
      }
      runRound()
    },
    stop() {
      roundTimer?.cancel()
      settleTimer?.cancel()
      for (const watch of watches.values()) watch.close()
      metrics.fileTimes.removeAll(owner)
    },
  }
}

const isAtOrBelow = (path: string, directory: string): boolean =>
  directory === '.' || directory === '/' || `${path}/`.startsWith(`${directory}/`)

/** Empty groups with the indexes in [start, end), which remove the groups that a file no longer contains. */
function emptyGroups(path: string, { start, end }: Readonly<{ start: number; end: number }>): TargetGroup[] {
  return Array.from({ length: Math.max(0, end - start) }, (_, i) => ({
    source: `${path}:${start + i}`,
    targets: [],
    labels: [],
  }))
}
