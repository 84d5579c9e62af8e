// The sessions of those who sign in with the login form. Like those of single sign-on, they are signed cookies.
//
//   page ─▶ GET /login ─▶ POST /login ─▶ page ─ … ─▶ POST /logout
//
// The name of a cookie has a digest of the password's hash. So a new password ends the session, and the ports of one
// host do not replace each other's cookies if their users differ.
import { hash, randomUUID } from 'node:crypto'
import type { IncomingMessage } from 'node:http'
import { dayMs } from '../../../../core/base/time/units.ts'
import { expiredMs, type SignedCookies } from './signed-cookies.ts'

/** Long, so that a link in a notification opens at once, and a wall screen needs no attention. */
const sessionMs = 30 * dayMs
const formMs = dayMs
/** Only the newest cookies are read, because each costs a signature. */
const cookiesMax = 16
const purposeBeginning = 'password'

type Request = Pick<IncomingMessage, 'headers'>
/** Who has signed in: a user of the web configuration, or the holder of a token. */
export type Login = Readonly<{ kind: 'password' | 'token'; name: string }>

export class PasswordSessions {
  readonly #cookies: SignedCookies
  readonly #hashesOf: (login: Login) => readonly string[]

  /** @param hashesOf returns the current hashes of a user's password, or of the tokens with a name. */
  constructor(cookies: SignedCookies, hashesOf: (login: Login) => readonly string[]) {
    this.#cookies = cookies
    this.#hashesOf = hashesOf
  }

  /** Null without a session. */
  loginOf(request: Request): Login | null {
    return this.#sessionsOf(request).at(-1)?.login ?? null
  }

  /**
   * The cookie of a new session.
   * @param secretHash the hash that the password or token has matched.
   */
  begin(request: Request, login: Login, secretHash: string): string {
    // Plain HTTP can neither see nor replace a secure cookie, so it needs another name
    const purpose = purposeOf(secretHash) + (isHttps(request) ? 's' : '')
    return this.#cookies.write(purpose, login, sessionMs, isHttps(request))
  }

  /** Ends the request's sessions, and returns the cookies that delete them. */
  end(request: Request): string[] {
    return this.#sessionsOf(request).map(({ purpose }) => {
      this.#cookies.revoke(request, purpose)
      return this.#cookies.write(purpose, null, expiredMs, isHttps(request))
    })
  }

  /** A random value for the login form, and its cookie. A page of another site cannot know it. */
  newFormToken(request: Request): Readonly<{ token: string; cookie: string }> {
    // Forms in several tabs share the value
    const token = this.formTokenOf(request) ?? randomUUID()
    return { token, cookie: this.#cookies.write('form', token, formMs, false) }
  }

  formTokenOf(request: Request): string | undefined {
    return this.#cookies.read(request, 'form') as string | undefined
  }

  /** The valid sessions, the newest last. */
  #sessionsOf(request: Request): Readonly<{ purpose: string; login: Login }>[] {
    const purposes = this.#cookies.purposes(request, purposeBeginning).slice(-cookiesMax)
    return purposes.flatMap((purpose) => {
      const login = this.#cookies.read(request, purpose) as Login | null | undefined
      if (!login) return []
      const isCurrent = this.#hashesOf(login).some((secretHash) => purpose.startsWith(purposeOf(secretHash)))
      return isCurrent ? [{ purpose, login }] : []
    })
  }
}

/** The digest does not help to guess a password, because it hides the salt. */
const purposeOf = (secretHash: string): string => purposeBeginning + hash('sha256', secretHash).slice(0, 16)

/** Asks the browser, because one server may be reached by HTTPS through a proxy, and by HTTP through a tunnel. */
const isHttps = ({ headers: { origin = '' } }: Request): boolean => origin.startsWith('https:')
