// The file of --web.access.file: who may do what.
//
// A running server keeps the previous file if the new one is invalid. So deleting something to revoke access must never
// make the file invalid: a grant may name a token that no longer exists, and its lists may be empty.
//
// A grant's `scope` restricts its callers to some tenants: the values of the label `scope_label`. Texts such as
// 'access.Proxy' and '[]string' are the names of types in error messages.
import { rights, type Right } from '../../protocols/http/caller.ts'
import { isLegacyLabelName, quote } from '../core/model/labels.ts'
import { Reader, bool, field, filePath, list, optional, struct, text, type ValueOf } from '../core/schema/schema.ts'
import { isNull } from '../core/yaml/scalar.ts'
import { parseYaml } from '../core/yaml/tree.ts'
import { baseDirectoryOf } from './config-files.ts'
import { jwtConfig, oidcConfig, type JwtConfig } from './provider-config.ts'
import { rootPath, wholeSection } from './places.ts'

const name = text({ check: (value) => (value === '' ? 'a name must not be empty' : null) })
const names = list(name, '[]string', 'a name must not be empty')
const headerName = text({
  check: (value) => (/^[\w-]*$/.test(value) ? null : `${quote(value)} is not the name of a header`),
})

const subnet = text({
  check: (value) =>
    parseSubnet(value) === null ? `${quote(value)} is neither an IP address nor a subnet such as 10.0.0.0/8` : null,
})

const proxy = struct(
  'access.Proxy',
  {
    from: field(list(subnet, '[]string', 'an address must not be empty')),
    user_header: field(headerName),
    groups_header: field(headerName),
  },
  {
    check(value, report) {
      if (value.user_header === '') report(wholeSection, 'user_header is missing')
    },
  },
)

const token = struct(
  'access.Token',
  { name: field(name), sha256: field(text()) },
  {
    check(value, report) {
      if (value.name === '') report(wholeSection, 'name is missing')
      // The message does not repeat the value, which may be the token itself.
      if (!/^[0-9a-f]{64}$/i.test(value.sha256))
        report('sha256', 'expected 64 hex digits, as `promhive tool token` prints them')
    },
  },
)

const right = text({
  check(value) {
    return rights.includes(value as Right)
      ? null
      : `unknown right ${quote(value)}, expected one of: ${rights.join(', ')}`
  },
})

const tenant = text({ check: (value) => (value === '' ? 'a tenant must not be empty' : null) })
const scopeLabel = text({
  check: (value) =>
    isLegacyLabelName(value) && !value.startsWith('__')
      ? null
      : `${quote(value)} is not a label name such as tenant_id`,
})

const grant = struct('access.Grant', {
  users: field(names),
  groups: field(names),
  tokens: field(names),
  everyone: field(bool()),
  may: field(list(right, '[]string', 'a right must not be empty')),
  scope: field(list(tenant, '[]string', 'a tenant must not be empty')),
})

const accessConfig = struct('access.Config', {
  scope_label: field(scopeLabel),
  cookie_secret_file: field(filePath()),
  proxy: field(optional(proxy)),
  oidc: field(optional(oidcConfig)),
  jwt: field(list(jwtConfig, '[]access.JWT', 'an issuer must not be empty')),
  tokens: field(list(token, '[]access.Token', 'a token must not be empty')),
  grants: field(list(grant, '[]access.Grant', 'a grant must not be empty')),
})

/**
 * Parses the text of an access file and finds all its problems at once. `config` is null if there are any.
 * @param replicaLabels the replica labels from the server's flags, which must not be used as `scope_label`.
 */
export function parseAccessConfig(source: string, path: string, replicaLabels: readonly string[] = []) {
  const tree = parseYaml(source, path)
  if (tree.problems.length > 0) return { config: null, problems: tree.problems }

  const reader = new Reader(tree, { file: path, directory: baseDirectoryOf(path) })
  const value = isNull(tree.root) ? accessConfig.defaults() : accessConfig.read(tree.root, reader, rootPath)
  if (value !== undefined && reader.problems.length === 0) checkAcrossKeys(value, reader, replicaLabels)
  if (value === undefined || reader.problems.length > 0) return { config: null, problems: reader.problems }

  const config = Object.freeze({
    scopeLabel: value.scope_label,
    proxy: value.proxy && {
      from: value.proxy.from.map((subnetText) => parseSubnet(subnetText)!),
      userHeader: value.proxy.user_header.toLowerCase(),
      groupsHeader: value.proxy.groups_header.toLowerCase(),
    },
    cookieSecretFile: value.cookie_secret_file || (value.oidc?.cookie_secret_file ?? ''),
    oidc: value.oidc,
    jwt: value.jwt.map((issuer) => ({ ...issuer, sharesNames: sharesNames(issuer, value, reader) })),
    tokens: new Map(value.tokens.map((tokenEntry) => [tokenEntry.sha256.toLowerCase(), tokenEntry.name])),
    grants: value.grants.map((grantEntry) => {
      const { may, scope, ...callers } = grantEntry
      // Only a grant without the key `scope` gets null, which means all tenants. So a scope whose last tenant was
      // deleted grants nothing, not everything.
      return { ...callers, rights: may as readonly Right[], tenants: reader.hasKey(grantEntry, 'scope') ? scope : null }
    }),
  })
  return { config, problems: [] }
}

/** Checks what depends on several values, or on whether a key is present. */
function checkAcrossKeys(config: ValueOf<typeof accessConfig>, reader: Reader, replicaLabels: readonly string[]): void {
  if (config.scope_label !== '' && replicaLabels.includes(config.scope_label)) {
    reader.problemIn(
      config,
      'scope_label',
      `${quote(config.scope_label)} is a replica label, so the series of all tenants would be merged`,
    )
  }

  // `grants` is required so that an empty file is invalid: usually an editor is in the middle of writing it.
  if (!reader.hasKey(config, 'grants'))
    reader.problemIn(config, wholeSection, 'grants is missing; `grants: []` denies everything')
  if (config.proxy !== null && !reader.hasKey(config.proxy, 'from')) {
    reader.problemIn(config.proxy, wholeSection, 'from is missing: the addresses of the proxy, such as [127.0.0.1]')
  }
  if (config.cookie_secret_file !== '' && (config.oidc?.cookie_secret_file ?? '') !== '')
    reader.problemIn(config, 'cookie_secret_file', 'cookie_secret_file is also set under oidc; keep one of them')
  for (const issuer of config.jwt) {
    if (!reader.hasKey(issuer, 'audiences'))
      reader.problemIn(issuer, wholeSection, 'audiences is missing: the values of aud that are meant for this server')
    if (!sharesNames(issuer, config, reader) && hasOtherProvider(issuer, config))
      reader.problemIn(
        issuer,
        wholeSection,
        "prefix is missing, so this issuer could name the users and groups of another login; `prefix: ''` allows that",
      )
  }

  const tokenNamesByHash = new Map<string, string>()
  for (const tokenEntry of config.tokens) {
    const otherName = tokenNamesByHash.get(tokenEntry.sha256.toLowerCase())
    if (otherName !== undefined)
      reader.problemIn(tokenEntry, 'sha256', `the token ${quote(otherName)} has the same hash`)
    tokenNamesByHash.set(tokenEntry.sha256.toLowerCase(), tokenEntry.name)
  }

  for (const grantEntry of config.grants) {
    const namesCallers = ['users', 'groups', 'tokens', 'everyone'].some((key) => reader.hasKey(grantEntry, key))
    if (!namesCallers) {
      reader.problemIn(grantEntry, wholeSection, 'a grant needs one of: users, groups, tokens, everyone')
    }
    if (!reader.hasKey(grantEntry, 'may'))
      reader.problemIn(grantEntry, wholeSection, `may is missing: a list of ${rights.join(', ')}`)
    if (!reader.hasKey(grantEntry, 'scope')) continue
    if (config.scope_label === '')
      reader.problemIn(grantEntry, 'scope', 'a scope needs scope_label, the label whose values are the tenants')
    if (grantEntry.may.includes('admin'))
      reader.problemIn(grantEntry, 'scope', 'the right "admin" concerns the whole server, and cannot have a scope')
  }
}

/** Whether the issuer may name everybody: its entry says so, or it is the provider of the single sign-on. */
function sharesNames(issuer: JwtConfig, config: ValueOf<typeof accessConfig>, reader: Reader): boolean {
  return issuer.prefix === '' && (reader.hasKey(issuer, 'prefix') || issuer.issuer === config.oidc?.issuer)
}

/** Whether the issuer and another source of names both lack a prefix. */
function hasOtherProvider(issuer: JwtConfig, { oidc, proxy, jwt }: ValueOf<typeof accessConfig>): boolean {
  if (issuer.prefix !== '') return false
  return oidc !== null || proxy !== null || jwt.some((other) => other.prefix === '' && other.issuer !== issuer.issuer)
}

/** Parses `10.0.0.0/8`, `fd00::/8` or a single address. Null if the text is invalid. */
function parseSubnet(value: string): Readonly<{ address: string; prefixBits: number; family: 'ipv4' | 'ipv6' }> | null {
  const [, address, bits] = /^([0-9a-f.:]+)(?:\/(\d{1,3}))?$/i.exec(value) ?? []
  if (address === undefined) return null

  const isV6 = address.includes(':')
  // The URL parser expands abbreviations such as 10.1. Comparing its result with the input rejects them.
  const isValid = isV6
    ? URL.canParse(`http://[${address}]`)
    : /^[\d.]+\d$/.test(address) && URL.parse(`http://${address}`)?.hostname === address
  const bitsMax = isV6 ? 128 : 32
  const prefixBits = Number(bits ?? bitsMax)
  return isValid && prefixBits <= bitsMax ? { address, prefixBits, family: isV6 ? 'ipv6' : 'ipv4' } : null
}
