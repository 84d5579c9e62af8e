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
  const kept = keptSecrets(url, request, listed, files)
  const { headers = kept?.headers ?? {}, proxyUrl = kept?.proxyUrl } = request
  const hasSecrets = url !== address || Object.keys(headers).length > 0 || proxyUrl !== undefined
  if (!hasSecrets) return { check: given, secrets: null, warnings }

  const secretFile = secretFileOf(fileNameFor(request.name ?? address))
  const secrets = { url, headers, ...(proxyUrl !== undefined && { proxyUrl }) }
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

/** The login and the proxy of the check that the request changes, as long as that stays on its site. */
function keptSecrets(
  url: string,
  { keepsLoginOf }: TargetRequest,
  listed: readonly FileTarget[],
  files: TargetFiles,
): CheckSecrets | null {
  const old = listed.find(({ file }) => files.idOf(file) === keepsLoginOf)
  const secrets = old === undefined ? null : files.secretsOf(old)
  return secrets !== null && new URL(secrets.url).origin === new URL(url).origin ? secrets : null
}
