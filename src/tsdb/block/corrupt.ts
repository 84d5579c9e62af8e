import { messageOf, PromhiveError } from '../../base/errors.ts'

/** The error for a damaged file, with its name and the offset of the damage. */
export function corrupt(path: string, offset: number, why: string, cause?: unknown): PromhiveError {
  return new PromhiveError('STORAGE_CORRUPT', `cannot read ${path} at byte ${offset}: ${why}`, { file: path, offset }, cause)
}

/** Runs a decoder that does not know of files. Its errors become errors that name the file. */
export function decodeAt<T>(path: string, offset: number, decode: () => T): T {
  try {
    return decode()
  } catch (thrown) {
    if (thrown instanceof PromhiveError && thrown.code === 'DECODE') throw corrupt(path, offset, messageOf(thrown), thrown)
    throw thrown
  }
}

/** The file that an error or one of its causes blames, if it has wrong bytes, a bad sector, or is missing. Other errors may pass. */
export function damagedFileOf(thrown: unknown): string | null {
  if (!(thrown instanceof PromhiveError)) return null
  const { code, detail, cause } = thrown
  const file = detail['file'] ?? detail['path']
  const isDamage = code === 'STORAGE_CORRUPT' || code === 'NOT_FOUND' || detail['errno'] === 'EIO'
  return isDamage && typeof file === 'string' ? file : damagedFileOf(cause)
}
