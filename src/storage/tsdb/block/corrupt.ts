// Creates and recognizes the errors for damaged files of the storage.
import { messageOf, PromhiveError } from '../../../core/base/errors.ts'

/** The offset for damage at the start of a file, or to the file as a whole. */
export const fileStart = 0

/** The error for a damaged file, with its name and the offset of the damage. */
export function corrupt(path: string, offset: number, why: string, cause?: unknown): PromhiveError {
  return new PromhiveError(
    'STORAGE_CORRUPT',
    `cannot read ${path} at byte ${offset}: ${why}`,
    { file: path, offset },
    cause,
  )
}

/** Runs a decoder that does not know of files. Its errors become errors that name the file. */
export function decodeAt<T>(path: string, offset: number, decode: () => T): T {
  try {
    return decode()
  } catch (thrown) {
    if (thrown instanceof PromhiveError && thrown.code === 'DECODE')
      throw corrupt(path, offset, messageOf(thrown), thrown)
    throw thrown
  }
}

/** Whether a read failed for good: wrong bytes, a bad sector, or a missing file. Other errors may be temporary. */
export function isDamage(thrown: unknown): thrown is PromhiveError {
  return (
    thrown instanceof PromhiveError &&
    (thrown.code === 'STORAGE_CORRUPT' || thrown.code === 'NOT_FOUND' || thrown.detail['errno'] === 'EIO')
  )
}

/** The file that an error or one of its causes reports as damaged. */
export function damagedFileOf(thrown: unknown): string | null {
  if (!(thrown instanceof PromhiveError)) return null
  const { detail, cause } = thrown
  const file = detail['file'] ?? detail['path']
  return isDamage(thrown) && typeof file === 'string' ? file : damagedFileOf(cause)
}
