// The proxy of a check, from the flags of `promhive add`.
import { noSetting } from '../../../protocols/http/targets/target-settings.ts'
import type { TargetRequest, Trial } from '../../server/targets/mod.ts'
import { decodeSecret } from '../init/password.ts'
import { proxyAdvice, proxyOf, type ProxyFlags } from '../init/proxy.ts'
import type { ToolIo } from '../tool/tool-io.ts'

export type { ProxyFlags }

/** Replaces the flags for a proxy by the request's `chooseProxy`. */
export function withProxy<Flags extends ProxyFlags>(
  { proxy, 'proxy.passwordFile': passwordFile, ...flags }: Flags,
  io: ToolIo,
): Omit<Flags, keyof ProxyFlags> & Pick<TargetRequest, 'chooseProxy'> {
  if (proxy === noSetting && passwordFile === undefined) return { ...flags, chooseProxy: () => null }
  const readSecret = (path: string): string => decodeSecret(io.readFile(path))
  const choice = proxyOf({ proxy, 'proxy.passwordFile': passwordFile }, readSecret, process.env)
  if (choice === null) return flags

  const chooseProxy = (url: string): string | null => {
    const proxyUrl = choice(url)
    if (proxyUrl === null)
      io.printError('No proxy applies to this site: it is on this machine, or the variables name none for it.')
    return proxyUrl
  }
  return { ...flags, chooseProxy }
}

/** A further line for the message of a failed trial, with its line break; '' if a proxy is unlikely to help. */
export function adviceOnProxy({ kind, address, problem, targets }: Trial): string {
  if (kind !== 'site' || problem === null || targets[0]?.secrets?.proxyUrl !== undefined) return ''
  const advice = proxyAdvice(address, problem, process.env)
  return advice === null ? '' : `\n${advice}`
}
