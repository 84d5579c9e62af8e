// The dependencies of receivers, and the type of an integration: a function that makes one attempt and throws a
// SendFailure if it fails.
import type { Cancellation } from '../../../core/base/cancel.ts'
import type { Logger } from '../../../core/base/logger.ts'
import type { Report, Schema } from '../../../core/schema/schema.ts'
import type { HttpClientOptions } from '../../../core/model/http-options.ts'
import type { Clouds } from '../../../core/ports/clouds.ts'
import type { Clock } from '../../../core/ports/clock.ts'
import type { Disk } from '../../../core/ports/disk.ts'
import type { Http, HttpClient } from '../../../core/ports/http.ts'
import type { Mail } from '../../../core/ports/mail.ts'
import type { Notification, ReceiverData } from '../notification.ts'
import type { Templates } from '../templates/templates.ts'
import type { ReceiverGlobals } from './global.ts'
import type { Markup } from './markup.ts'
import type { PlainForm } from './plain-form.ts'
import type { Texts } from './texts.ts'

export type ReceiverDependencies = Readonly<{
  clock: Clock
  http: Http
  mail: Mail
  clouds: Pick<Clouds, 'aws'>
  /** Files with passwords, tokens and URLs, which are read each time they are used. */
  files: Pick<Disk, 'read' | 'exists'>
  templates: Templates
  logger: Logger
  /** Environment variables, which may contain AWS' keys. */
  environment: Readonly<Record<string, string | undefined>>
  /** Whether the receiver gets no alert but a heartbeat. Default: false. */
  isHeartbeat?: boolean
}>

/** The dependencies of one integration, with an HTTP client that uses its `http_config`. */
export type IntegrationDependencies = ReceiverDependencies & Readonly<{ client: HttpClient }>

export type Attempt = Readonly<{
  notification: Notification
  /** Expands the configured templates with the data of this notification. */
  texts: Texts
  /**
   * Null in the first try. If the full message was refused or a template failed, this holds the fallback texts. The
   * integration then sends the smallest message that its service accepts, to the same destination and under the same
   * incident key.
   */
  plain: PlainForm | null
  signal: Cancellation
  logger: Logger
}>
/** Makes one attempt; returns the data to keep in the notification log. */
export type Send = (attempt: Attempt) => Promise<ReceiverData | void>

/** One kind of integration, the entries of `<name>_configs`. */
export type Integration<O> = Readonly<{
  /** The schema of an entry in the configuration. */
  section: Schema<O>
  /** Returns the options that an entry inherits from `global`, except http_config. */
  inherit?: (entry: O, global: ReceiverGlobals, report: Report) => Partial<O>
  /** Changes the options of the HTTP client, for services that ignore parts of `http_config`. */
  client?: (options: O, http: HttpClientOptions, environment: ReceiverDependencies['environment']) => HttpClientOptions
  /** How the service formats texts. Default: not at all. */
  markup?: Markup
  /** False disables the fallback to plain text, because programs read the requests and expect their usual format. */
  hasPlainForm?: false
  /** Called once for each configured entry. The result sends all its notifications. */
  open: (options: O, deps: IntegrationDependencies) => Send
}>
