// Compares the protection of the server with that of the embedded Alertmanager and Pushgateway, which have their own addresses and flags.
// Warns if --web.config.file restricts access only to the server.
import { isDeepStrictEqual } from 'node:util'
import { WebConfigFile } from '../../api/edge/web-security.ts'
import type { Notifications } from '../../api/prometheus/notifications.ts'
import type { Logger } from '../../base/logger.ts'
import type { ServeFlags } from '../../config/serve-flags.ts'
import { webFiles } from '../../config/node/web-files.ts'

const parts = [
  {
    name: 'Alertmanager',
    flag: 'alertmanager.web.config.file',
    risk: 'silence all alerts',
    runs: (flags: ServeFlags) => flags['alertmanager.config.file'] !== '',
  },
  {
    name: 'Pushgateway',
    flag: 'pushgateway.web.config.file',
    risk: 'push and delete metrics',
    runs: (flags: ServeFlags) => flags['pushgateway.web.listen-address'].some((address) => address !== ''),
  },
] as const

/** Returns a function that updates the warnings, because the files may change while the server runs. Null if there can be no warning. */
export function unprotectedPartsCheck(flags: ServeFlags, notifications: Notifications, logger: Logger): (() => void) | null {
  const path = flags['web.config.file']
  const candidates = parts.filter(({ runs, flag }) => runs(flags) && flags[flag] !== path)
  // An access file applies to the embedded parts too.
  if (path === '' || flags['web.access.file'] !== '' || candidates.length === 0) return null
  const serverFile = new WebConfigFile(path, webFiles)
  const checks = candidates.map(({ name, flag, risk }) => ({
    file: flags[flag] === '' ? null : new WebConfigFile(flags[flag], webFiles),
    warning:
      `The embedded ${name} has no password: anyone who can reach its address can ${risk}. --web.config.file does not apply to it. ` +
      `Protect it with --${flag}=${path}`,
  }))
  return () => {
    for (const { file, warning } of checks) {
      if (!restrictsAccess(serverFile) || (file !== null && restrictsAccess(file))) notifications.remove(warning)
      else if (!notifications.list().some(({ text }) => text === warning)) {
        logger.warn({}, warning)
        notifications.add(warning)
      }
    }
  }
}

/** Returns a function that tells whether a port keeps out clients of another port, given the paths of their web configurations. */
export function exclusionCheck(path: string, otherPath: string): () => boolean {
  const file = path === '' || path === otherPath ? null : new WebConfigFile(path, webFiles)
  const other = file === null || otherPath === '' ? null : new WebConfigFile(otherPath, webFiles)
  return () => file !== null && restrictsAccess(file) && (other === null || !admitSameClients(file, other))
}

/** Two files may differ only in the certificate of their port, or in headers. */
function admitSameClients(a: WebConfigFile, b: WebConfigFile): boolean {
  const demandsOf = (file: WebConfigFile): unknown[] => {
    const { users, tls } = file.current()
    if (tls === null || tls.clientAuth === 'NoClientCert') return [users]
    return [users, tls.clientAuth, tls.clientCa, tls.clientCaFile, tls.clientAllowedSans]
  }
  try {
    return isDeepStrictEqual(demandsOf(a), demandsOf(b))
  } catch {
    // An invalid file admits nobody
    return false
  }
}

/** Whether clients need a password or a trusted certificate. */
function restrictsAccess(file: WebConfigFile): boolean {
  try {
    const { users, tls } = file.current()
    return Object.keys(users).length > 0 || tls?.clientAuth === 'RequireAndVerifyClientCert'
  } catch {
    // A listener with an invalid file refuses all requests, and logs the reason.
    return true
  }
}
