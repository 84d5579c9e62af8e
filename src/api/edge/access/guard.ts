// Applies --web.access.file to requests: identifies their callers, and logs their changes.
import type { IncomingMessage } from 'node:http'
import { messageOf, PromhiveError } from '../../../base/errors.ts'
import type { Logger } from '../../../base/logger.ts'
import type { ApiResponse } from '../envelope.ts'
import type { ApiRequest, EdgeClock, Handler, Route, Streaming } from '../routes.ts'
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

  /** Runs a request that changes something, and logs its outcome, even if the client has gone by then. */
  async audit(request: ApiRequest, run: () => ReturnType<Handler>): Promise<ApiResponse | Streaming> {
    try {
      const response = await run()
      const status = typeof response === 'function' ? 200 : response.status
      this.#log(request, status === 403 ? 'refused' : status < 400 ? 'done' : 'failed', { status: String(status) })
      return response
    } catch (thrown) {
      this.#log(request, thrown instanceof PromhiveError && thrown.code === 'FORBIDDEN' ? 'refused' : 'failed', { err: messageOf(thrown) })
      throw thrown
    }
  }

  #log({ raw, caller, method, path, form, scope, audited }: ApiRequest, outcome: string, result: Readonly<Record<string, string>>): void {
    const parameters = JSON.stringify(form.entries())
    const fields = {
      user: caller!.name,
      credential: caller!.credential,
      client: this.#authenticator.addressOf(raw),
      method,
      path,
      ...(parameters !== '{}' && { parameters }),
      ...(scope !== null && { scope: scope.text }),
      ...audited,
      outcome,
      ...result,
    }
    this.#audit.info(Object.fromEntries(Object.entries(fields).map(([name, text]) => [name, text.slice(0, auditCharsMax)])), 'Audit')
  }
}
