// Reads the flags of this machine's service. They are the variable ARGS in a systemd environment file (`flagsFile`).
import type { ConfigFiles } from '../../config/config-files.ts'
import { decodeEnvironmentFile, type EnvironmentFile } from './environment-file.ts'
import { flagsFile } from './setup.ts'
import { splitWords } from './systemd-words.ts'

type Files = Pick<ConfigFiles, 'readFile'>

/** Empty if the file does not exist, or if this user may not read it. */
export function readEnvironmentFile(path: string, files: Files): EnvironmentFile {
  try {
    return decodeEnvironmentFile(files.readFile(path))
  } catch {
    return { variables: new Map(), mistakes: [] }
  }
}

/** The variables in `flagsFile` alone. service-environment.ts adds the variables from the unit's other files. */
export const serviceVariables = (files: Files): ReadonlyMap<string, string> =>
  readEnvironmentFile(flagsFile, files).variables

/** The words of $ARGS. Null if there is no service, or if this user may not read its flags. */
export function serviceArguments(files: Files): string[] | null {
  const value = serviceVariables(files).get('ARGS')
  return value === undefined ? null : splitWords(value)
}
