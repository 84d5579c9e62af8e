// Describes a listed target by the flags of `promhive add`.
import { flagOf, settingNames, type SettingName } from '../../../protocols/http/targets/target-settings.ts'
import { shellWord } from '../../core/base/escapes.ts'
import { redactUrl } from '../../core/model/net/url.ts'
import { optionsOfCheck, type Check } from '../../ingest/checks/definition.ts'
import type { ListedTarget, TargetRequest } from '../../server/targets/mod.ts'

/** All but its name and its job. */
export function flagsOf({ check, machine, request }: ListedTarget): string[] {
  const settings = describeRequest({ ...request, machine }, ['machine', 'team', ...settingNames])
  return [...(check === null ? [] : describeOptions(check)), ...settings]
}

/** What a change has removed, or given another value. */
export function lostFlags(before: ListedTarget, after: ListedTarget): string[] {
  const allOf = (target: ListedTarget): string[] => [
    `the address ${redactUrl(target.request.target)}`,
    ...describeRequest(target.request, ['name', 'job']),
    ...flagsOf(target),
  ]
  return [...new Set(allOf(before)).difference(new Set(allOf(after)))]
}

function describeOptions(check: Check): string[] {
  const { tokenHash: _, formerNames: _formerNames, insecure, secretFile, ...options } = optionsOfCheck(check)
  const flags = Object.entries(options).map(([name, value = '']) => `--${name}=${shellWord(value)}`)
  if (insecure !== undefined) flags.push('--insecure')
  if (secretFile !== undefined) flags.push('(with secrets)')
  return flags
}

function describeRequest(
  request: TargetRequest,
  names: readonly (SettingName | 'name' | 'job' | 'machine' | 'team')[],
): string[] {
  return names.flatMap((name) => (request[name] ? [`--${flagOf(name)}=${shellWord(request[name])}`] : []))
}
