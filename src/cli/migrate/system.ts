// Runs systemctl and other programs, and acts as the user of a service.
import { spawn, type SpawnOptions } from 'node:child_process'
import { once } from 'node:events'
import { PromhiveError } from '../../base/errors.ts'
import type { Account } from './plan.ts'

type Output = Readonly<{ stdout: string; stderr: string }>
type RunOptions = Pick<SpawnOptions, 'cwd' | 'env'> & Readonly<{ account?: Account }>

/** Rejects with the program's own message if it fails. */
export async function run(command: readonly string[], { account, ...options }: RunOptions = {}): Promise<Output> {
  const [name, ...words] = [...(account ? switchTo(account) : []), ...command]
  // Detached, so that Ctrl-C or a lost SSH connection does not end it
  const child = spawn(name!, words, { cwd: '/', ...options, detached: true, stdio: ['ignore', 'pipe', 'pipe'] })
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
 * The prefix that runs a command as this user. The command is killed when this process ends, so that it cannot
 * interfere with a repeated `promhive migrate`.
 */
function switchTo({ uid, gid, groups }: Account): string[] {
  return ['setpriv', `--reuid=${uid}`, `--regid=${gid}`, `--groups=${[gid, ...groups].join(',')}`, '--pdeathsig=KILL']
}

/**
 * Runs the synchronous `work` as this user instead of root. New files then have the right owner, and the user's
 * symbolic links are not followed with root's rights.
 */
export function asUser<T>({ uid, gid, groups }: Account, work: () => T): T {
  const ownGroups = process.getgroups!()
  process.setgroups!(groups)
  process.setegid!(gid)
  process.seteuid!(uid)
  try {
    return work()
  } finally {
    process.seteuid!(0)
    process.setegid!(process.getgid!())
    process.setgroups!(ownGroups)
  }
}

export const systemctl = async (...words: string[]): Promise<string> => (await run(['systemctl', ...words])).stdout

/** Parses `NAME=value`. The values of a repeated name are joined by line feeds. */
export function readAssignments(assignments: readonly string[]): Record<string, string> {
  const values: Record<string, string> = {}
  for (const assignment of assignments) {
    const [name = '', value] = assignment.split(/=(.*)/s)
    if (value !== undefined) values[name] = Object.hasOwn(values, name) ? `${values[name]}\n${value}` : value
  }
  return values
}

export async function unitProperties(unit: string): Promise<Record<string, string>> {
  return readAssignments((await systemctl('show', unit)).split('\n'))
}

export const isRunning = async (unit: string): Promise<boolean> =>
  (await unitProperties(unit))['SubState'] === 'running'
