// The .gitignore of an installation: which paths it must cover, and its text.
import { readFileSync } from 'node:fs'
import { basename, isAbsolute, join, relative, resolve } from 'node:path'
import {
  accessFileName,
  formerNamesMarker,
  localDirectory,
  removedSuffix,
  secretsDirectory,
  secretSuffix,
  selfScrapePasswordFile,
  sharedChangesFile,
  sharedMarker,
  variablesFileName,
  webFileName,
} from '../../config/init-layout.ts'
import type { ServeFlags } from '../../config/serve-flags.ts'
import { unlessAbsent, unlessUnusable } from '../../core/base/file-errors.ts'
import { decodeText } from '../../core/base/text-file.ts'
import { replaceFiles, type FileChange } from '../../core/ports/node/files/replace-files.ts'

export const ignoreFileName = '.gitignore'

/** Also covers the secret of a hive, those of checks, and the copies that editors make of them. */
const secretPattern = `*${secretSuffix}*`

const usualLines = `# Secrets of Promhive. A backup has them
${secretPattern}
/${secretsDirectory}/
/${webFileName}
/${accessFileName}
/${selfScrapePasswordFile}
/${variablesFileName}
/${sharedChangesFile}

# Its data, and what belongs to one machine
/data/
/${localDirectory}/
*${removedSuffix}
${sharedMarker}
${formerNamesMarker}
.*draft*
`

const readIfPresent = (path: string): Uint8Array | null => unlessAbsent(() => readFileSync(path))

const linesOf = (text: string): string[] => text.split(/\r\n?|\n/).map((line) => line.trim())

/** Whether the text is that of a directory whose commands keep secrets out of git. */
const coversSecrets = (text: string): boolean => linesOf(text).includes(secretPattern)

export function isPreparedForGit(directory: string): boolean {
  const bytes = unlessUnusable(() => readFileSync(join(directory, ignoreFileName)))
  return bytes !== null && coversSecrets(decodeText(bytes))
}

/**
 * Adds the lines that a .gitignore lacks. The usual ones are added only once, so the user may remove some.
 * @param paths absolute paths to ignore. Those outside the directory are left out.
 */
export function withIgnored(text: string, directory: string, paths: readonly string[]): string {
  const lineEnd = /\r\n/.test(text) ? '\r\n' : '\n'
  const append = (before: string, lines: string): string =>
    before + (before === '' || before.endsWith('\n') ? '' : lineEnd) + lines.replaceAll('\n', lineEnd)

  let result = coversSecrets(text) ? text : append(text, text === '' ? usualLines : `\n${usualLines}`)
  for (const path of paths.map((absolutePath) => relative(directory, absolutePath))) {
    if (path === '' || /^\.\.(\/|$)/.test(path) || isAbsolute(path) || basename(path).includes(secretSuffix)) continue
    const pattern = `/${path.replace(/[\\*?[\] ]/g, '\\$&')}`
    const covers = (line: string): boolean =>
      line.startsWith('/') && `${pattern}/`.startsWith(line.endsWith('/') ? line : `${line}/`)
    if (![...linesOf(usualLines), ...linesOf(result)].some(covers)) result = append(result, `${pattern}\n`)
  }
  return result
}

/** Null if the directory's .gitignore covers everything. */
export function ignoreChange(directory: string, paths: readonly string[]): FileChange | null {
  const path = join(directory, ignoreFileName)
  const before = readIfPresent(path)
  const oldText = before === null ? '' : decodeText(before)
  const text = withIgnored(oldText, directory, paths)
  return text === oldText ? null : { path, before, text, permissions: { mode: 0o644 } }
}

/** Keeps further files out of git, such as a password that the user has given as a file. */
export function ignoreAlso(directory: string, paths: readonly (string | undefined)[]): void {
  const absolutePaths = paths.flatMap((path) => (path === undefined ? [] : [resolve(path)]))
  const change = isPreparedForGit(directory) ? ignoreChange(directory, absolutePaths) : null
  if (change !== null) replaceFiles([change])
}

/** The flags whose files and directories have secrets or data. */
const privateFlags = [
  'web.config.file',
  'alertmanager.web.config.file',
  'pushgateway.web.config.file',
  'web.access.file',
  'objstore.config-file',
  'kubernetes.monitors.kubeconfig-file',
  'cluster.secret-file',
  'config.fallback-path',
  'alertmanager.storage.path',
  'pushgateway.persistence.file',
] as const

export const dataPathOf = (flags: ServeFlags): string =>
  flags.agent ? flags['storage.agent.path'] : flags['storage.tsdb.path']

/** The absolute paths of a server's data, and of the files with secrets that its flags name. */
export function privatePathsOf(flags: ServeFlags, workingDirectory: string): string[] {
  const values = [dataPathOf(flags), ...privateFlags.map((name) => flags[name])]
  return values.filter((value) => value !== '').map((value) => resolve(workingDirectory, value))
}
