// Warnings for joining through a member that runs a release before 0.9. Such a member sends neither its environment
// variables nor the receivers that it reaches through a proxy from its environment. So the proxy cannot be copied, and
// those receivers cannot be tested.
import { isProxyVariable } from '../../server/hive/managed/service-variables.ts'
import { variablesFile } from '../init/setup.ts'
import { contentOf, type MemberFiles } from './member-files.ts'

/** Matches `proxy_from_environment: true` in YAML or JSON, except in a comment. */
const proxyFromEnvironment = /^[^#\n]*proxy_from_environment["']?\s*:\s*(true|yes|on)/im

/** @param variables the environment that the new service will have. */
export function olderMemberWarnings(
  { files, outside }: MemberFiles,
  variables: Readonly<Record<string, string>>,
): string[] {
  // `files` are in /etc/promhive, and `outside` has the member's files elsewhere
  const memberFiles = [...files, ...(outside?.files ?? [])]
  const usesProxy = memberFiles.some((file) => proxyFromEnvironment.test(String(contentOf(file))))
  if (!usesProxy) return []

  const untested = "the configuration has proxy_from_environment, which cannot be tested with the member's release"
  if (Object.keys(variables).some(isProxyVariable)) return [untested]
  return [
    `${untested}, and this machine's service has no proxy. If the member's has HTTP_PROXY or HTTPS_PROXY, move that to ${variablesFile} there, and run promhive cluster pull here`,
  ]
}
