// Lets root run a program as the service would. Root may always ping, so its own attempt would prove nothing.
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { PromhiveError } from '../../core/base/errors.ts'
import { nodePrograms } from '../../core/ports/node/programs.ts'
import type { ProgramCall, Programs } from '../../core/ports/programs.ts'
import { unitProperty } from '../init/service-environment.ts'
import { run, serviceUser } from '../init/service.ts'
import { serviceSearchPath } from '../init/setup.ts'

/** The settings of a unit that decide whether its programs may use the network. */
const accessProperties = [
  'User',
  'Group',
  'SupplementaryGroups',
  'NoNewPrivileges',
  'AmbientCapabilities',
  'CapabilityBoundingSet',
  'PrivateUsers',
  'RestrictAddressFamilies',
  'IPAddressAllow',
  'IPAddressDeny',
]

/** The exit code with which `env` says that the kernel has refused to start the program. */
const refusedExitCode = 126

export function servicePrograms(variables: ReadonlyMap<string, string>): Programs {
  const programs = nodePrograms()
  return {
    async run(call) {
      const directories = (variables.get('PATH') ?? serviceSearchPath).split(':')
      const path = directories.map((directory) => join(directory, call.command)).find(existsSync)
      if (path === undefined) throw failedStart(call, 'ENOENT', 'there is no such program')

      const [command, ...args] = canUseSystemd() ? inTransientUnit(call) : withUnitIdentity()
      // `env` stands for the server. If setpriv started the program itself, that would get the capabilities of its file
      const result = await programs.run({
        ...call,
        command: command!,
        args: [...args, '--', '/usr/bin/env', path, ...call.args],
      })
      if (result.exitCode === refusedExitCode) throw failedStart(call, 'EPERM', 'the service may not start it')
      return result
    },
  }
}

/** systemd-run needs D-Bus to wait for a program, which a minimal installation lacks. */
const canUseSystemd = (): boolean => ['/run/systemd/system', '/run/dbus/system_bus_socket'].every(existsSync)

/** As `nodePrograms` reports it, with the system's error as the cause. */
function failedStart({ command }: ProgramCall, code: string, why: string): Error {
  return new PromhiveError('UNAVAILABLE', `cannot run ${command}: ${why}`, {}, { code })
}

function inTransientUnit({ environment }: ProgramCall): string[] {
  const properties = accessProperties.flatMap((name) => {
    const value = unitProperty(name)
    // These values mean that there is no restriction, or an unknown one. But an empty bounding set is a restriction
    const isUnset = name !== 'CapabilityBoundingSet' && ['', '~', '[unprintable]'].includes(value)
    return isUnset ? [] : [`--property=${name}=${value}`]
  })
  const variables = Object.entries(environment).map(([name, value]) => `--setenv=${name}=${value}`)
  return ['systemd-run', '--quiet', '--wait', '--pipe', '--collect', ...properties, ...variables]
}

/**
 * Applies the unit's user, groups and privileges, but not its filters for the network. Without systemd, all properties
 * are empty, and `promhive init` has the server started by runuser.
 */
function withUnitIdentity(): string[] {
  const user = unitUser()
  const unitGroups = unitProperty('SupplementaryGroups').split(' ').filter(Boolean)
  const groupIds = [run(['id', '-G', user]).trim().split(' '), unitGroups.map(groupIdOf)].flat()
  const hasRawSockets = unitProperty('AmbientCapabilities').includes('cap_net_raw')
  return [
    'setpriv',
    `--reuid=${user}`,
    `--regid=${serviceGroupId()}`,
    `--groups=${groupIds.join(',')}`,
    ...(unitProperty('NoNewPrivileges') === 'yes' ? ['--no-new-privs'] : []),
    ...(hasRawSockets ? ['--inh-caps=+net_raw', '--ambient-caps=+net_raw'] : []),
  ]
}

const unitUser = (): string => unitProperty('User') || serviceUser

export const serviceGroupId = (): number =>
  Number(groupIdOf(unitProperty('Group') || run(['id', '-g', unitUser()]).trim()))

/** A line of the group database is name:password:id:members. */
const groupIdOf = (group: string): string =>
  /^\d+$/.test(group) ? group : run(['getent', 'group', group]).split(':')[2]!
