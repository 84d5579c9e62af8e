// Which addresses only this machine can reach.
import type { ServeFlags } from '../../config/serve-flags.ts'
import { isLoopback } from '../../core/model/net/address.ts'

/** Whether only this machine can reach the server. An external URL on another host means that a proxy exposes it. */
export function isPrivate(flags: ServeFlags): boolean {
  // `isLoopback` expects a colon after the host, so one is added below
  const externalHost = URL.parse(flags['web.external-url'])?.hostname ?? 'localhost'
  return [...flags['web.listen-address'], `${externalHost}:`].every(isLoopback)
}
