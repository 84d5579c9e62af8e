import type { Cancellation } from '../base/cancel.ts'
import type { TlsOptions } from '../model/http-options.ts'

/** Sends mail. Adapter: node/mail.ts (SMTP). */
export interface Mail {
  /**
   * Sends a mail to a server. Resolves when the server has accepted it, with the recipients that it did not accept.
   * If it accepts no recipient, this is an error.
   * Throws PromhiveError BAD_REQUEST (an invalid address), CONFIG_INVALID (an invalid certificate or key), UNAVAILABLE
   * (errors of the server or the connection; its detail is a MailFailure), QUERY_CANCELED.
   */
  send(mail: OutgoingMail, server: MailServer, signal: Cancellation): Promise<UnreachedRecipients>
}

/** Addresses that the server has refused permanently (5xx), and temporarily (4xx). */
export type UnreachedRecipients = Readonly<{ refused: readonly string[]; deferred: readonly string[] }>

export type MailFailure = Readonly<{
  /** Set if the server has accepted no recipient. */
  recipients?: UnreachedRecipients
  /** True if the server has read the mail's content, and refused it permanently. */
  isContent?: boolean
}>

export type OutgoingMail = Readonly<{
  /** The sender for the server: one address, `Name <a@b>` or `a@b`. */
  from: string
  /** One or more addresses, separated by commas. */
  to: string
  /** Headers, without Date and those that describe the content. A Message-Id is added if there is none. */
  headers: readonly (readonly [name: string, value: string])[]
  sentAtMs: number
  /** The content as text and as HTML; '' omits one of them. */
  text: string
  html: string
}>

export type MailServer = Readonly<{
  host: string
  port: number
  /** Name of this machine for the server. */
  hello: string
  /** Whether the connection uses TLS from the start. */
  implicitTls: boolean
  /** Whether STARTTLS is required. Otherwise the connection is not encrypted. */
  requireTls: boolean
  /** Pass the same object for each mail, so that its certificates are loaded only once. */
  tls: TlsOptions | undefined
  /** Null: no login, even if the server offers it. The password is for PLAIN and LOGIN, the secret for CRAM-MD5. */
  login: Readonly<{ user: string; identity: string; password: string; secret: string }> | null
}>
