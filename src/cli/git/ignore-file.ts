// The .gitignore of an installation: which paths it must cover, and its text.
import { readFileSync } from 'node:fs'
import { isAbsolute, join, relative, resolve } from 'node:path'
import {
  accessFileName,
  formerNamesMarker,
  localDirectory,
  removedSuffix,
  secretsDirectory,
  secretSuffix,
  sharedChangesFile,
  sharedMarker,
  statusPageBucketFile,
  variablesFileName,
  webFileName,
} from '../../config/init-layout.ts'
import type { ServeFlags } from '../../config/serve-flags.ts'
import { unlessAbsent, unlessUnusable } from '../../core/base/file-errors.ts'
import { decodeText } from '../../core/base/text-file.ts'
import { replaceFiles, type FileChange } from '../../core/ports/node/files/replace-files.ts'

export const ignoreFileName = '.gitignore'

/** Also covers the secret of a hive, and those of checks. */
const secretPattern = `*${secretSuffix}`

/**
 * The second pattern is for the copies that editors make, and leaves out rules such as `vault.secrets-expiry.yml`.
 * No command learns where the user saves a printed token, so the names that the manual uses are listed too.
 */
const usualLines = `# Secrets of Promhive. A backup has them
${secretPattern}
${secretPattern}[.~#]*
*.token
*.password
*.key
/${secretsDirectory}/
/${webFileName}
/${accessFileName}
/bucket.yml
/${statusPageBucketFile}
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
  for (const path of paths.map((absolutePath) => relative(directory, absolutePath)))
    if (needsLine(result, path)) result = append(result, `${patternOf(path)}\n`)
  return result
}

const patternOf = (path: string): string => `/${path.replace(/[\\*?[\] ]/g, '\\$&')}`

/** @param path relative to the directory of the .gitignore that has this text. */
function needsLine(text: string, path: string): boolean {
  if (path === '' || /^\.\.(\/|$)/.test(path) || isAbsolute(path)) return false
  const covers = (line: string): boolean => {
    if (/^\*\.\w+$/.test(line)) return path.endsWith(line.slice(1))
    return line.startsWith('/') && `${patternOf(path)}/`.startsWith(line.endsWith('/') ? line : `${line}/`)
  }
  return ![...linesOf(usualLines), ...linesOf(text)].some(covers)
}

/** Those of the absolute paths in the directory for which its .gitignore has no line. */
export function notIgnored(directory: string, paths: readonly string[]): string[] {
  const text = decodeText(readIfPresent(join(directory, ignoreFileName)) ?? new Uint8Array())
  return paths.filter((path) => needsLine(text, relative(directory, path)))
}

/** Null if the directory's .gitignore covers everything. */
export function ignoreChange(directory: string, paths: readonly string[]): FileChange | null {
  const path = join(directory, ignoreFileName)
  const before = readIfPresent(path)
  const oldText = before === null ? '' : decodeText(before)
  const text = withIgnored(oldText, directory, paths)
  return text === oldText ? null : { path, before, text, permissions: { mode: 0o644 } }
}

/**
 * Keeps further files out of git, such as a password that the user has given as a file. Commands call this before they
 * try that password, because its file stays in the directory if they fail.
 */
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
  'status-page.bucket-file',
  'cluster.secret-file',
  'cluster.password-file',
  'cluster.nats-credentials',
  'cluster.nats-password-file',
  'cluster.nats-key',
  'config.fallback-path',
  'alertmanager.storage.path',
  'pushgateway.persistence.file',
] as const

export const dataPathOf = (flags: ServeFlags): string =>
  flags.agent ? flags['storage.agent.path'] : flags['storage.tsdb.path']

/** The absolute paths of a server's data, and of the files with secrets that its flags name. */
export function privatePathsOf(flags: ServeFlags, workingDirectory: string): string[] {
  const values = [dataPathOf(flags), ...privateFlags.flatMap((name) => flags[name])]
  return values.filter((value) => value !== '').map((value) => resolve(workingDirectory, value))
}
