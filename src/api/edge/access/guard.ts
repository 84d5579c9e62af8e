// Applies --web.access.file to requests: identifies the caller, compares its rights with the route's, and logs changes.
import type { IncomingMessage } from 'node:http'
import { messageOf, PromhiveError } from '../../../base/errors.ts'
import type { Logger } from '../../../base/logger.ts'
import { isUnsafeMethod } from '../cross-origin.ts'
import type { ApiResponse } from '../envelope.ts'
import { splitUrl, type EdgeClock, type Route } from '../routes.ts'
import type { WebGuard } from '../web-security.ts'
import { Authenticator, type AuthenticatorDependencies, type Identified } from './authenticator.ts'
import { Caller } from './caller.ts'
import { FailedLogins } from './failed-logins.ts'
import type { AccessSource } from './options.ts'

/** Longer values are cut in the audit log. */
const auditCharsMax = 2_000

export type GuardDependencies = Readonly<{ source: AccessSource; web: WebGuard; clock: EdgeClock; logger: Logger }>

export class AccessGuard {
  readonly #source: AccessSource
  readonly #deps: AuthenticatorDependencies
  readonly #audit: Logger
  #current: Authenticator | null = null

  constructor({ source, web, clock, logger }: GuardDependencies) {
    this.#source = source
    this.#deps = { web, logger, failures: new FailedLogins(clock) }
    this.#audit = logger.child({}, { ignoresLevel: true })
  }

  get #authenticator(): Authenticator {
    const options = this.#source.current()
    if (this.#current?.options !== options) this.#current = new Authenticator(options, this.#deps)
    return this.#current
  }

  /** Returns the caller, or the response that asks for credentials. A known caller's right is checked by `demandRight`. */
  identify(request: IncomingMessage, { right }: Route): Identified | Promise<Identified> {
    const authenticator = this.#authenticator
    const caller = authenticator.identify(request)
    if (!(caller instanceof Caller) || caller.credential !== 'anonymous') return caller
    const isOpen = right === 'none' || caller.may(right === 'login' ? 'read' : right)
    return isOpen ? caller : this.challenge()
  }

  challenge(): ApiResponse {
    return this.#authenticator.challenge('this server needs a login or a token')
  }

  /**
   * Logs a request that changes something, or was meant to. Samples, pushes and alerts arrive too often to be logged.
   * @param outcome the status of the response, or what was thrown instead.
   */
  audit(request: IncomingMessage, route: Route, caller: Caller, outcome: unknown, details: () => Readonly<Record<string, string>>): void {
    const { method, url = '' } = request
    const isChange = route.right === 'write' ? method === 'DELETE' : route.right === 'silence' || route.right === 'admin'
    if (!isChange || !isUnsafeMethod(method) || route.readsOnly === true) return
    const isRefusal = outcome === 403 || (outcome instanceof PromhiveError && outcome.code === 'FORBIDDEN')
    const texts = Object.entries({ path: splitUrl(url).path, ...details() }).map(([name, text]) => [name, text.slice(0, auditCharsMax)])
    this.#audit.info(
      {
        user: caller.name,
        credential: caller.credential,
        client: this.#authenticator.addressOf(request),
        method,
        ...Object.fromEntries(texts),
        outcome: isRefusal ? 'refused' : typeof outcome === 'number' && outcome < 400 ? 'done' : 'failed',
        ...(typeof outcome === 'number' ? { status: outcome } : { err: messageOf(outcome).slice(0, auditCharsMax) }),
      },
      'Audit',
    )
  }
}

/** Throws FORBIDDEN if the caller lacks the right that the route needs. */
export function demandRight(caller: Caller, { right }: Route): void {
  if (right === 'none' || right === 'login' || caller.may(right)) return
  throw new PromhiveError('FORBIDDEN', `${caller.toString()} does not have the right "${right}"`)
}
