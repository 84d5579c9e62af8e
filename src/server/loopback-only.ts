// A server on loopback that lets its pages make changes without a login, as `promhive init` sets it up, is protected
// only by its address. The browser on that machine can reach it for any web site, so it serves no other origin or name.
import type { ServeFlags } from '../config/serve-flags.ts'
import { isLoopback } from '../core/model/net/address.ts'

/** The prefix of a listener's flags: those of the server, or of an embedded part. */
type Prefix = '' | 'alertmanager.' | 'pushgateway.'

export function isProtectedByLoopback(flags: ServeFlags, prefix: Prefix = ''): boolean {
  // Prometheus has neither flag, so a server with its flags keeps its defaults
  const allowsChanges = flags['web.enable-silences'] || flags['web.enable-target-editing']
  const hasLogin = flags[`${prefix}web.config.file`] !== '' || flags['web.access.file'] !== ''
  return allowsChanges && !hasLogin && flags[`${prefix}web.listen-address`].every(isLoopback)
}

/** The `ownNames` of a listener's routes. */
export function ownNamesOf(flags: ServeFlags, prefix: Prefix = ''): readonly string[] | undefined {
  const names = flags['web.host-name']
  return names.length > 0 || isProtectedByLoopback(flags, prefix) ? names : undefined
}
