// What `promhive notify` and `promhive user` have changed in a hive. Nodes send this as JSON, and each keeps the part
// that it has applied in a file beside its configuration. src/config/shared-changes.ts merges it.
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

export type SharedUser = Readonly<{
  name: string
  /** The version of the user's last removal; 0 for none. The other fields are from commands that knew of it. */
  removed: number
  /** The version of `user add`; 0 for none. */
  added: number
  /** Null if no command has set it. `hash` is of bcrypt, or a token's SHA-256. `isSecret` is as for a file. */
  password: Readonly<{ version: number; hash: string; isSecret: boolean }> | null
  role: Readonly<{ version: number; name: string }> | null
}>

export type SharedChanges = Readonly<{ files: readonly SharedFile[]; users: readonly SharedUser[] }>

/** The result of `promhive tool take-changes` for the changes with this digest. No problem quotes a file. */
export type TakenChanges = Readonly<{ digest: string; problems: readonly string[] }>

export const noChanges: SharedChanges = { files: [], users: [] }

export const encodeChanges = (changes: SharedChanges): string => `${JSON.stringify(changes, null, 2)}\n`

/** Checks every field, because root acts on them. @param source names the text in the error, which never quotes it. */
export function decodeChanges(text: string, source: string): SharedChanges {
  try {
    const { files, users } = JSON.parse(text) as SharedChanges
    if (files.every(isFile) && users.every(isUser)) return { files, users }
  } catch {
    // Reported below
  }
  throw new PromhiveError('CONFIG_INVALID', `${source} is damaged`)
}

const isVersion = (value: number): boolean => Number.isSafeInteger(value) && value >= 0

export const isTokenHash = (hash: string): boolean => /^[0-9a-f]{64}$/.test(hash)
const isHash = (hash: string): boolean => /^\$2[\w$./]+$/.test(hash) || isTokenHash(hash)

const isFile = ({ path, text, isSecret, edits }: SharedFile): boolean =>
  typeof path === 'string' &&
  typeof text === 'string' &&
  typeof isSecret === 'boolean' &&
  edits.every(({ version, replaced }) => isVersion(version) && (replaced === null || typeof replaced === 'string'))

const isUser = ({ name, removed, added, password, role }: SharedUser): boolean =>
  typeof name === 'string' &&
  isVersion(removed) &&
  isVersion(added) &&
  (password === null || (isVersion(password.version) && isHash(password.hash))) &&
  (role === null ? added === 0 : isVersion(role.version) && typeof role.name === 'string')
