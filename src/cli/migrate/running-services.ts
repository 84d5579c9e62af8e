// Finds the services of Prometheus and Alertmanager. Flags, user and environment are read from their processes, because
// units and the files that they include can be written in many ways, and may have changed since the start.
import { existsSync, readFileSync, readlinkSync } from 'node:fs'
import { basename } from 'node:path'
import { ifUsable } from '../../base/file-errors.ts'
import { refusal, type Account } from './plan.ts'
import { readAssignments, run, systemctl, unitProperties } from './system.ts'

export type RunningService = Readonly<{
  unit: string
  properties: Readonly<Record<string, string>>
  executable: string
  /** Without the program's name. */
  argv: readonly string[]
  /** The output of --help, which shows the default paths. Debian has changed these. */
  help: string
  workingDirectory: string
  environment: Readonly<Record<string, string>>
  account: Account
}>

const programNames = { prometheus: /^prometheus[23]?$/, alertmanager: /^(prometheus-)?alertmanager$/ }

/** Null if none runs. @param chosen the unit that the user has named. */
export async function findService(
  kind: keyof typeof programNames,
  chosen: string | undefined,
): Promise<RunningService | null> {
  const listing = await systemctl('show', '--property=Id,MainPID', '--', chosen ?? '*.service')
  const candidates = listing
    .split('\n\n')
    .map((section) => readAssignments(section.split('\n')))
    .map(({ Id = '', MainPID = '0' }) => ({ unit: Id, pid: MainPID }))
    .filter(({ pid }) => programNames[kind].test(basename(executableOf(pid))))

  if (candidates.length > 1)
    throw refusal(`${candidates.map(({ unit }) => unit).join(' and ')} run ${kind}. Choose one with --${kind}-unit`)
  const [found] = candidates
  if (found !== undefined) return describe(found.unit, found.pid)
  if (chosen !== undefined) throw refusal(`${chosen} does not run ${kind} as its main process`)
  return null
}

function executableOf(pid: string): string {
  // Linux adds this suffix if an upgrade has replaced the file
  return ifUsable(() => readlinkSync(`/proc/${pid}/exe`))?.replace(/ \(deleted\)$/, '') ?? ''
}

async function describe(unit: string, pid: string): Promise<RunningService> {
  const read = (name: string): string => readFileSync(`/proc/${pid}/${name}`, 'utf8')
  const status = read('status').split('\n')
  const ids = (key: string): number[] =>
    (status.find((line) => line.startsWith(`${key}:`))?.match(/\d+/g) ?? []).map(Number)
  const account = { uid: ids('Uid')[0]!, gid: ids('Gid')[0]!, groups: ids('Groups') }

  const executable = executableOf(pid)
  if (!existsSync(executable)) throw refusal(`${executable} is missing, so ${unit} could not be started again`)
  const { stdout, stderr } = await run([executable, '--help'], { account })

  return {
    unit,
    properties: await unitProperties(unit),
    executable,
    argv: read('cmdline').split('\0').slice(1, -1),
    help: stdout + stderr,
    workingDirectory: readlinkSync(`/proc/${pid}/cwd`),
    environment: readAssignments(read('environ').split('\0')),
    account,
  }
}
