// Cookies whose content the browser can read but not change. They make sessions possible without storing any.
//
//   promhive_‹purpose›_‹id of the key› = ‹JSON in base64url› . ‹HMAC-SHA256 of the name and this text›
import { createHmac, timingSafeEqual } from 'node:crypto'
import type { IncomingMessage } from 'node:http'
import type { EdgeClock } from '../routes.ts'

/** Browsers drop a cookie whose name and value have more than 4096 bytes. */
export const cookieBytesMax = 4_000

export class SignedCookies {
  readonly #key: () => Uint8Array
  readonly #clock: Pick<EdgeClock, 'nowMs'>

  constructor(key: () => Uint8Array, clock: Pick<EdgeClock, 'nowMs'>) {
    this.#key = key
    this.#clock = clock
  }

  /**
   * The value of a Set-Cookie header. A lifetime of 0 deletes the cookie.
   * @param isSecure the cookie is only sent over HTTPS.
   */
  write(purpose: string, value: unknown, lifetimeMs: number, isSecure: boolean): string {
    const text = Buffer.from(JSON.stringify({ value, untilMs: this.#clock.nowMs() + lifetimeMs })).toString('base64url')
    const name = this.#name(purpose)
    // Lax, because the provider's redirect and links in notifications come from other sites.
    const attributes = `Max-Age=${Math.ceil(lifetimeMs / 1000)}; Path=/; HttpOnly; SameSite=Lax${isSecure ? '; Secure' : ''}`
    return `${name}=${text}.${this.#sign(`${name}=${text}`)}; ${attributes}`
  }

  /** Undefined if the request has no such cookie, or only a forged or expired one. */
  read({ headers: { cookie } }: Pick<IncomingMessage, 'headers'>, purpose: string): unknown {
    if (cookie === undefined) return undefined
    const start = `${this.#name(purpose)}=`
    const found = cookie.split(/; */).find((one) => one.startsWith(start)) ?? ''
    const dot = found.lastIndexOf('.')
    if (dot < 0) return undefined
    const given = Buffer.from(found.slice(dot + 1))
    const wanted = Buffer.from(this.#sign(found.slice(0, dot)))
    if (given.length !== wanted.length || !timingSafeEqual(given, wanted)) return undefined
    const text = Buffer.from(found.slice(start.length, dot), 'base64url').toString()
    const { value, untilMs } = JSON.parse(text) as Readonly<{ value: unknown; untilMs: number }>
    return this.#clock.nowMs() < untilMs ? value : undefined
  }

  /** Browsers share cookies among the ports of a host, so programs with different keys need different names. */
  #name(purpose: string): string {
    // The signature of a fixed text identifies the key without revealing it
    return `promhive_${purpose}_${this.#sign('id').slice(0, 8)}`
  }

  #sign(text: string): string {
    return createHmac('sha256', this.#key()).update(text).digest('base64url')
  }
}
