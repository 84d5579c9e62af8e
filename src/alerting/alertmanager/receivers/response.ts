import { SendFailure } from './failure.ts'

/** Bytes that are no UTF-8 become U+FFFD: error pages of proxies come in any encoding. */
const lenient = new TextDecoder()

/**
 * The response of a service. The status counts even if the body was cut off, too long or too late,
 * because it shows that the request arrived.
 */
export class ReceiverResponse {
  readonly status: number
  readonly headers: Readonly<Record<string, string>>
  readonly #body: Uint8Array | SendFailure

  constructor(status: number, headers: Readonly<Record<string, string>>, body: Uint8Array | SendFailure) {
    this.status = status
    this.headers = headers
    this.#body = body
  }

  /** @throws SendFailure if the body is incomplete. */
  get text(): string {
    if (this.#body instanceof SendFailure) throw this.#body
    return lenient.decode(this.#body)
  }

  /** The body of a refusal, as far as it arrived. */
  get errorBody(): string {
    return this.#body instanceof SendFailure ? '' : this.text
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
