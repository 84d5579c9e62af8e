// The server and its embedded Alertmanager and Pushgateway have their own ports, and may have different web
// configurations. This file compares their access control: it warns if only the server is protected, and checks whether
// a client of one port may see the data of another.
import { isDeepStrictEqual } from 'node:util'
import { manualTopics } from '../../../protocols/http/manual-topics.ts'
import type { EdgeClock } from '../../web/api/edge/routes.ts'
import type { WebOptions } from '../../web/api/edge/web-options.ts'
import { WebConfigFile, WebGuard } from '../../web/api/edge/web-security.ts'
import type { Notifications } from '../../web/api/prometheus/notifications.ts'
import type { Logger } from '../../core/base/logger.ts'
import { isLoopback } from '../../core/model/net/address.ts'
import { embeddedParts, type EmbeddedPart } from '../../config/inherited-flags.ts'
import type { ServeFlags } from '../../config/serve-flags.ts'
import { webFiles } from '../../config/node/web-files.ts'
import { appliesAccessFile, partNames } from '../embedded-listeners.ts'
import { restrictionCheck, restrictsAccess } from '../restricted-ports.ts'

const risks = { alertmanager: 'silence all alerts', pushgateway: 'push and delete metrics' } as const
const noDetails: readonly string[] = []

/**
 * Returns a function that updates the warnings, because the files may change while the server runs. Null if there can
 * be no warning.
 */
export function unprotectedPartsCheck(
  flags: ServeFlags,
  notifications: Notifications,
  logger: Logger,
): (() => void) | null {
  const checks = embeddedParts(flags)
    .filter((part) => !appliesAccessFile(part, flags))
    .flatMap((part) => protectionCheck(part, flags) ?? [])
  if (checks.length === 0) return null

  return () => {
    for (const { isOnlyServerProtected, warning } of checks) {
      if (!isOnlyServerProtected()) {
        notifications.remove(warning)
        continue
      }

      const isShown = notifications.list().some(({ text }) => text === warning)
      if (isShown) continue
      logger.warn({}, warning)
      notifications.add(warning, noDetails, manualTopics.users)
    }
  }
}

type ProtectionCheck = Readonly<{ isOnlyServerProtected: () => boolean; warning: string }>

/** Null if the part is always as protected as the server. */
function protectionCheck(part: EmbeddedPart, flags: ServeFlags): ProtectionCheck | null {
  // In both flags, '' means that there is no file
  const serverPath = flags['web.config.file']
  const partPath = flags[`${part}.web.config.file`]
  const risk = `The embedded ${partNames[part]} has no password: anyone who can reach its address can ${risks[part]}.`

  if (serverPath !== '' && serverPath !== partPath) {
    const isServerRestricted = restrictionCheck(serverPath)
    const isPartRestricted = restrictionCheck(partPath)
    return {
      isOnlyServerProtected: () => isServerRestricted() && !isPartRestricted(),
      warning: `${risk} Give its clients a login, and then protect it with --${part}.web.config.file=${serverPath}`,
    }
  }

  // A Pushgateway on the network is usual, because its purpose is to take pushes from other machines
  const isOnlyServerOnLoopback =
    flags['web.listen-address'].every(isLoopback) && !flags[`${part}.web.listen-address`].every(isLoopback)
  if (part === 'pushgateway' || !isOnlyServerOnLoopback) return null
  const isPartRestricted = restrictionCheck(partPath)
  return {
    isOnlyServerProtected: () => !isPartRestricted(),
    warning: `${risk} Add a user, or move --alertmanager.web.listen-address to loopback, where the server is`,
  }
}

/**
 * Returns a function that tells from an Authorization header whether a port would refuse a client of another port.
 * @param path the web configuration of the port in question; '' for none.
 * @param otherPath the web configuration of the port that has admitted the client.
 */
export function exclusionCheck(
  path: string,
  otherPath: string,
  { clock, logger }: Readonly<{ clock: EdgeClock; logger: Logger }>,
): (authorization: string) => Promise<boolean> {
  if (path === '' || path === otherPath) return async () => false
  const file = new WebConfigFile(path, webFiles)
  // If the other port is open, the client's password is not tested. Otherwise clients could try passwords there,
  // without the rate limit of the protected port
  if (otherPath === '') return async () => restrictsAccess(file)

  const otherFile = new WebConfigFile(otherPath, webFiles)
  const noOpenPaths = new Set<string>()
  const guard = new WebGuard(file, clock, logger, noOpenPaths)
  const admits = async (authorization: string): Promise<boolean> => {
    const options = file.current()
    const otherOptions = otherFile.current()
    const certificateSettings = clientCertificateSettings(options)
    if (
      certificateSettings !== null &&
      !isDeepStrictEqual(certificateSettings, clientCertificateSettings(otherOptions))
    )
      return false
    if (!hasUsers(options) || isDeepStrictEqual(options.users, otherOptions.users)) return true

    // Password hashes are salted, so the same login can look different in two files. Test the client's password
    return hasUsers(otherOptions) && guard.acceptsLogin(authorization)
  }

  return async (authorization) => {
    if (!restrictsAccess(file)) return false
    // An invalid file admits nobody
    const isAdmitted = await admits(authorization).catch(() => false)
    return !isAdmitted
  }
}

const hasUsers = ({ users }: WebOptions): boolean => Object.keys(users).length > 0

/** The settings for client certificates, in a form that can be compared; null if none are requested. */
function clientCertificateSettings({ tls }: WebOptions): unknown[] | null {
  return tls === null || tls.clientAuth === 'NoClientCert'
    ? null
    : [tls.clientAuth, tls.clientCa, tls.clientCaFile, tls.clientAllowedSans]
}
