// The sections `oidc` and `jwt` of the access file: the identity providers that are trusted to state a caller's name
// and groups. `oidc` signs users in with a browser, and `jwt` verifies bearer tokens. Names such as
// 'access.OIDC' appear in error messages.
import { hourMs } from '../core/base/time/units.ts'
import { quote } from '../core/model/labels.ts'
import { checkHttpClient, httpClientFields } from '../core/schema/http-client.ts'
import {
  bool,
  duration,
  field,
  filePath,
  list,
  oneOf,
  struct,
  text,
  type FieldsValue,
  type Report,
  type ValueOf,
} from '../core/schema/schema.ts'
import { wholeSection } from './places.ts'

const name = text({ check: (value) => (value === '' ? 'a name must not be empty' : null) })
// The third argument of `list` is the message about a null item
const names = list(name, '[]string', 'a name must not be empty')
const providerUrl = text({ check: providerUrlProblem })

const claimFields = {
  user_claim: field(name, 'email'),
  groups_claim: field(name, 'groups'),
  allow_unverified_email: field(bool()),
}
export type ClaimsConfig = FieldsValue<typeof claimFields>

export const clientAuthMethods = ['client_secret_post', 'client_secret_basic'] as const
export type ClientAuthMethod = (typeof clientAuthMethods)[number]

/** HTTP client settings for a provider. Redirects are off by default: one could lead to a server without TLS. */
const connectionFields = httpClientFields({ followRedirects: false, enableHttp2: true })

export const oidcConfig = struct(
  'access.OIDC',
  {
    issuer: field(providerUrl),
    client_id: field(text()),
    client_secret_file: field(filePath()),
    client_auth_method: field(
      oneOf(clientAuthMethods, (value) => `unknown method ${quote(value)}, expected ${clientAuthMethods.join(' or ')}`),
    ),
    scopes: field(names),
    ...claimFields,
    session_duration: field(duration(), 12 * hourMs),
    cookie_secret_file: field(filePath()),
    ...connectionFields,
  },
  {
    check(value, report) {
      requireKeys(value, ['issuer', 'client_id', 'client_secret_file', 'user_claim', 'groups_claim'], report)
      if (value.session_duration === 0) report('session_duration', 'a session must last longer than 0s')
      return checkHttpClient(value, report)
    },
  },
)
/** The section `oidc`. `scopes` is empty for the defaults. */
export type OidcConfig = ValueOf<typeof oidcConfig>

export const jwtConfig = struct(
  'access.JWT',
  {
    issuer: field(providerUrl),
    audiences: field(names),
    jwks_url: field(providerUrl),
    ...claimFields,
    prefix: field(text()),
    ...connectionFields,
  },
  {
    check(value, report) {
      requireKeys(value, ['issuer', 'user_claim', 'groups_claim'], report)
      return checkHttpClient(value, report)
    },
  },
)
/** An entry of `jwt`. Without audiences, it accepts no token. */
export type JwtConfig = ValueOf<typeof jwtConfig>
/** `sharesNames`: the issuer has no prefix on purpose, and may name the users and groups of other logins. */
export type JwtIssuer = JwtConfig & Readonly<{ sharesNames: boolean }>

function requireKeys<V>(value: V, keys: readonly (keyof V & string)[], report: Report): void {
  for (const key of keys) if (value[key] === '') report(wholeSection, `${key} is missing`)
}

/** Requires https, except on loopback: without TLS, anybody on the network could sign in under any name. */
export function providerUrlProblem(value: string): string | null {
  const url = URL.parse(value)
  const hasLogin = url !== null && (url.username !== '' || url.password !== '')
  if (hasLogin) return 'the issuer must not contain a user or a password'

  const isLoopback = /^(localhost|127(\.\d+){3}|\[::1\])$/.test(url?.hostname ?? '')
  const isSafe = url?.protocol === 'https:' || (url?.protocol === 'http:' && isLoopback)
  return isSafe ? null : 'expected a URL with https, or with http on loopback'
}
