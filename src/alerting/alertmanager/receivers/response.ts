import { SendFailure } from './failure.ts'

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

  /** @throws SendFailure if the body is incomplete. */
  get text(): string {
    if (this.#body instanceof SendFailure) throw this.#body
    return lenientDecoder.decode(this.#body)
  }

  /**
   * The body for error messages; '' if it is incomplete. The request's path and query are redacted, because error pages
   * often quote them and they may be secret.
   */
  get errorBody(): string {
    if (this.#body instanceof SendFailure) return ''
    const { pathname = '', search = '' } = URL.parse(this.#url) ?? {}
    // A path that is only `/` is no secret
    const secrets = [pathname + search, pathname, search].filter((part) => part.length > 1)
    let text = this.text
    for (const secret of secrets) text = text.replaceAll(secret, '<redacted>')
    return text
  }
}

/** The JSON object in a text, or an empty object if there is none. */
export function jsonObject(text: string): Readonly<Record<string, unknown>> {
  try {
    const value: unknown = JSON.parse(text)
    return typeof value === 'object' && value !== null ? (value as Record<string, unknown>) : {}
  } catch {
    return {}
  }
}
