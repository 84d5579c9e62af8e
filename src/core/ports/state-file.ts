// Small JSON files that are replaced atomically, and have a CRC-32C.
import { utf8Bytes, utf8Text } from '../base/bytes.ts'
import { crc32c } from '../base/crc32c.ts'
import { messageOf } from '../base/errors.ts'
import { isInaccessible } from '../base/file-errors.ts'
import { failure, success, type Result } from '../base/result.ts'
import type { Shape } from '../base/shape.ts'
import { directoryOf, replaceFile, replaceFileAsync, type Disk } from './disk.ts'

/** A new kind of file needs only `shape`. The other fields exist to describe formats that were already released. */
export type StateFormat<T> = Readonly<{
  /** Validates the parsed JSON, and returns it as a T. */
  shape: Shape<T>
  /** The text that the checksum covers; by default, all other fields as JSON. */
  checked?: (state: T) => string
  /** The name of the field with the checksum. Default: `check`. */
  checkKey?: string
  /** Whether this state is accepted without a checksum. */
  mayLackCheck?: (state: T) => boolean
}>

export function writeState<T extends object>(disk: Disk, path: string, format: StateFormat<T>, state: T): void {
  replaceFile(disk, path, encodeState(format, state))
}

/** Like `writeState`, without blocking the thread for the syncs. */
export async function writeStateAsync<T extends object>(
  disk: Disk,
  path: string,
  format: StateFormat<T>,
  state: T,
): Promise<void> {
  await replaceFileAsync(disk, { path, draft: `${path}.tmp` }, (file) => file.write(encodeState(format, state), 0))
  await disk.syncNames(directoryOf(path))
}

function encodeState<T extends object>(format: StateFormat<T>, state: T): Uint8Array {
  const { checked = JSON.stringify, checkKey = 'check' } = format
  const checksum = crc32c(utf8Bytes(checked(state)))
  return utf8Bytes(JSON.stringify({ ...state, [checkKey]: checksum }) + '\n')
}

/** The path by which errors of a `Shape` name the whole document. */
const rootPath = ''

/** The value is null if the file is missing. A damaged file gives a problem; an inaccessible one throws. */
export function readState<T extends object>(disk: Disk, path: string, format: StateFormat<T>): Result<T | null> {
  if (!disk.exists(path)) return success(null)
  try {
    const document = JSON.parse(utf8Text(disk.read(path))) as Record<string, unknown>
    const { [format.checkKey ?? 'check']: checksum, ...fields } = document
    const state = format.shape(fields, rootPath)
    if (checksum === undefined && format.mayLackCheck?.(state) === true) return success(state)

    const checkedText = format.checked?.(state) ?? JSON.stringify(fields)
    return checksum === crc32c(utf8Bytes(checkedText)) ? success(state) : failure('checksum does not match')
  } catch (thrown) {
    if (isInaccessible(thrown)) throw thrown
    return failure(messageOf(thrown))
  }
}
