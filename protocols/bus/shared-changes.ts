// What `promhive notify` has changed in a hive. Nodes send this as JSON, and each keeps the part that it has applied in
// a file beside its configuration. src/config/shared-changes.ts has the rules by which they merge it.
//
// A version is the time of a command in milliseconds, raised above the versions that its node knows.
import { PromhiveError } from '../../src/core/base/errors.ts'

export type FileEdit = Readonly<{
  version: number
  /**
   * The SHA-256 of the text that the command has replaced; '' if it has created the file. Null once the file was edited
   * by hand, because its later texts then contain more than the work of commands.
   */
  replaced: string | null
}>

export type SharedFile = Readonly<{
  /** Relative to the directory of the installation. */
  path: string
  /** As the last of `edits` has left it. */
  text: string
  /** False if every user of the command's machine may read the file. */
  isSecret: boolean
  edits: readonly FileEdit[]
}>

export type SharedChanges = Readonly<{ files: readonly SharedFile[] }>

/** The result of `promhive tool take-changes` for the changes with this digest. No problem quotes a file. */
export type TakenChanges = Readonly<{ digest: string; problems: readonly string[] }>

export const noChanges: SharedChanges = { files: [] }

export const encodeChanges = (changes: SharedChanges): string => `${JSON.stringify(changes, null, 2)}\n`

/** Checks every field, because root acts on them. @param source names the text in the error, which never quotes it. */
export function decodeChanges(text: string, source: string): SharedChanges {
  try {
    const { files } = JSON.parse(text) as SharedChanges
    if (files.every(isFile)) return { files }
  } catch {
    // Reported below
  }
  throw new PromhiveError('CONFIG_INVALID', `${source} is damaged`)
}

const isVersion = (value: number): boolean => Number.isSafeInteger(value) && value >= 0

const isFile = ({ path, text, isSecret, edits }: SharedFile): boolean =>
  typeof path === 'string' &&
  typeof text === 'string' &&
  typeof isSecret === 'boolean' &&
  edits.every(({ version, replaced }) => isVersion(version) && (replaced === null || typeof replaced === 'string'))
