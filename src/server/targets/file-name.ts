// The names of the files of an added target.
import { hash } from 'node:crypto'
import { dirname, join } from 'node:path'
import { secretSuffix, targetDirectories } from '../../config/init-layout.ts'

/** The lengths of the two parts of a target file's name. */
const readableNameLengthMax = 80
const hashLength = 6

/**
 * The letters and digits of the instance, and a hash, which keeps instances apart that differ only otherwise.
 * @param attempt above 1 if a target that once had this name still has the file.
 */
export function fileNameFor(instance: string, attempt = 1): string {
  const words = instance.replace(/^https?:\/\//, '').match(/[a-z\d]+/gi) ?? ['target']
  const readableName = words.join('-').slice(0, readableNameLengthMax)
  const suffix = attempt === 1 ? '' : `_${attempt}`
  return `${readableName}-${hash('sha256', instance).slice(0, hashLength)}${suffix}.yml`
}

/** The name of a target's file or tombstone, as it would be after the first attempt of `fileNameFor`. */
export const firstFileName = (name: string): string => name.replace(/_\d+(?=\.yml)/, '')

/** The file with the secrets of the check in this file. */
export const secretFileOf = (targetFile: string): string => targetFile.replace(/(?:\.yml)?$/, secretSuffix)

/** @param name as in the label of a check. */
export const secretFilePath = (configFile: string, name: string): string =>
  join(dirname(configFile), targetDirectories.checks, name)
