import { SendFailure } from './failure.ts'
import { redactorFor } from './redaction.ts'

/** Invalid UTF-8 becomes U+FFFD instead of an error, because error pages of proxies come in any encoding. */
const lenientDecoder = new TextDecoder()

/**
 * The response of a service. The status counts even if the body was cut off, too long or too late,
 * because it shows that the request arrived.
 */
export class ReceiverResponse {
  readonly status: number
  readonly headers: Readonly<Record<string, string>>
  readonly #url: string
  /** The body, or the error that kept it from being read completely. */
  readonly #body: Uint8Array | SendFailure

  constructor(url: string, status: number, headers: Readonly<Record<string, string>>, body: Uint8Array | SendFailure) {
    this.#url = url
    this.status = status
    this.headers = headers
    this.#body = body
  }

  /** The body as it was sent, for ids and tokens. It must not be quoted. @throws SendFailure if it is incomplete. */
  get unredactedText(): string {
    if (this.#body instanceof SendFailure) throw this.#body
    return lenientDecoder.decode(this.#body)
  }

  /** The body without the secrets of the request's URL. @throws SendFailure if it is incomplete. */
  get text(): string {
    return redactorFor(this.#url)(this.unredactedText)
  }

  /** The JSON object in the body, with its strings redacted like `text`. @throws SendFailure if it is incomplete. */
  get json(): Readonly<Record<string, unknown>> {
    return jsonObject(this.unredactedText, redactorFor(this.#url))
  }

  /** Like `text`, but '' if the body is incomplete. */
  get errorBody(): string {
    return this.#body instanceof SendFailure ? '' : this.text
  }
}

/** The JSON object in a text, or an empty object if there is none. */
export function jsonObject(text: string, mapString = (value: string) => value): Readonly<Record<string, unknown>> {
  try {
    const value: unknown = JSON.parse(text, (_, item: unknown) => (typeof item === 'string' ? mapString(item) : item))
    return typeof value === 'object' && value !== null ? (value as Record<string, unknown>) : {}
  } catch {
    return {}
  }
}
