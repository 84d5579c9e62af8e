// The settings of an entry of `email_configs` that say how to reach the mail server.
import { printAddress, splitHostPort } from '../../core/model/net/address.ts'
import { failure, success, type Result } from '../../core/base/result.ts'

/** Without any of these, a server on another machine needs a certificate that the system trusts. */
export type MailSecurity = Readonly<{
  noTls?: boolean | undefined
  /** Accepts any certificate. */
  insecure?: boolean | undefined
  caFile?: string | undefined
  /** The name in the certificate, if it is not the server's. */
  name?: string | undefined
}>

type Settings = Readonly<Record<string, unknown>>

const submissionPort = 587
const implicitTlsPort = 465

export function smarthostOf(server: string): string {
  const { host, port } = splitHostPort(server)
  return printAddress({ host, port: port || submissionPort })
}

export const isOnThisMachine = (smarthost: string): boolean => /^(localhost|127\.0\.0\.1|\[::1\]):/.test(smarthost)

export const passwordInClear =
  'without TLS, everybody on the network could read the password. Let the relay accept this machine without a login'

/** @param fileOption gives the option with the content of a file, or the one that names it. */
export function securitySettings(
  smarthost: string,
  { noTls = false, insecure = false, caFile, name }: MailSecurity,
  fileOption: (key: string, path: string) => Settings,
): Result<Settings> {
  const tls = {
    ...(insecure && { insecure_skip_verify: true }),
    ...(caFile !== undefined && fileOption('ca', caFile)),
    ...(name !== undefined && { server_name: name }),
  }
  const hasTlsSettings = Object.keys(tls).length > 0
  if ([noTls, insecure, caFile !== undefined].filter(Boolean).length > 1 || (noTls && hasTlsSettings))
    return failure('give only one of --smtp.no-tls, --smtp.insecure and --smtp.ca-file')
  // `global` may turn TLS off
  if (hasTlsSettings) return success({ require_tls: true, tls_config: tls })

  if (noTls && smarthost.endsWith(`:${implicitTlsPort}`))
    return success({ require_tls: false, force_implicit_tls: false })
  // A mail server on this machine rarely has a valid certificate, and the connection does not leave the machine
  return success(noTls || isOnThisMachine(smarthost) ? { require_tls: false } : {})
}

/** What to say after a test has failed; null if the error is not about encryption. */
export function mailAdvice(error: string): string | null {
  if (/certificate|altnames/i.test(error))
    return (
      'To trust this mail server, give --smtp.ca-file with its certificate or authority, and --smtp.tls-name if the ' +
      'certificate is for another name. --smtp.insecure accepts any certificate.'
    )
  return /STARTTLS/.test(error) ? 'For a relay in your own network that has no TLS, give --smtp.no-tls.' : null
}
