// Classifies errors of the file system. Only an absent or damaged file may be treated as missing, or be replaced. An
// inaccessible file may be intact.
//
// - absent: ENOENT, or ENOTDIR for a path that leads through a file.
// - damaged: EIO, EISDIR, ELOOP, ENAMETOOLONG, or an error of a decoder. The file is unusable.
// - inaccessible, denied: EACCES, EPERM, EROFS. This lasts until somebody changes the permissions.
// - inaccessible, shortage: EMFILE, ENOMEM and all other system errors. The next attempt may succeed.
import { PromhiveError } from './errors.ts'

/** The name of the system's error, such as `EMFILE`, from an error of Node or of a disk; '' for other errors. */
export function errnoOf(thrown: unknown): string {
  // `instanceof` cannot be used, because an error that comes from another thread has lost its class
  const { code, detail } = (thrown ?? {}) as Readonly<{ code?: unknown; detail?: Readonly<{ errno?: unknown }> }>
  const errno = detail?.errno ?? code
  return typeof errno === 'string' && /^E[A-Z0-9]+$/.test(errno) ? errno : ''
}

export function isAbsent(thrown: unknown): boolean {
  if (thrown instanceof PromhiveError && thrown.code === 'NOT_FOUND') return true
  return ['ENOENT', 'ENOTDIR'].includes(errnoOf(thrown))
}

export const isDenied = (thrown: unknown): boolean => ['EACCES', 'EPERM', 'EROFS'].includes(errnoOf(thrown))

/** Whether the file may be there and intact. Nothing may be set aside, replaced or deleted because of such an error. */
export const isInaccessible = (thrown: unknown): boolean => !isAbsent(thrown) && !isDamaged(thrown)

function isDamaged(thrown: unknown): boolean {
  const errno = errnoOf(thrown)
  const isSystemError = errno !== ''
  return !isSystemError || ['EIO', 'EISDIR', 'ELOOP', 'ENAMETOOLONG'].includes(errno)
}

/** Whether the error may be temporary. Such a failure must not be cached. */
export const isShortage = (thrown: unknown): boolean => isInaccessible(thrown) && !isDenied(thrown)

/** The result of `read`, or null if its file is absent. */
export const unlessAbsent = <T>(read: () => T): T | null => nullOnError(isAbsent, read)

/**
 * For files that the program can do without: the result of `read`, or null if its file is absent, damaged or denied.
 */
export const unlessUnusable = <T>(read: () => T): T | null => nullOnError((thrown) => !isShortage(thrown), read)

function nullOnError<T>(isExpected: (thrown: unknown) => boolean, read: () => T): T | null {
  try {
    return read()
  } catch (thrown) {
    if (isExpected(thrown)) return null
    throw thrown
  }
}
