// Controls systemd through systemctl, and reads the processes of its services from /proc.
import { readFileSync, readlinkSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { PromhiveError } from '../../base/errors.ts'
import { unlessUnusable } from '../../base/file-errors.ts'
import type { Host } from '../host.ts'
import type { MainProcess, Systemd } from '../systemd.ts'
import { pathExists } from './exists.ts'

const stopMsMax = 10 * 60_000
const pollMs = 250

export function nodeSystemd(run: Host['run']): Systemd {
  const systemctl = async (args: readonly string[]): Promise<string> => (await run(['systemctl', ...args])).stdout
  const properties: Systemd['properties'] = async (unit) => {
    const listing = await systemctl(['show', '--', unit])
    return readAssignments(listing.split('\n'))
  }

  return {
    isBooted: () => pathExists('/run/systemd/system'),
    properties,
    unitText: (unit) => systemctl(['cat', '--', unit]),

    async mainProcesses(unit = '*.service') {
      const listing = await systemctl(['show', '--property=Id,MainPID', '--', unit])
      // A unit that does not run has the PID 0, which /proc lacks, so it is left out
      return listing
        .split('\n\n')
        .map((section) => readAssignments(section.split('\n')))
        .flatMap(({ Id = '', MainPID = '0' }) => unlessUnusable(() => readProcess(Id, MainPID)) ?? [])
    },

    async defaultEnvironment() {
      // A value with special characters is printed as $'…', with backslashes as escapes
      const unquoted = (line: string): string =>
        line.replace(/=\$'(.*)'$/, (_, value: string) => `=${value.replace(/\\(.)/g, '$1')}`)
      const listing = await systemctl(['show-environment'])
      return readAssignments(listing.split('\n').map(unquoted))
    },

    log: (unit, lines) =>
      run(['journalctl', '--quiet', '--output=cat', `--lines=${lines}`, `--unit=${unit}`]).then(
        ({ stdout }) => stdout.trimEnd(),
        () => '',
      ),

    async start(units) {
      // After several failures, systemd refuses further starts
      for (const unit of units) {
        const { ActiveState } = await properties(unit)
        if (ActiveState === 'failed') await systemctl(['reset-failed', unit])
      }
      await systemctl(['start', ...units])
    },

    async stop(unit) {
      const { ActiveState, MainPID } = await properties(unit)
      if (ActiveState !== 'inactive' && ActiveState !== 'failed') await systemctl(['stop', unit])

      // Debian's units give up after 20 seconds, and leave the process running
      for (let waitedMs = 0; pathExists(`/proc/${MainPID}`); waitedMs += pollMs) {
        if (waitedMs > stopMsMax) throw new PromhiveError('UNAVAILABLE', `process ${MainPID} of ${unit} does not end`)
        await sleep(pollMs)
      }
    },

    async restart(unit, verb = 'restart') {
      await systemctl([verb, unit])
    },

    async setEnabled(units, isEnabled) {
      if (units.length > 0) await systemctl([isEnabled ? 'enable' : 'disable', ...units])
    },

    async reloadUnits() {
      await systemctl(['daemon-reload'])
    },
  }
}

/** Parses `NAME=value`. The values of a repeated name are joined by line feeds. */
export function readAssignments(assignments: readonly string[]): Record<string, string> {
  const values: Record<string, string> = {}
  for (const assignment of assignments) {
    // Splits at the first `=` only
    const [name = '', value] = assignment.split(/=(.*)/s)
    if (value !== undefined) values[name] = Object.hasOwn(values, name) ? `${values[name]}\n${value}` : value
  }
  return values
}

function readProcess(unit: string, pid: string): MainProcess {
  const read = (name: string): string => readFileSync(`/proc/${pid}/${name}`, 'utf8')
  const status = read('status').split('\n')
  /** The numbers in a line such as `Uid: 998 998 998 998`. The first of a user or group is the real id. */
  const ids = (key: string): number[] => {
    const keyLine = status.find((line) => line.startsWith(`${key}:`))
    return (keyLine?.match(/\d+/g) ?? []).map(Number)
  }

  return {
    unit,
    // Linux adds this suffix if an upgrade has replaced the file
    executable: readlinkSync(`/proc/${pid}/exe`).replace(/ \(deleted\)$/, ''),
    // Leaves out the program's name, and the empty text after the last terminator
    argv: read('cmdline').split('\0').slice(1, -1),
    workingDirectory: readlinkSync(`/proc/${pid}/cwd`),
    environment: readAssignments(read('environ').split('\0')),
    account: { uid: ids('Uid')[0]!, gid: ids('Gid')[0]!, groups: ids('Groups') },
  }
}
