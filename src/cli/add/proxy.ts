// The proxy of a check, from the flags of `promhive add`.
import { noSetting } from '../../../protocols/http/targets/target-settings.ts'
import { addressOf } from '../../server/targets/argument.ts'
import type { TargetRequest, Trial } from '../../server/targets/mod.ts'
import { parseTarget } from '../../server/targets/request.ts'
import { decodeSecret } from '../init/password.ts'
import { InvalidProxy, proxyAdvice, proxyOf, type ProxyFlags } from '../init/proxy.ts'
import type { ToolIo } from '../tool/tool-io.ts'

export type { ProxyFlags }

/** Replaces the flags for a proxy by the request's `proxyUrl`. */
export function withProxy<Flags extends ProxyFlags & Pick<TargetRequest, 'keyword' | 'status'>>(
  target: string,
  { proxy, 'proxy.passwordFile': passwordFile, ...flags }: Flags,
  io: ToolIo,
): Omit<Flags, keyof ProxyFlags> & Pick<TargetRequest, 'proxyUrl'> {
  if (proxy === noSetting && passwordFile === undefined) return { ...flags, proxyUrl: null }
  const readSecret = (path: string): string => decodeSecret(io.readFile(path))
  const choice = proxyOf({ proxy, 'proxy.passwordFile': passwordFile }, readSecret, process.env)
  if (choice === null) return flags

  const argument = parseTarget({ ...flags, target })
  if (argument.kind !== 'site') throw new InvalidProxy('cannot use --proxy: only the check of a web site can have one')
  const proxyUrl = choice(addressOf(argument))
  if (proxyUrl === null)
    io.printError('No proxy applies to this site: it is on this machine, or the variables name none for it.')
  return { ...flags, proxyUrl }
}

/** A further line for the message of a failed trial, with its line break; '' if a proxy is unlikely to help. */
export function adviceOnProxy({ kind, address, problem, targets }: Trial): string {
  if (kind !== 'site' || problem === null || targets[0]?.secrets?.proxyUrl !== undefined) return ''
  const advice = proxyAdvice(address, problem, process.env)
  return advice === null ? '' : `\n${advice}`
}
