// Makes spans for requests to other programs. A header passes the trace on, so that the receivers can continue it.
import { messageOf } from '../../core/base/errors.ts'
import type { Span, Tracer } from '../../core/base/span.ts'
import type { Http, HttpClient, HttpRequest } from '../../core/ports/http.ts'

export function tracedHttp(http: Http, tracer: Tracer): Http {
  return {
    client(options, name) {
      const client = http.client(options, name)
      const traced: HttpClient = {
        request(request) {
          const span = beginSpan(request, tracer)
          return span === null ? client.request(request) : tracedRequest(client, request, span)
        },
        close: () => client.close(),
      }
      return traced
    },
  }
}

function beginSpan({ method, url, within }: HttpRequest, tracer: Tracer): Span | null {
  // `within` is the parent span. Null means that the request is not traced, and undefined that it may begin a trace
  if (within === null) return null
  const name = `HTTP ${method}`
  if (within !== undefined) return within.child(name, 'client', attributesOf(method, url))
  const span = tracer.begin(name, 'client')
  span?.set(attributesOf(method, url))
  return span
}

/** Attributes of a request. They do not include the path, because some services have their secret in it. */
function attributesOf(method: string, url: string): Readonly<Record<string, string>> {
  return { 'http.request.method': method, 'server.address': URL.parse(url)?.host ?? '' }
}

async function tracedRequest(client: HttpClient, request: HttpRequest, span: Span): ReturnType<HttpClient['request']> {
  try {
    const response = await client.request({
      ...request,
      headers: { ...request.headers, traceparent: span.traceparent },
    })
    span.set({ 'http.response.status_code': response.status })
    const error = response.status >= 400 ? `status ${response.status}` : null
    span.end(error)
    return response
  } catch (thrown) {
    // URLs are removed from the error message, because they may contain secrets
    const quotedUrls = /"[a-z]+:\/\/[^"]*"/gi
    const error = messageOf(thrown).replaceAll(request.url, '<redacted>').replace(quotedUrls, '"<redacted>"')
    span.end(error)
    throw thrown
  }
}
