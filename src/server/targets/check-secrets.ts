// Moves the secrets of a new check out of its address and labels (src/ingest/checks/secrets.ts).
import { scrypt } from 'node:crypto'
import { PromhiveError } from '../../core/base/errors.ts'
import { withoutQuery } from '../../core/model/net/url.ts'
import type { HttpCheck } from '../../ingest/checks/definition.ts'
import type { CheckSecrets } from '../../ingest/checks/secrets.ts'
import { fileNameFor, secretFileOf } from './file-name.ts'
import type { TargetRequest } from './request.ts'
import type { FileTarget, TargetFiles } from './target-files.ts'

/** `secrets` is null if the check has none. */
export type SeparatedCheck = Readonly<{ check: HttpCheck; secrets: CheckSecrets | null; warnings: readonly string[] }>

const hiddenQuery = /\?hidden-[\da-f]{8}$/
const digestBytes = 4

/**
 * The address with a digest in place of its query. So two queries make two checks, and one query makes the same check
 * on every server. The hash is slow, so that a viewer cannot try many tokens against it.
 */
export async function withHiddenQuery(address: string): Promise<string> {
  const page = withoutQuery(address)
  if (page === address || hiddenQuery.test(address)) return address

  const { promise, resolve, reject } = Promise.withResolvers<Buffer>()
  scrypt(address, page, digestBytes, (error, digest) => (error === null ? resolve(digest) : reject(error)))
  return `${page}?hidden-${(await promise).toString('hex')}`
}

export async function separateSecrets(
  given: HttpCheck,
  request: TargetRequest,
  listed: readonly FileTarget[],
  files: TargetFiles,
): Promise<SeparatedCheck> {
  // Releases up to 0.11 wrote the query. Another address would make such a check a second one, without its history
  const isListed = listed.some(({ address }) => address === given.address)
  const address = isListed ? given.address : await withHiddenQuery(given.address)
  const showsQuery = address !== withoutQuery(address) && !hiddenQuery.test(address)
  const warnings = showsQuery ? ['Every viewer sees the query of this URL. To hide it, remove and add the check.'] : []

  const url = hiddenQuery.test(given.address) ? storedUrl(given.address, listed, files) : given.address
  const old = listed.find(({ file }) => files.idOf(file) === request.oldId)
  const oldSecrets = old === undefined ? null : files.secretsOf(old)
  // A login and a proxy are only meant for their site
  const kept = oldSecrets !== null && new URL(oldSecrets.url).origin === new URL(url).origin ? oldSecrets : null
  const { headers = kept?.headers ?? {}, chooseProxy = () => kept?.proxyUrl ?? null } = request
  const proxyUrl = chooseProxy(url)
  const lostHeaders = Object.keys(oldSecrets?.headers ?? {}).filter((name) => !Object.hasOwn(headers, name))
  if (lostHeaders.length > 0) warnings.push(`The check no longer sends its login or headers: ${lostHeaders.join(', ')}`)
  if (oldSecrets?.proxyUrl !== undefined && proxyUrl === null) warnings.push('The check no longer uses its proxy.')

  const hasSecrets = url !== address || Object.keys(headers).length > 0 || proxyUrl !== null
  if (!hasSecrets) return { check: given, secrets: null, warnings }

  const secretFile = secretFileOf(fileNameFor(request.name ?? address))
  const secrets = { url, headers, ...(proxyUrl !== null && { proxyUrl }) }
  return { check: { ...given, address, secretFile }, secrets, warnings }
}

/** The URL for which an address with a hidden query stands. */
function storedUrl(address: string, listed: readonly FileTarget[], files: TargetFiles): string {
  for (const target of listed) {
    const secrets = target.address === address ? files.secretsOf(target) : null
    if (secrets !== null) return secrets.url
  }
  throw new PromhiveError('BAD_REQUEST', `cannot check ${address}: its query is not known here, so give the whole URL`)
}
