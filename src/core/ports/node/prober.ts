// Probes servers with the code of the HTTP client, so that credentials, proxies and certificates work as for scrapes.
// Unlike a scrape, a probe reuses no connection: an open one says nothing about DNS, the listener or the certificate.
import type { Socket } from 'node:net'
import { setTimeout as delay } from 'node:timers/promises'
import { defaultTlsOptions, withoutCredentialSettings, type HttpClientOptions } from '../../model/http-options.ts'
import type { ClientSettings, ProbeLimits, Prober } from '../prober.ts'
import { Deadline } from './http/exchange.ts'
import { nodeHttp } from './http/http.ts'
import { CredentialFiles } from './net/files.ts'
import { handshake } from './net/handshake.ts'
import { addressesOf, machineLookup, type HostLookup } from './net/lookup.ts'
import { rootsOf, TlsSource } from './net/tls.ts'
import type { DatabaseRefusal } from './probe/mysql.ts'
import { PageVisit } from './probe/page-visit.ts'
import { PortGreetings } from './probe/port-greetings.ts'
import { ProbeTrace } from './probe/trace.ts'

export type NodeProberOptions = Readonly<{
  /** For `proxy_from_environment`, and the system's certificate authorities. */
  environment: Readonly<Record<string, string | undefined>>
  /** Replaces the system's lookup of names for connections. */
  lookup?: HostLookup
}>

/** The same for the server and for the first try of `promhive add`, because a site may respond by it. */
const userAgent = 'Promhive'

export function nodeProber({ environment, lookup = machineLookup }: NodeProberOptions): Prober {
  const http = nodeHttp({ environment, userAgent, lookup })
  const files = new CredentialFiles()
  // The clients keep no connections to the probed servers, and so need not be closed
  const redirectingClient = cached((options) => http.client(options))
  const plainClient = cached((options) => http.client({ ...options, followRedirects: false }))
  const tlsSource = cached(({ tls }) => new TlsSource(tls, files, rootsOf(environment)))
  const greetings = new PortGreetings()

  return {
    lookUp: (host, limits) =>
      traced(lookup, limits, async (trace, deadline) => {
        trace.begin('resolve')
        const [ip] = await deadline.within(addressesOf(host))
        trace.noteIp(ip!)
      }),

    connect: (target, settings, limits) =>
      traced(lookup, limits, async (trace, deadline) => {
        const tls = settings && tlsSource(optionsOf(settings)).current().options
        const dialed = Promise.withResolvers<Socket>()
        const cancel = trace.dial(target, undefined, deadline.expiresAtMs, (error, socket) =>
          socket === null ? dialed.reject(error) : dialed.resolve(socket),
        )
        const socket = await deadline.within(dialed.promise).catch((thrown: unknown) => {
          cancel()
          greetings.forget(target)
          throw thrown
        })
        // No protocol is offered, because servers of mail or databases refuse those of HTTP
        trace.noteReady(tls === null ? socket : await deadline.within(handshake(socket, tls, [target.host])), tls)
        if (tls !== null) return

        trace.releaseConnections()
        const refusal = greetings.finish(target, socket)
        if (refusal !== null) await throwIfRefused(refusal, deadline)
      }),

    async get(request, { timeoutMs, signal }) {
      // A copy, because a client would reuse what it has prepared for the same object
      const headers = { ...request.headers }
      const hasOwnHeaders = Object.keys(headers).length > 0
      const routedOptions = withProxy(optionsOf(request), request.proxyUrl)
      const options = hasOwnHeaders ? anonymousOptions(routedOptions) : routedOptions
      const followsRedirects = request.followsRedirects && options.followRedirects
      const trace = new ProbeTrace(lookup)
      const visit = new PageVisit({ ...request, followsRedirects }, trace)
      const probe = await trace.run(async () => {
        const client = followsRedirects ? redirectingClient(options) : plainClient(options)
        // As the blackbox exporter does, it asks for no compression
        const page = { method: 'GET', url: request.url, compression: false, bodyBytesMax: 0 } as const
        await client.request({ ...page, headers, confinesHeaders: true, timeoutMs, signal, transport: visit })
      })
      return { ...probe, redirects: visit.redirects, response: visit.response }
    },
  }
}

/** How long a probe waits for a database's greeting. A slower server counts as up, because it accepts connections. */
const greetingWaitMs = 1_000

async function throwIfRefused(pending: Promise<DatabaseRefusal | null>, deadline: Deadline): Promise<void> {
  const waited = delay(greetingWaitMs, null, { ref: false })
  const refusal = await deadline.within(Promise.race([pending, waited])).catch(() => null)
  if (refusal !== null) throw refusal
}

function traced(
  lookup: HostLookup,
  { timeoutMs, signal }: ProbeLimits,
  work: (trace: ProbeTrace, deadline: Deadline) => Promise<void>,
) {
  const trace = new ProbeTrace(lookup)
  const deadline = new Deadline(timeoutMs, signal)
  return trace.run(() => work(trace, deadline).finally(() => deadline.release()))
}

/** Makes one value for each object of options. That matters for TLS, whose authorities take long to load. */
function cached<T extends object>(make: (options: HttpClientOptions) => T): (options: HttpClientOptions) => T {
  const values = new WeakMap<HttpClientOptions, T>()
  return (options) => values.getOrInsertComputed(options, make)
}

const insecureOptions = cached((options) => ({
  ...options,
  tls: { ...(options.tls ?? defaultTlsOptions), insecureSkipVerify: true },
}))

const anonymousOptions = cached(withoutCredentialSettings)

const optionsByProxy = cached(() => new Map<string, HttpClientOptions>())

function withProxy(options: HttpClientOptions, proxyUrl: string | undefined): HttpClientOptions {
  if (proxyUrl === undefined) return options
  // The headers for the job's proxy may be its login
  const ownProxy = { proxyUrl, noProxy: '', proxyFromEnvironment: false, proxyConnectHeader: {} }
  return optionsByProxy(options).getOrInsertComputed(proxyUrl, () => ({ ...options, ...ownProxy }))
}

function optionsOf({ options, isInsecure }: ClientSettings): HttpClientOptions {
  return isInsecure ? insecureOptions(options) : options
}
