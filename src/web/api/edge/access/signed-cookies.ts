// Cookies whose content the browser can read but not change. All sessions are such cookies, so the server stores
// only those that were ended early.
//
//   promhive_‹purpose›_‹id of the key› = ‹JSON in base64url› . ‹HMAC-SHA256 of the name and this text›
import { createHmac, hash, timingSafeEqual } from 'node:crypto'
import type { IncomingMessage } from 'node:http'
import type { EdgeClock } from '../routes.ts'
import type { CookieOptions } from './options.ts'

/** Browsers drop a cookie whose name and value have more than 4096 bytes. */
export const cookieBytesMax = 4_000

/** The lifetime with which a cookie is deleted. */
export const expiredMs = 0

type Request = Pick<IncomingMessage, 'headers'>
/** `id` tells a cookie from all others. */
type ValidCookie = Readonly<{ id: string; value: unknown; untilMs: number }>

export class SignedCookies {
  readonly #options: CookieOptions
  readonly #clock: Pick<EdgeClock, 'nowMs'>

  constructor(options: CookieOptions, clock: Pick<EdgeClock, 'nowMs'>) {
    this.#options = options
    this.#clock = clock
  }

  /**
   * The value of a Set-Cookie header. A lifetime of 0 deletes the cookie.
   * @param isSecure the cookie is only sent over HTTPS.
   */
  write(purpose: string, value: unknown, lifetimeMs: number, isSecure: boolean): string {
    const json = JSON.stringify({ value, untilMs: this.#clock.nowMs() + lifetimeMs })
    const unsigned = `${this.#name(purpose)}=${Buffer.from(json).toString('base64url')}`
    // Lax, because the provider's redirect and links in notifications come from other sites.
    const attributes = `Max-Age=${Math.ceil(lifetimeMs / 1000)}; Path=/; HttpOnly; SameSite=Lax`
    return `${unsigned}.${sign(unsigned, this.#options.signingKeys()[0]!)}; ${attributes}${isSecure ? '; Secure' : ''}`
  }

  /** Undefined if the request has no such cookie, or only a forged, expired or revoked one. */
  read(request: Request, purpose: string): unknown {
    return this.#validCookie(request, purpose)?.value
  }

  /** Makes the request's cookie invalid, and with it all its copies. */
  revoke(request: Request, purpose: string): void {
    const cookie = this.#validCookie(request, purpose)
    if (cookie !== undefined) this.#options.signOuts.add(cookie.id, cookie.untilMs)
  }

  /** The purposes of the request's cookies that begin with this text, in their order. The cookies may be invalid. */
  purposes({ headers: { cookie = '' } }: Request, beginning: string): string[] {
    const purposes = Array.from(cookie.matchAll(/(?:^|; *)promhive_([a-z\d]+)_/g), ([, purpose]) => purpose!)
    return [...new Set(purposes)].filter((purpose) => purpose.startsWith(beginning))
  }

  #validCookie({ headers: { cookie } }: Request, purpose: string): ValidCookie | undefined {
    if (cookie === undefined) return undefined
    const prefix = `${this.#name(purpose)}=`
    const signedPair = cookie.split(/; */).find((pair) => pair.startsWith(prefix)) ?? ''
    const dotIndex = signedPair.lastIndexOf('.')
    if (dotIndex < 0) return undefined

    const givenSignature = Buffer.from(signedPair.slice(dotIndex + 1))
    const isSignedWith = (key: Uint8Array): boolean => {
      const expectedSignature = Buffer.from(sign(signedPair.slice(0, dotIndex), key))
      return givenSignature.length === expectedSignature.length && timingSafeEqual(givenSignature, expectedSignature)
    }
    if (!this.#options.signingKeys().some(isSignedWith)) return undefined

    const json = Buffer.from(signedPair.slice(prefix.length, dotIndex), 'base64url').toString()
    const { value, untilMs } = JSON.parse(json) as Readonly<{ value: unknown; untilMs: number }>
    const id = hash('sha256', givenSignature).slice(0, 32)
    const isValid = this.#clock.nowMs() < untilMs && !this.#options.signOuts.has(id)
    return isValid ? { id, value, untilMs } : undefined
  }

  /** Browsers share cookies among the ports of a host, so programs with different keys need different names. */
  #name(purpose: string): string {
    // The signature of a fixed text identifies the key without revealing it
    return `promhive_${purpose}_${sign('id', this.#options.cookieKey()).slice(0, 8)}`
  }
}

const sign = (text: string, key: Uint8Array): string => createHmac('sha256', key).update(text).digest('base64url')
