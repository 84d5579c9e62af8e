import { statSync } from 'node:fs'
import { unlessAbsent } from '../../base/file-errors.ts'

/** Throws if the system cannot tell. Node's `existsSync` returns false for every error. */
export const pathExists = (path: string): boolean =>
  Boolean(unlessAbsent(() => statSync(path, { throwIfNoEntry: false })))
