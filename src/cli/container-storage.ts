// Warns if a server in one of Promhive's images keeps its data where it would be lost with the container.
import { existsSync, readFileSync, realpathSync } from 'node:fs'
import { dirname, resolve } from 'node:path'
import { unlessUnusable } from '../core/base/file-errors.ts'
import type { Logger } from '../core/base/logger.ts'

/** @param path of the data, which need not exist yet. */
export function warnOfTemporaryStorage(path: string, logger: Logger): void {
  // Set by the Dockerfile. Other containers, such as those of LXC, may last as long as a machine
  if (process.env['PROMHIVE_CONTAINER'] !== '1') return
  let existing = resolve(path)
  while (!existsSync(existing)) existing = dirname(existing)
  // `unlessUnusable` gives null if a file cannot be read, so there is no warning then
  const storage = unlessUnusable(() =>
    temporaryStorage(realpathSync(existing), readFileSync('/proc/self/mountinfo', 'utf8')),
  )
  if (storage !== null)
    logger.warn(
      { path: resolve(path), storage },
      'The data will be lost with this container: mount a named or persistent volume for it',
    )
}

/** Captures three fields of a line in mountinfo: the mounted directory, the mount point, and the file system's type. */
const mountLine = /^\S+ \S+ \S+ (\S+) (\S+) .*? - (\S+)/gm

/** mountinfo writes spaces and some other characters in octal, such as \040. */
function unescapeOctal(text: string): string {
  return text.replace(/\\([0-7]{3})/g, (_, octal: string) => String.fromCharCode(parseInt(octal, 8)))
}

/**
 * The kind of storage that holds a path, if it does not outlast the container; otherwise null.
 * @param path absolute and without symbolic links.
 * @param mountinfo the text of /proc/self/mountinfo; see proc_pid_mountinfo(5).
 */
export function temporaryStorage(path: string, mountinfo: string): string | null {
  // Finds the mount with the longest mount point that contains the path
  let mount = { source: '', mountPoint: '/', type: '' }
  for (const [, source, escaped, type] of mountinfo.matchAll(mountLine)) {
    const mountPoint = unescapeOctal(escaped!)
    const containsPath = `${path}/`.startsWith(`${mountPoint}/`)
    if (containsPath && mountPoint.length >= mount.mountPoint.length)
      mount = { source: source!, mountPoint, type: type! }
  }

  if (mount.mountPoint === '/') return "the container's own files"
  if (mount.type === 'tmpfs') return 'memory'
  if (/\/kubernetes\.io~empty-dir\//.test(mount.source)) return 'an emptyDir volume'
  // A container engine creates such a volume for the image's VOLUME if nothing is mounted there. The next container
  // gets a new one
  if (/\/volumes\/[0-9a-f]{64}(\/_data)?$/.test(mount.source)) return 'an anonymous volume'
  return null
}
