// Requests to an identity provider, with the proxy, TLS settings and credentials of its section.
//
// That section is `oidc`, or an entry of `jwt`, in the access file (--web.access.file).
import { messageOf } from '../../core/base/errors.ts'
import { isDefaultHttpClient, toHttpClientOptions, type HttpClientValue } from '../../core/schema/http-client.ts'
import { nodeHttp } from '../../core/ports/node/http/http.ts'

export const providerTimeoutMs = 10_000
const responseBytesMax = 1 << 20

export type ProviderFetch = (url: string, options?: RequestInit) => Promise<Response>

/** Whether Node was started with --use-env-proxy, or its environment variable. */
const usesEnvironmentProxy = (): boolean =>
  process.env['NODE_USE_ENV_PROXY'] === '1' ||
  [process.env['NODE_OPTIONS'], ...process.execArgv].join(' ').includes('--use-env-proxy')

/** Unlike other HTTP clients, that of a provider follows no redirects by default. */
const hasDefaultSettings = (section: HttpClientValue): boolean =>
  !section.follow_redirects && isDefaultHttpClient({ ...section, follow_redirects: true })

export function providerFetch(section: HttpClientValue): ProviderFetch {
  // A section without HTTP settings obeys Node's --use-env-proxy, with which HTTP_PROXY is the default for HTTPS too
  const obeysNode = usesEnvironmentProxy() && hasDefaultSettings(section)
  const { env } = process
  const environment = obeysNode ? { https_proxy: env['http_proxy'] ?? env['HTTP_PROXY'], ...env } : env

  const http = nodeHttp({ environment, userAgent: 'Promhive' })
  return async (url, options) => {
    const request = new Request(url, options)
    // Requests are rare, so no connection is kept that a changed access file would have to close.
    const client = http.client({ ...toHttpClientOptions(section), ...(obeysNode && { proxyFromEnvironment: true }) })
    try {
      const { status, headers, body } = await client.request({
        url,
        headers: Object.fromEntries(request.headers),
        ...(request.method === 'POST'
          ? { method: 'POST', body: new Uint8Array(await request.arrayBuffer()) }
          : { method: 'GET' }),
        timeoutMs: providerTimeoutMs,
        bodyBytesMax: responseBytesMax,
      })
      // `Response` rejects the pseudo-headers of HTTP/2, such as `:status`
      const plainHeaders = Object.entries(headers).filter(([name]) => !name.startsWith(':'))
      return new Response(body.length === 0 ? null : new Uint8Array(body), { status, headers: plainHeaders })
    } finally {
      await client.close()
    }
  }
}

/** An error's message with that of its cause, which has the detail: `fetch failed: connect ECONNREFUSED`. */
export const reasonOf = (thrown: unknown): string =>
  thrown instanceof Error && thrown.cause instanceof Error
    ? `${thrown.message}: ${thrown.cause.message}`
    : messageOf(thrown)
