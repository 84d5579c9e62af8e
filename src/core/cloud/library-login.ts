// Runs a login of a cloud's library with our HTTP client, and turns its failures into our errors.
import { messageOf, PromhiveError } from '../base/errors.ts'
import { redactUrl } from '../model/net/url.ts'
import type { SendLogin } from '../ports/clouds.ts'
import type { Api } from './api.ts'

/** Throws the error of a request that got no response, or else DISCOVERY with the library's message. */
export async function libraryLogin<T>(api: Api, logIn: (send: SendLogin) => Promise<T>): Promise<T> {
  // Libraries reduce the outcome of their last request to words such as "network_error"
  let networkError: unknown = null
  let refusal = ''
  const send: SendLogin = async (url, request) => {
    const response = await api.exchange(url, request).catch((thrown: unknown) => {
      networkError = thrown
      throw thrown
    })
    networkError = null
    refusal = response.status < 300 ? '' : `${redactUrl(url)} answered ${response.status}: `
    return response
  }

  try {
    return await logIn(send)
  } catch (thrown) {
    if (thrown instanceof PromhiveError) throw thrown
    // Both could reveal a secret: the message of JSON.parse quotes its text, and a cause may hold the request
    const message = thrown instanceof SyntaxError ? 'a token is not valid JSON' : messageOf(thrown)
    throw networkError ?? new PromhiveError('DISCOVERY', `${refusal}${message}`)
  }
}
