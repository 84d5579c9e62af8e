// The file in which `promhive init` stores the server's flags, for `promhive start` and for the tools. Each line is one
// flag and is taken literally, so no value needs quotes.
import { statSync } from 'node:fs'

/** The service's file has another name, so that root cannot start a second server on its data by accident. */
export const startFile = 'promhive.flags'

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

# To allow backups, and the deletion of samples:
# --web.enable-admin-api
`
}

export function flagsIn(text: string): string[] {
  return text
    .split('\n')
    .map((line) => line.trim())
    .filter((line) => line !== '' && !line.startsWith('#'))
}

/** The name in `--name`, `--no-name` or `--name=value`; null for any other word. */
export const flagName = (word: string): string | null => /^--(?:no-)?([^=]+)/.exec(word)?.[1] ?? null

/** The flags of the file, except those that the command line has too, followed by the command line. */
export function withOverrides(fileFlags: readonly string[], commandLine: readonly string[]): string[] {
  const overriddenNames = new Set(commandLine.flatMap((word) => flagName(word) ?? []))
  return [...fileFlags.filter((word) => !overriddenNames.has(flagName(word) ?? '')), ...commandLine]
}
