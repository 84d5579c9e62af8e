// What an error of the file system says about a file. Code that goes on without a file, or replaces it, needs evidence:
//
//   absent         ENOENT, or ENOTDIR for a path that leads through a file       there is no such file
//   damaged        EIO, EISDIR, ELOOP, or an error of a decoder                  it is there, and of no use
//   inaccessible   denied: EACCES, EPERM, EROFS                                  nothing; this lasts until somebody changes permissions
//                  shortage: EMFILE, ENOMEM and all others                       nothing; the next attempt may succeed
import { PromhiveError } from './errors.ts'

/** The name of the system's error, such as `EMFILE`, from an error of Node or of a disk; '' for other errors. */
export function errnoOf(thrown: unknown): string {
  // Not by `instanceof`, because the error of another thread has lost its class
  const { code, detail } = (thrown ?? {}) as Readonly<{ code?: unknown; detail?: Readonly<{ errno?: unknown }> }>
  const errno = detail?.errno ?? code
  return typeof errno === 'string' && /^E[A-Z0-9]+$/.test(errno) ? errno : ''
}

export function isAbsent(thrown: unknown): boolean {
  return (
    (thrown instanceof PromhiveError && thrown.code === 'NOT_FOUND') || ['ENOENT', 'ENOTDIR'].includes(errnoOf(thrown))
  )
}

export const isDenied = (thrown: unknown): boolean => ['EACCES', 'EPERM', 'EROFS'].includes(errnoOf(thrown))

/** Whether the file may be there and intact. Nothing may be set aside, replaced or deleted because of such an error. */
export const isInaccessible = (thrown: unknown): boolean =>
  !isAbsent(thrown) && !['', 'EIO', 'EISDIR', 'ELOOP', 'ENAMETOOLONG'].includes(errnoOf(thrown))

/** Whether the error may pass by itself, so that nothing may be remembered of it. */
export const isShortage = (thrown: unknown): boolean => isInaccessible(thrown) && !isDenied(thrown)

/** The result of `read`, or null if its file is absent. */
export const unlessAbsent = <T>(read: () => T): T | null => unless(isAbsent, read)

/**
 * For files that the program can do without: the result of `read`, or null if its file is absent, damaged or denied.
 */
export const ifUsable = <T>(read: () => T): T | null => unless((thrown) => !isShortage(thrown), read)

function unless<T>(isExpected: (thrown: unknown) => boolean, read: () => T): T | null {
  try {
    return read()
  } catch (thrown) {
    if (isExpected(thrown)) return null
    throw thrown
  }
}
