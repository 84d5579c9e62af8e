// Finds the systemd settings that open a joining service's sandbox as far as the hive's configuration needs: for log
// files, home directories and low ports. On the first machine, `promhive migrate` has taken them from the old units.
import { dirname } from 'node:path'
import type { NamedPaths } from '../../../protocols/bus/member-messages.ts'
import { isWithin } from './outside-files.ts'

const unprivilegedPortMin = 1024
/** A path below /var/log or /var/lib/prometheus, without `..` or hidden names. */
const usualLogPath = /^\/var\/(log|lib\/prometheus)(\/\w[\w.-]*)+$/

/**
 * The log files that `join` creates for the service. The member chooses the paths, and root creates the files, so only
 * the usual directories are accepted. Other logs are left to the operator.
 */
export const creatableLogs = ({ logs }: NamedPaths): string[] => logs.filter((path) => usualLogPath.test(path))

/** `named` has the paths that the configuration names, and `ports` are those on which the service listens. */
export function unitSettingsFor(named: NamedPaths, ports: readonly number[]): string[] {
  const directories = new Set(named.logs.map((path) => dirname(path)))
  // In a unit, a minus allows the directory to be missing, and %% stands for %
  const settings = Array.from(
    directories,
    (path) => `ReadWritePaths=${JSON.stringify(`-${path}`).replaceAll('%', '%%')}`,
  )

  const paths = [...named.files, ...named.certificates, ...named.globs, ...named.logs]
  if (paths.some((path) => isWithin(path, ['/home', '/root']))) settings.push('ProtectHome=read-only')
  if (ports.some((port) => port < unprivilegedPortMin)) settings.push('AmbientCapabilities=CAP_NET_BIND_SERVICE')
  return settings.length === 0 ? [] : ['# The configuration of the hive needs this access', ...settings]
}
