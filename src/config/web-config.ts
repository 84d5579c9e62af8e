// The file of --web.config.file: TLS, headers and users of the web server. Source: prometheus/exporter-toolkit web.
// Names such as 'web.Config' are its Go types, which appear in error messages.
import { messageOf } from '../core/base/errors.ts'
import { quote } from '../core/model/labels.ts'
import { isNull } from '../core/yaml/scalar.ts'
import { parseYaml } from '../core/yaml/tree.ts'
import { baseDirectoryOf } from './config-files.ts'
import { plainOptions } from '../core/schema/plain-options.ts'
import {
  Reader,
  bool,
  field,
  filePath,
  goDuration,
  int,
  list,
  map,
  nullableList,
  oneOf,
  secret,
  struct,
  text,
} from '../core/schema/schema.ts'
import type { Report, ValueOf } from '../core/schema/schema.ts'
import { rootPath, wholeSection } from './places.ts'

const clientAuths = [
  'NoClientCert',
  'RequestClientCert',
  'RequireAnyClientCert',
  'VerifyClientCertIfGiven',
  'RequireAndVerifyClientCert',
] as const
type ClientAuth = (typeof clientAuths)[number]
type TlsVersion = 'TLS10' | 'TLS11' | 'TLS12' | 'TLS13'

const tlsVersion = oneOf<TlsVersion>(['TLS10', 'TLS11', 'TLS12', 'TLS13'], (name) => `unknown TLS version: ${name}`)

/** The cipher suites that Go considers secure. */
const cipherSuites = new Set([
  'TLS_AES_128_GCM_SHA256',
  'TLS_AES_256_GCM_SHA384',
  'TLS_CHACHA20_POLY1305_SHA256',
  'TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA',
  'TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA',
  'TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA',
  'TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA',
  'TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256',
  'TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384',
  'TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256',
  'TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384',
  'TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256',
  'TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256',
])
const curves = new Set(['CurveP256', 'CurveP384', 'CurveP521', 'X25519'])

/** Headers that may be configured, with their allowed values; null for any value. */
const extraHeaders: Readonly<Record<string, readonly string[] | null>> = {
  'Strict-Transport-Security': null,
  'X-Content-Type-Options': ['nosniff'],
  'X-Frame-Options': ['deny', 'sameorigin'],
  'X-XSS-Protection': null,
  'Content-Security-Policy': null,
}

/** Connections between Alertmanagers use this section too. */
export const tlsServerConfig = struct('web.TLSConfig', {
  cert: field(text()),
  key: field(secret()),
  client_ca: field(text()),
  cert_file: field(filePath()),
  key_file: field(filePath()),
  client_auth_type: field(text()),
  client_ca_file: field(filePath()),
  cipher_suites: field(
    list(text({ check: (name) => (cipherSuites.has(name) ? null : `unknown cipher: ${name}`) }), '[]web.Cipher'),
  ),
  curve_preferences: field(
    list(text({ check: (name) => (curves.has(name) ? null : `unknown curve: ${name}`) }), '[]web.Curve'),
  ),
  min_version: field(tlsVersion, 'TLS12'),
  max_version: field(tlsVersion, 'TLS13'),
  prefer_server_cipher_suites: field(bool(), true),
  client_allowed_sans: field(nullableList(text(), '[]string')),
})

const webConfig = struct('web.Config', {
  tls_server_config: field(tlsServerConfig, tlsServerConfig.defaults()),
  http_server_config: field(
    struct('web.HTTPConfig', { http2: field(bool(), true), headers: field(map(text())) }),
    Object.freeze({ http2: true, headers: Object.freeze({}) }),
  ),
  rate_limit: field(struct('web.RateLimiterConfig', { burst: field(int()), interval: field(goDuration()) })),
  basic_auth_users: field(map(secret(), 'map[string]config.Secret')),
})

/** The relevant parts of PEM files are ASCII; other text may have any encoding. */
const pemDecoder = new TextDecoder('latin1')

export type WebConfigChecks = Readonly<{
  /** If given, checks that all configured files are readable. Throws if a file is not. */
  readFile?: (path: string) => Uint8Array
  /** Returns the problem with a certificate and its key, both PEM, or null. */
  checkKeyPair?: (cert: string, key: string) => string | null
}>

/**
 * Parses the text of a web configuration file and finds all its problems at once. `config` is null if there are any.
 */
export function parseWebConfig(source: string, path: string, checks: WebConfigChecks = {}) {
  const tree = parseYaml(source, path)
  const reader = new Reader(tree, { file: path, directory: baseDirectoryOf(path) })
  if (tree.problems.length > 0) return { config: null, problems: tree.problems }
  const value = isNull(tree.root) ? webConfig.defaults() : webConfig.read(tree.root, reader, rootPath)
  if (value === undefined) return { config: null, problems: reader.problems }

  const report: Report = (where, message) => reader.problemIn(value, where, message)
  const users = Object.entries(value.basic_auth_users).map(([name, hash]) => [name, hash.reveal()] as const)
  for (const [name, hash] of users) {
    const problem = bcryptProblem(hash)
    if (problem !== null) report(['basic_auth_users', name], problem)
  }

  for (const [name, header] of Object.entries(value.http_server_config.headers)) {
    const allowed = extraHeaders[name] ?? null
    const where = ['http_server_config', 'headers', name]
    if (!Object.hasOwn(extraHeaders, name)) report(where, `HTTP header ${quote(name)} can not be configured`)
    else if (allowed !== null && !allowed.includes(header)) {
      report(
        where,
        `invalid value for ${name}. Expected one of: [${allowed.map(quote).join(' ')}], but got: ${quote(header)}`,
      )
    }
  }

  const tls = checkTls(value.tls_server_config, checks, report)
  if (reader.problems.length > 0) return { config: null, problems: reader.problems }

  const { interval, burst } = value.rate_limit
  const config = Object.freeze({
    tls,
    http2: value.http_server_config.http2,
    headers: value.http_server_config.headers,
    /** Bcrypt hashes by user name. */
    users: Object.freeze(Object.fromEntries(users)),
    rateLimit: interval === 0 ? null : Object.freeze({ intervalMs: interval, burst }),
  })
  return { config, problems: [] }
}

/** Converts the section `tls_server_config` for the server; null if the section is empty. */
export function checkTls(tls: ValueOf<typeof tlsServerConfig>, checks: WebConfigChecks, reportInFile: Report) {
  const report = (key: string | null, message: string): void =>
    reportInFile(key === null ? 'tls_server_config' : ['tls_server_config', key], message)
  const hasCert = tls.cert !== '' || tls.cert_file !== ''
  const hasKey = !tls.key.isEmpty || tls.key_file !== ''
  const hasCa = tls.client_ca !== '' || tls.client_ca_file !== ''
  const isConfigured = hasCert || hasKey || hasCa || tls.client_auth_type !== ''
  if (!isConfigured) return null
  if (!hasCert) report(wholeSection, 'missing one of cert or cert_file')
  else if (!hasKey) report(wholeSection, 'missing one of key or key_file')

  // The text of the file at `path`, or the `inline` text if no file is named or files are not checked
  const readPem = (path: string, key: string, inline: string): string => {
    if (path === '' || checks.readFile === undefined) return inline
    try {
      return pemDecoder.decode(checks.readFile(path))
    } catch (thrown) {
      report(key, `failed to read ${key} (${path}): ${messageOf(thrown)}`)
      return ''
    }
  }
  const cert = readPem(tls.cert_file, 'cert_file', tls.cert)
  const key = readPem(tls.key_file, 'key_file', tls.key.reveal())
  // Read only to report a file that is not readable
  readPem(tls.client_ca_file, 'client_ca_file', tls.client_ca)
  if (cert !== '' && key !== '') {
    const problem = checks.checkKeyPair?.(cert, key) ?? null
    if (problem !== null) report(tls.cert_file === '' ? 'cert' : 'cert_file', `failed to load X509KeyPair: ${problem}`)
  }

  const written = tls.client_auth_type
  const clientAuth = normalizeClientAuth(written)
  if (!(clientAuths as readonly string[]).includes(clientAuth))
    report('client_auth_type', `invalid ClientAuth: ${written}`)
  else if (hasCa && clientAuth === 'NoClientCert')
    report(wholeSection, "client CA's have been configured without a Client Auth Policy")

  // An item that is null names nothing. A list of only such items permits nothing, so it must not mean the defaults
  const namesIn = (listKey: 'cipher_suites' | 'curve_preferences'): readonly string[] => {
    const names = tls[listKey].filter((name) => name !== '')
    if (names.length === 0 && tls[listKey].length > 0) report(listKey, 'the list has only empty items')
    return names
  }

  const { client_auth_type: _, ...otherSettings } = tls
  // A version is '' if the file sets it to null. Go then uses its own defaults, which are those of a missing key
  return Object.freeze({
    ...plainOptions(otherSettings),
    key: tls.key.reveal(),
    clientAuth: clientAuth as ClientAuth,
    cipherSuites: namesIn('cipher_suites'),
    curvePreferences: namesIn('curve_preferences'),
    minVersion: tls.min_version === '' ? ('TLS12' as const) : tls.min_version,
    maxVersion: tls.max_version === '' ? ('TLS13' as const) : tls.max_version,
  })
}

/** Fills in the default, and resolves an alias. */
function normalizeClientAuth(written: string): string {
  if (written === '') return 'NoClientCert'
  return written === 'RequireClientCert' ? 'RequireAnyClientCert' : written
}

const bcryptLengthMin = 59

/** The problem with a bcrypt hash, in the words of golang.org/x/crypto/bcrypt, or null. */
function bcryptProblem(hash: string): string | null {
  if (hash.length < bcryptLengthMin) return 'crypto/bcrypt: hashedSecret too short to be a bcrypted password'
  if (!hash.startsWith('$'))
    return `crypto/bcrypt: bcrypt hashes must start with '$', but hashedSecret started with '${hash[0]}'`
  const majorVersion = hash[1]!
  if (majorVersion > '2')
    return `crypto/bcrypt: bcrypt algorithm version '${majorVersion}' requested is newer than current version '2'`

  // The two digits of the cost follow `$2$`, or a version with a letter such as `$2y$`
  const costOffset = hash[2] === '$' ? '$2$'.length : '$2y$'.length
  const cost = hash.slice(costOffset, costOffset + 2)
  if (!/^[-+]?\d+$/.test(cost)) return `strconv.Atoi: parsing ${quote(cost)}: invalid syntax`
  const costValue = Number(cost)
  return costValue >= 4 && costValue <= 31
    ? null
    : `crypto/bcrypt: cost ${costValue} is outside allowed inclusive range 4..31`
}
