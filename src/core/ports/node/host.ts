// The machine that this process runs on. docs/internals/platforms.md lists the programs and options that may be used.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { PromhiveError } from '../../base/errors.ts'
import type { Host, Output, RunOptions } from '../host.ts'
import type { Account } from '../systemd.ts'
import { nodeSystemd } from './systemd.ts'

const rootUid = 0

export function nodeHost(ports: Pick<Host, 'clock' | 'disk' | 'http'>): Host {
  const isSuperuser = process.getuid?.() === rootUid
  return { ...ports, root: '', isSuperuser, systemd: nodeSystemd(run), sleep, run, asUser, mountPointOf }
}

async function run(command: readonly string[], { account, environment }: RunOptions = {}): Promise<Output> {
  const fullCommand = account ? [...endingWithParent, ...switchUserPrefix(account), ...command] : command
  const [name, ...args] = fullCommand
  const env = environment ? { PATH: process.env['PATH'], ...environment } : process.env
  // Detached, so that Ctrl-C or a lost SSH connection does not end the program
  const child = spawn(name!, args, { cwd: '/', env, detached: true, stdio: 'pipe' })
  // With an account the input stays open, because `endingWithParent` kills the program when it closes
  if (!account) child.stdin.end()
  const output = { stdout: '', stderr: '' }
  child.stdout.setEncoding('utf8').on('data', (text: string) => (output.stdout += text))
  child.stderr.setEncoding('utf8').on('data', (text: string) => (output.stderr += text))

  await once(child, 'close')
  if (child.exitCode === 0) return output
  throw new PromhiveError(
    'UNAVAILABLE',
    output.stderr.trim() || `${command[0]} ended with ${child.signalCode ?? child.exitCode}`,
  )
}

/**
 * The prefix that kills a program when this process ends, so that it cannot interfere with a repeated command. A
 * subshell waits until the pipe from this process closes, and then kills the program's own process group. The option of
 * `setpriv` for this is missing on RHEL 8.
 */
const endingWithParent = [
  'sh',
  '-c',
  // Moves the pipe from standard input to descriptor 3, starts the subshell that reads it, and runs the arguments
  'exec 3<&0 </dev/null; (read -r _ <&3; kill -s KILL 0) >/dev/null 2>&1 & exec "$@" 3<&-',
  // The script's `$0`
  'sh',
]

/** The prefix that runs a program as this user. */
function switchUserPrefix({ uid, gid, groups }: Account): string[] {
  return ['setpriv', `--reuid=${uid}`, `--regid=${gid}`, `--groups=${[gid, ...groups].join(',')}`]
}

function asUser<T>({ uid, gid, groups }: Account, work: () => T): T {
  const originalGroups = process.getgroups!()
  process.setgroups!(groups)
  process.setegid!(gid)
  process.seteuid!(uid)
  try {
    return work()
  } finally {
    process.seteuid!(rootUid)
    process.setegid!(process.getgid!())
    process.setgroups!(originalGroups)
  }
}

async function mountPointOf(path: string): Promise<string> {
  const { stdout } = await run(['findmnt', '--json', '--output=TARGET', '--target', path])
  const { filesystems } = JSON.parse(stdout) as { filesystems: [{ target: string }] }
  return filesystems[0].target
}
