// Runs a login of a cloud's library with our HTTP client, and turns its failures into our errors.
import { messageOf, PromhiveError } from '../base/errors.ts'
import { redactUrl } from '../model/net/url.ts'
import type { SendLogin } from '../ports/clouds.ts'
import type { Api } from './api.ts'

/** Throws the error of a request that got no response, or else DISCOVERY, with `detail.status` after a refusal. */
export async function libraryLogin<T>(api: Api, logIn: (send: SendLogin) => Promise<T>): Promise<T> {
  // Libraries reduce the outcome of their last request to words such as "network_error"
  let networkError: unknown = null
  let refusal = null as Readonly<{ url: string; status: number }> | null
  const send: SendLogin = async (url, request) => {
    const response = await api.exchange(url, request).catch((thrown: unknown) => {
      networkError = thrown
      throw thrown
    })
    networkError = null
    refusal = response.status < 300 ? null : { url: redactUrl(url), status: response.status }
    return response
  }

  try {
    return await logIn(send)
  } catch (thrown) {
    if (thrown instanceof PromhiveError) throw thrown
    if (networkError !== null) throw networkError

    // These errors quote the value that they are about, which may be a token. So may the request in a `cause`
    const isQuoting = thrown instanceof SyntaxError || thrown instanceof TypeError
    const message = isQuoting ? 'a key, token or response has an invalid format' : messageOf(thrown)
    if (refusal === null) throw new PromhiveError('DISCOVERY', message)
    const { url, status } = refusal
    throw new PromhiveError('DISCOVERY', `${url} answered ${status}: ${message}`, { status })
  }
}
