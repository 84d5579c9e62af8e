// What the sandbox of a joining service must allow for the member's configuration. On the first machine, `promhive
// migrate` has taken these settings from the old units.
import { dirname } from 'node:path'
import type { NamedPaths } from '../../../protocols/bus/member-messages.ts'
import { isWithin } from './outside-files.ts'

const unprivilegedPortMin = 1024

/** The logs that `join` creates for the service. The member chooses these paths, so others are left to the operator. */
export const creatableLogs = ({ logs }: NamedPaths): string[] =>
  logs.filter((path) => /^\/var\/(log|lib\/prometheus)(\/\w[\w.-]*)+$/.test(path))

export function unitSettingsFor(named: NamedPaths, ports: readonly number[]): string[] {
  const directories = new Set(named.logs.map((path) => dirname(path)))
  const settings = Array.from(
    directories,
    (path) => `ReadWritePaths=${JSON.stringify(`-${path}`).replaceAll('%', '%%')}`,
  )

  const paths = [...named.files, ...named.certificates, ...named.globs, ...named.logs]
  if (paths.some((path) => isWithin(path, ['/home', '/root']))) settings.push('ProtectHome=read-only')
  if (ports.some((port) => port < unprivilegedPortMin)) settings.push('AmbientCapabilities=CAP_NET_BIND_SERVICE')
  return settings.length === 0 ? [] : ['# The configuration of the hive needs this access', ...settings]
}
