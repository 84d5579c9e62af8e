// Authorizes requests with a bearer token, which is kept until shortly before it expires.
import { PromhiveError } from '../base/errors.ts'
import type { Clock } from '../ports/clock.ts'
import type { Token } from '../ports/clouds.ts'
import type { Api } from './api.ts'
import { Renewal } from '../ports/renewal.ts'

/** Returns authorization headers. `api` requests the token if one is needed. */
export type Authorize = (api: Api) => Promise<Record<string, string>>

/** How long before its expiry a token is renewed. */
const renewEarlyMs = 120_000

/** @param cloud its name in errors. */
export function bearerLogin(cloud: string, clock: Clock, logIn: (api: Api) => Promise<Token>): Authorize {
  const renewal = new Renewal<{ token: string; untilMs: number }>(clock, renewEarlyMs)
  return async (api) => {
    const { token } = await renewal.current(async () => {
      const { token, validForMs } = await logIn(api)
      if (token === '') throw new PromhiveError('DISCOVERY', `${cloud} gave no access token`)
      return { token, untilMs: clock.nowMs() + validForMs }
    })
    return { authorization: `Bearer ${token}` }
  }
}
