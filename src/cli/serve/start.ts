// `promhive start`: `promhive serve` with the flags that `promhive init` has written to the current directory.
//
// `serve` itself never applies them, because it must behave like Prometheus. It only refuses to drop them by accident.
import { readFileSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { messageOf } from '../../core/base/errors.ts'
import { unlessAbsent, unlessUnusable } from '../../core/base/file-errors.ts'
import { decodeText } from '../../core/base/text-file.ts'
import { isLoopback } from '../../core/model/net/address.ts'
import { pathExists } from '../../core/ports/node/exists.ts'
import { replaceFiles, type FileChange } from '../../core/ports/node/files/replace-files.ts'
import { parseYaml } from '../../core/yaml/tree.ts'
import { commandLineForApi, parseServeFlags, type ServeFlags } from '../../config/serve-flags.ts'
import { appliesAccessFile } from '../../server/embedded-listeners.ts'
import { isPrivate } from '../init/loopback.ts'
import { olderSetupAdvice } from '../init/older-setup.ts'
import {
  flagName,
  flagsIn,
  flagsProblem,
  isOfOtherUser,
  loginFlags,
  startFile,
  withOverrides,
  withReplacedFlags,
} from '../init/start-file.ts'
import { withMovedScrapes } from './moved-scrapes.ts'

/** The flags that let a visitor change something. */
const writingFlags = [
  'web.enable-silences',
  'web.enable-dashboard-editing',
  'web.enable-target-editing',
  'web.enable-admin-api',
  'web.enable-config-api',
  'web.enable-lifecycle',
] as const

export const startDescription = `Runs the server that \`promhive init\` has set up in the current directory, with the flags in ${startFile}.
A flag on the command line replaces the one of the same name. With \`--save\`, it does so in the file too, once the server
has started. \`promhive serve --help\` lists all flags.`

export const saveFlag = '--save'

export type Start =
  /** `save` writes the flags of the command line to the file. It is absent without `saveFlag`. */
  | Readonly<{ kind: 'serve'; argv: readonly string[]; save?: () => void }>
  | Readonly<{ kind: 'help' | 'problem'; text: string }>

/** @param commandLine the arguments after `start`. */
export function planStart(commandLine: readonly string[], directory: string): Start {
  if (commandLine.includes('--help') || commandLine.includes('-h'))
    return { kind: 'help', text: `usage: promhive start [${saveFlag}] [<flags>]\n\n${startDescription}` }

  let text: string | null
  try {
    text = readIfPresent(join(directory, startFile))
  } catch (thrown) {
    return { kind: 'problem', text: `cannot read ${startFile} in ${directory}: ${messageOf(thrown)}` }
  }
  if (text === null) {
    const advice =
      olderSetupAdvice(directory) ??
      'run `promhive init` in an empty directory, or start the server with `promhive serve`'
    return { kind: 'problem', text: `cannot find ${startFile} in ${directory}: ${advice}` }
  }

  if (isOfOtherUser(join(directory, startFile))) {
    const advice = 'start the server as that user, or check the file and make it yours with chown'
    return { kind: 'problem', text: `${startFile} in ${directory} belongs to another user: ${advice}` }
  }

  const givenFlags = commandLine.filter((word) => word !== saveFlag)
  const start = planWithFile(text, givenFlags, directory)
  if (start.kind !== 'serve' || !commandLine.includes(saveFlag)) return start

  if (!givenFlags.every((word) => /^--.+$/.test(word)))
    return { kind: 'problem', text: `${saveFlag} needs each flag as one word, such as --web.listen-address=:9090` }
  const shownFlags = commandLineForApi(givenFlags)
  const secretFlag = givenFlags.find((word, i) => word !== shownFlags[i])
  if (secretFlag !== undefined)
    return {
      kind: 'problem',
      text:
        `cannot save --${flagName(secretFlag)}: it may contain a secret, and git and other users can read ` +
        `${startFile}. Put the secret in a file, as with --objstore.config-file, or add the flag by hand`,
    }
  // Some flags are only allowed on the command line
  const nextStart = planWithFile(withReplacedFlags(text, givenFlags), [], directory)
  if (nextStart.kind !== 'serve')
    return { kind: 'problem', text: `cannot save these flags, because the next start would fail:\n${nextStart.text}` }
  return { ...start, save: () => saveFlags(directory, givenFlags) }
}

function saveFlags(directory: string, flags: readonly string[]): void {
  const path = join(directory, startFile)
  const before = readFileSync(path)
  const text = withReplacedFlags(decodeText(before), flags)
  replaceFiles([...changesOfConfig(directory, decodeText(before), text), { path, before, text }])
}

/** @param oldText the content of `startFile` before the change, and `newText` after it. */
function changesOfConfig(directory: string, oldText: string, newText: string): FileChange[] {
  const old = parse(flagsIn(oldText))
  const saved = parse(flagsIn(newText))
  if (old.kind !== 'flags' || saved.kind !== 'flags') return []

  const path = resolve(directory, saved.flags['config.file'])
  const before = unlessAbsent(() => readFileSync(path))
  if (before === null) return []
  const text = withMovedScrapes(decodeText(before), old.flags, saved.flags)
  return text === decodeText(before) ? [] : [{ path, before, text }]
}

const parse = (argv: readonly string[]): ReturnType<typeof parseServeFlags> =>
  parseServeFlags(argv, { program: 'promhive start', version: '' })

/** @param text the content of `startFile`. */
function planWithFile(text: string, commandLine: readonly string[], directory: string): Start {
  const fileFlags = flagsIn(text)
  const problem = flagsProblem(fileFlags)
  if (problem !== null) return { kind: 'problem', text: problem }

  const argv = withOverrides(fileFlags, commandLine)
  const parsed = parse(argv)
  // If the flags are invalid, `serve` parses them again and reports the error
  if (parsed.kind !== 'flags') return { kind: 'serve', argv }

  const namesOnCommandLine = commandLine.map((word) => flagName(word))
  const exposure =
    exposedServerProblem(parsed.flags, namesOnCommandLine) ??
    exposedAlertmanagerProblem(parsed.flags, namesOnCommandLine, directory)
  return exposure === null ? { kind: 'serve', argv } : { kind: 'problem', text: exposure }
}

/**
 * `init` has enabled the `writingFlags` for an address that only this machine reaches. They are refused if the server
 * has since become reachable by others without a login, unless they are given on the command line.
 */
function exposedServerProblem(flags: ServeFlags, namesOnCommandLine: readonly (string | null)[]): string | null {
  const writingFlagsOfFile = writingFlags.filter((name) => flags[name] && !namesOnCommandLine.includes(name))
  const needsLogin = flags['web.access.file'] !== '' || hasUsers(flags['web.config.file'])
  if (writingFlagsOfFile.length === 0 || isPrivate(flags) || needsLogin) return null

  const words = writingFlagsOfFile.map((name) => `--${name}`).join(' ')
  return (
    `Other machines could reach this server without a password, and ${startFile} lets visitors change it: ${words}\n` +
    'Remove these flags from the file, or run `promhive user add`. To allow it, repeat them on the command line.'
  )
}

/** At the Alertmanager's own address, silences need no flag. */
function exposedAlertmanagerProblem(
  flags: ServeFlags,
  namesOnCommandLine: readonly (string | null)[],
  directory: string,
): string | null {
  const address = flags['alertmanager.web.listen-address'].find((candidate) => !isLoopback(candidate))
  if (flags['alertmanager.config.file'] === '' || address === undefined) return null
  if (appliesAccessFile('alertmanager', flags) || hasUsers(flags['alertmanager.web.config.file'])) return null

  const isAllowed = flags['web.enable-silences'] && namesOnCommandLine.includes('web.enable-silences')
  // A server that is in use with the addresses of its file must come back after a reboot or an upgrade, or it would
  // lose samples and pages. It shows a warning instead
  const isInUse =
    pathExists(resolve(directory, flags['storage.tsdb.path'])) &&
    !namesOnCommandLine.includes('alertmanager.web.listen-address')
  if (isAllowed || isInUse) return null
  return (
    `Other machines could reach the Alertmanager at ${address} without a password, and silence all alerts.\n` +
    'Give it an address on loopback, or run `promhive user add`. To allow it, add --web.enable-silences to the command line.'
  )
}

/**
 * Why `promhive serve` must not run: its configuration is that of `init`, and it would listen on all addresses, without
 * the login and the Alertmanager. Null if it may, also because a flag chooses the address or the login.
 */
export function droppedSetupProblem(flags: ServeFlags, given: ReadonlySet<string>): string | null {
  if (['web.listen-address', ...loginFlags].some((name) => given.has(name))) return null

  const configFile = resolve(flags['config.file'])
  const directory = dirname(configFile)
  const fileFlags = flagsIn(unlessUnusable(() => readIfPresent(join(directory, startFile))) ?? '')
  const configOfSetup = fileFlags.findLast((flag) => flagName(flag) === 'config.file')?.slice('--config.file='.length)
  if (configOfSetup === undefined || resolve(directory, configOfSetup) !== configFile) return null
  return (
    `${configFile} belongs to the setup in ${startFile}, which has its address, login and Alertmanager. ` +
    `Run \`promhive start\` in ${directory}; it takes the same flags. To run without that setup, give --web.listen-address.`
  )
}

/** Why a restart with the same command line would not apply the logins that the file now names; or null. */
export function restartProblem(commandLine: readonly string[], directory: string): string | null {
  const overridden = loginFlags.find((name) => commandLine.some((word) => flagName(word) === name))
  if (overridden !== undefined) return `its command line has --${overridden}, which replaces the flag in ${startFile}`
  const decision = planStart(commandLine, directory)
  return decision.kind === 'serve' ? null : decision.text
}

const readIfPresent = (path: string): string | null => unlessAbsent(() => decodeText(readFileSync(path)))

/** @param path of a web configuration; '' for none. */
function hasUsers(path: string): boolean {
  // `serve` reports a file that it cannot read
  const webConfig = path === '' ? null : unlessUnusable(() => readIfPresent(path))
  const { root } = parseYaml(webConfig ?? '', path)
  const users = root.kind === 'map' ? root.pairs.find(({ key }) => key.text === 'basic_auth_users')?.value : undefined
  return users?.kind === 'map' && users.pairs.length > 0
}
