// Schemas and checks for the configuration of receivers: URLs of web servers, secret URLs, templates and shared keys.
// A check calls `report` with the key that has a problem, or with null if the problem concerns the whole entry.
import { Secret } from '../../../core/base/secret.ts'
import { quote } from '../../../core/model/labels.ts'
import { httpClientConfig } from '../../../core/schema/http-client.ts'
import { alwaysPrinted, bool, field, filePath, optional, secret, struct, text } from '../../../core/schema/schema.ts'
import type { Field, Report, Schema } from '../../../core/schema/schema.ts'
import { parseGoUrl, redactUrl } from '../../../core/model/net/url.ts'

/** The problem with the URL of a web server, or null. @see alertmanager config/common ParseURL */
function webUrlProblem(address: string): string | null {
  const { problem, scheme, host } = parseGoUrl(address)
  if (problem !== null) return problem
  if (scheme !== 'http' && scheme !== 'https') return `unsupported scheme "${scheme}" for URL`
  return host === '' ? 'missing host for URL' : null
}

/** A URL of a web server; '' if missing. */
export function webUrl(): Schema<string> {
  return { ...text({ check: webUrlProblem }), print: redactUrl }
}

/**
 * A URL that contains a password, for example from a chat service. `<secret>` is accepted, because printed
 * configurations contain it. With `templates`, the URL may contain templates, and is checked only when a notification
 * is sent.
 */
export function secretUrl(options: { templates?: boolean } = {}): Schema<Secret> {
  const inner = secret()
  return {
    ...inner,
    read(node, reader, path) {
      const value = inner.read(node, reader, path)
      const address = value?.reveal() ?? ''
      // A key without a value counts as not set. A quoted empty string is checked like any other URL.
      const isUnquoted = node.kind === 'scalar' && node.plain
      if (address === '' && isUnquoted) return value
      const isTemplate = options.templates === true && address.includes('{{')
      if (address === '<secret>' || isTemplate) return value
      const why = webUrlProblem(address)
      if (why === null) return value

      const isMalformed = parseGoUrl(address).problem !== null
      if (!isMalformed) return reader.problem(node.at, path, why)
      // The parser's message contains the secret URL, so only its last part is shown
      const lastPart = why.slice(why.lastIndexOf(': '))
      return reader.problem(node.at, path, `not a URL${lastPart}`)
    },
  }
}

/** A secret, and the name of a file that may have it instead: `api_key` and `api_key_file`. */
export function secretOrFile<N extends string>(name: N, schema: Schema<Secret> = secret()) {
  type Pair = { [K in N]: Field<Secret> } & { [K in `${N}_file`]: Field<string> }
  return { [name]: field(schema), [`${name}_file`]: field(filePath()) } as Pair
}

/** A text whose default is one of the default templates. */
export function templated(name: string, schema = text()): Field<string> {
  return field(schema, `{{ template "${name}" . }}`)
}

/** The keys that all integrations begin with. */
export function commonFields({ sendsResolvedByDefault }: Readonly<{ sendsResolvedByDefault: boolean }>) {
  return {
    send_resolved: alwaysPrinted(bool(), sendsResolvedByDefault),
    http_config: field(optional(httpClientConfig)),
  }
}

/** Whether a text, a secret or a number is set. */
export function isGiven(value: unknown): boolean {
  if (value instanceof Secret) return !value.isEmpty
  return value !== '' && value !== null && value !== undefined && value !== 0
}

/** Reports a problem if a value is set both in the configuration and by a file. */
export function atMostOne<V extends object>(
  value: V,
  report: Report,
  name: keyof V & string,
  file: keyof V & string,
): void {
  if (isGiven(value[name]) && isGiven(value[file])) report(file, `at most one of ${name} & ${file} must be configured`)
}

/** Reports a problem unless a value is set either in the configuration or by a file, but not both. */
export function exactlyOne<V extends object>(
  value: V,
  report: Report,
  name: keyof V & string,
  file: keyof V & string,
): void {
  if (!isGiven(value[name]) && !isGiven(value[file])) report(null, `one of ${name} or ${file} must be configured`)
  atMostOne(value, report, name, file)
}

/** The keys for services that provide a URL for messages. */
export const webhookFields = {
  ...commonFields({ sendsResolvedByDefault: true }),
  webhook_url: field(secretUrl()),
  webhook_url_file: field(filePath()),
}
/** The struct options for `webhookFields`: exactly one of `webhook_url` and `webhook_url_file` must be set. */
export const webhookUrlCheck = {
  check: (value: { webhook_url: unknown; webhook_url_file: string }, report: Report) =>
    exactlyOne(value, report, 'webhook_url', 'webhook_url_file'),
}

/**
 * A row in a table of a message, in Slack's format, which other services have adopted.
 * `slack.plain` is the name of the Go type, which error messages contain.
 */
export const attachmentField = (service: string) =>
  struct(
    'slack.plain',
    { title: field(text()), value: field(text()), short: field(optional(bool())) },
    {
      check(value, report) {
        if (value.title === '') report(null, `missing title in ${service} field configuration`)
        if (value.value === '') report(null, `missing value in ${service} field configuration`)
      },
    },
  )

const bracketedHost = /\[[^[\]]*\]/.source
const plainHost = /[^:[\]]*/.source
const hostAndOptionalPort = new RegExp(`^(?:${bracketedHost}|${plainHost})(?::([^:]*))?$`)

/** `host:port`; '' if missing. @see Go net.SplitHostPort */
export const hostPort = text({
  check(address) {
    if (address === '') return null
    const match = hostAndOptionalPort.exec(address)
    if (match === null) {
      const why = address.includes('[') ? "missing ']' in address" : 'too many colons in address'
      return `address ${address}: ${why}`
    }
    const [, port] = match
    if (port === undefined) return `address ${address}: missing port in address`
    return port === '' ? `address ${quote(address)}: port cannot be empty` : null
  },
})
