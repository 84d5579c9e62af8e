// The file in which `promhive init` stores the server's flags, for `promhive start` and for the tools. Each line is one
// flag and is taken literally, so no value needs quotes.
import { statSync } from 'node:fs'
import { startFile } from '../../config/init-layout.ts'

export { startFile }

/** The flags that decide who may log in. */
export const loginFlags = [
  'web.config.file',
  'alertmanager.web.config.file',
  'pushgateway.web.config.file',
  'web.access.file',
  'web.access.except-separate-listeners',
] as const

/** A connection to this socket makes `promhive start` restart, and so read `startFile` again. */
export const restartSocketOf = (dataDirectory: string): string => `${dataDirectory}/restart.sock`

const rootUid = 0

/**
 * Whether the file belongs to neither this user nor root. Such a file is not trusted: its flags could expose a server,
 * or send a tool to another one.
 */
export function isOfOtherUser(path: string, uid = process.getuid?.()): boolean {
  const ownerUid = statSync(path, { throwIfNoEntry: false })?.uid
  // The file is missing, or the system has no user ids
  if (ownerUid === undefined || uid === undefined) return false
  return ownerUid !== uid && ownerUid !== rootUid
}

export function startFileText(flags: readonly string[]): string {
  return `# The flags of "promhive start", one on each line, without quotes. They apply at the next start.
# "promhive serve --help" lists all flags.

${flags.join('\n')}

# To allow the deletion of samples:
# --web.enable-admin-api
`
}

export function flagsIn(text: string): string[] {
  return text
    .split(/\r\n?|\n/)
    .map((line) => line.trim())
    .filter((line) => line !== '' && !line.startsWith('#'))
}

/** Why a server must not start with the flags of the file, although they may be valid; or null. */
export function flagsProblem(flags: readonly string[]): string | null {
  if (flags.length === 0) return `${startFile} has no flags, so the server would have no password and no Alertmanager`
  // A value such as `Team #1` has no comment
  const commented = flags.find((flag) => /\s#(?!\d)/.test(flag))
  if (commented === undefined) return null
  return `in ${startFile}, the comment after --${flagName(commented)} would be part of its value: give it a line of its own`
}

/** Adds flags after the last one in the text of the file, with the same line ends. */
export function withAddedFlags(text: string, flags: readonly string[]): string {
  const lineEnd = /\r\n?/.exec(text)?.[0] ?? '\n'
  const lastFlag = Array.from(text.matchAll(/^[ \t]*[^#\s].*$/gm)).at(-1)
  if (lastFlag === undefined) return flags.map((flag) => flag + lineEnd).join('') + text
  const end = lastFlag.index + lastFlag[0].length
  return text.slice(0, end) + flags.map((flag) => lineEnd + flag).join('') + text.slice(end)
}

/** Puts flags into the text of the file, in place of those with the same names. */
export function withReplacedFlags(text: string, flags: readonly string[]): string {
  const names = new Set(flags.map((flag) => flagName(flag)))
  const others = text.replace(/^[ \t]*--.*(\r\n?|\n)?/gm, (line) => (names.has(flagName(line.trim())) ? '' : line))
  return withAddedFlags(others, flags)
}

/** The name in `--name`, `--no-name` or `--name=value`; null for any other word. */
export const flagName = (word: string): string | null => /^--(?:no-)?([^=]+)/.exec(word)?.[1] ?? null

/** The flags of the file, except those that the command line has too, followed by the command line. */
export function withOverrides(fileFlags: readonly string[], commandLine: readonly string[]): string[] {
  const overriddenNames = new Set(commandLine.flatMap((word) => flagName(word) ?? []))
  return [...fileFlags.filter((word) => !overriddenNames.has(flagName(word) ?? '')), ...commandLine]
}
