// Target groups in files, which are read at the start, when a directory changes, and every refresh_interval. If a file
// is invalid, or it or its directory cannot be read, its last groups are kept; if it is deleted, they are removed.
// Source: prometheus discovery/file.
import { appendAll } from '../../../core/base/append-all.ts'
import { directoryOf } from '../../../core/ports/disk.ts'
import { hexOf, sha256 } from '../../../core/base/digests.ts'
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

const pattern = /^[^*]*(\*[^/]*)?\.(json|yml|yaml|JSON|YML|YAML)$/

const section = discoverySection('file', {
  fields: {
    files: alwaysPrinted(
      list(
        filePath({
          check: (name) => (pattern.test(name) ? null : `path name ${quote(name)} is not valid for file discovery`),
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

function open(options: FileDiscovery, _config: string, ports: DiscoveryPorts): Mechanism {
  const { clock, disk, log, metrics, trouble, watcher } = ports
  /** Identifies this section in `metrics.fileTimes`. */
  const owner = {}
  /** The number of groups in each file when it was last read successfully; 0 for a file that never was. */
  const known = new Map<string, number>()
  /**
   * Digests of the files whose groups have been emitted. Any change causes all files to be read again, and the digests
   * save parsing the unchanged ones, which costs much more than reading.
   */
  const digests = new Map<string, string>()
  const watches = new Map<string, Watch>()
  /** Starts the next `round`: the regular one, or a retry. */
  let timer: Timer | null = null
  /** Runs while a change of a directory waits for further changes. */
  let settle: Timer | null = null

  /** Paths that the last scan could not examine. */
  let unlisted = new Set<string>()

  const matching = (pattern: string, onUnknown: (path: string, thrown: unknown) => void): string[] => {
    try {
      return glob(disk, pattern, onUnknown)
    } catch (thrown) {
      log.error({ discovery: 'file', glob: pattern, err: messageOf(thrown) }, 'Error expanding glob')
      return []
    }
  }

  /** Null if the file is unchanged. */
  const read = (path: string): TargetGroup[] | null => {
    const { sizeBytes, modifiedMs } = disk.stat(path)
    if (sizeBytes > limits.configBytesMax)
      throw new PromhiveError('DISCOVERY', `${sizeBytes} bytes, limit ${limits.configBytesMax}`)
    const bytes = disk.read(path)
    const digest = hexOf(sha256(bytes))
    const format = /\.json$/i.test(path) ? 'json' : 'yaml'
    const groups = digest === digests.get(path) ? null : parseTargetGroups(bytes, format, (i) => `${path}:${i}`)
    digests.set(path, digest)
    metrics.fileTimes.set(owner, path, Math.floor(modifiedMs / 1000))
    return groups?.map((group) => ({ ...group, labels: withLabel(group.labels, '__meta_filepath', path) })) ?? null
  }

  /** Returns false if a temporary error has left something unread, so that a retry is needed. */
  const readAll = (emit: (groups: readonly TargetGroup[]) => void): boolean => {
    const started = clock.monotonicMs()
    const out: TargetGroup[] = []
    // Below, `isShortage` tells whether an error may be temporary, and `trouble(path, null)` clears the problem that
    // status pages show for a path.
    let isComplete = true
    const unlistedBefore = unlisted
    unlisted = new Set()
    const onUnknown = (path: string, thrown: unknown): void => {
      unlisted.add(path)
      isComplete &&= !isShortage(thrown)
      metrics.fileReadErrors.inc()
      trouble(path, messageOf(thrown))
      log.error({ discovery: 'file', path, err: messageOf(thrown) }, 'Error expanding glob')
    }
    const present = new Set(options.files.flatMap((pattern) => matching(pattern, onUnknown)))
    for (const path of unlistedBefore) if (!unlisted.has(path)) trouble(path, null)
    for (const path of present) {
      const before = known.get(path) ?? 0
      try {
        const groups = read(path)
        trouble(path, null)
        if (groups === null) continue
        appendAll(out, groups)
        appendAll(out, removed(path, groups.length, before))
        known.set(path, groups.length)
      } catch (thrown) {
        if (isAbsent(thrown)) {
          present.delete(path) // deleted since the directory was listed
          continue
        }
        isComplete &&= !isShortage(thrown)
        known.set(path, before)
        metrics.fileReadErrors.inc()
        trouble(path, `cannot read ${path}: ${messageOf(thrown)}`)
        log.error({ discovery: 'file', path, err: messageOf(thrown) }, 'Error reading file')
      }
    }
    for (const [path, count] of known) {
      if (present.has(path) || [...unlisted].some((top) => isAtOrBelow(path, top))) continue
      appendAll(out, removed(path, 0, count))
      known.delete(path)
      digests.delete(path)
      trouble(path, null)
      metrics.fileTimes.remove(owner, path)
    }
    metrics.fileScanDuration.observe((clock.monotonicMs() - started) / 1000)
    emit(out)
    return isComplete
  }

  /**
   * Replaces all watches, because a directory may be new, or may have been deleted and created again, which its old
   * watch does not report.
   */
  const watchAll = (changed: () => void, onShortage: () => void): void => {
    for (const watch of watches.values()) watch.close()
    watches.clear()
    // The scan that follows reports the paths that cannot be examined
    for (const directory of new Set(
      options.files.flatMap((pattern) =>
        matching(directoryOf(pattern), (_, thrown) => isShortage(thrown) && onShortage()),
      ),
    )) {
      const watch = watcher.watch(directory, changed, (why, mayPass) => {
        metrics.fileWatcherErrors.inc()
        log.error({ discovery: 'file', path: directory, err: why }, 'Error watching directory')
        if (mayPass) onShortage()
      })
      watches.set(directory, watch)
    }
  }

  return {
    start(emit) {
      let retryMs = retryMsMin
      let isRetrying = false
      const retry = (): void => {
        if (isRetrying) return
        isRetrying = true
        timer?.cancel()
        timer = clock.after(Math.min(retryMs, options.refreshIntervalMs), round)
        retryMs = nextWaitMs(retryMs)
      }
      const changed = (): void => {
        settle ??= clock.after(settleMs, () => {
          settle = null
          if (!readAll(emit)) retry()
        })
      }
      /** Renews the watches, reads all files, and schedules the next round. */
      const round = (): void => {
        timer = clock.after(options.refreshIntervalMs, round)
        isRetrying = false
        watchAll(changed, retry)
        if (!readAll(emit)) retry()
        if (!isRetrying) retryMs = retryMsMin
      }
      round()
    },
    stop() {
      timer?.cancel()
      settle?.cancel()
      for (const watch of watches.values()) watch.close()
      metrics.fileTimes.removeAll(owner)
    },
  }
}

const isAtOrBelow = (path: string, top: string): boolean =>
  top === '.' || top === '/' || `${path}/`.startsWith(`${top}/`)

/**
 * Empty groups, which remove the groups that a file no longer contains. They have the indexes `from` up to, but not
 * including, `to`.
 */
function removed(path: string, from: number, to: number): TargetGroup[] {
  return Array.from({ length: Math.max(0, to - from) }, (_, i) => ({
    source: `${path}:${from + i}`,
    targets: [],
    labels: [],
  }))
}
