import type { Cancellation } from '../base/cancel.ts'
import type { HttpClientOptions } from '../model/http-options.ts'
import type { Address } from '../model/net/address.ts'

/**
 * Contacts a server as a new visitor would, on connections of its own, and reports what happened on the way. No method
 * rejects. Adapter: node/prober.ts.
 */
export interface Prober {
  /** Finds the addresses of a host. `ip` in the result is one of IPv4, if there is one. */
  lookUp(host: string, limits: ProbeLimits): Promise<Probe>
  /**
   * Opens a TCP connection, and closes it again. With `tls`, it completes the handshake in between. Without, it sends
   * nothing, except to MySQL and MariaDB, which would otherwise block this machine.
   */
  connect(address: Address, tls: ClientSettings | null, limits: ProbeLimits): Promise<Probe>
  get(request: PageRequest, limits: ProbeLimits): Promise<PageProbe>
}

export type ProbeLimits = Readonly<{ timeoutMs: number; signal?: Cancellation | undefined }>
/** `isInsecure` accepts any certificate, whatever the options say. */
export type ClientSettings = Readonly<{ options: HttpClientOptions; isInsecure: boolean }>

export type PageRequest = ClientSettings &
  Readonly<{
    url: string
    /** If there are any, they replace the credentials and headers of `options`. No other origin gets them. */
    headers?: Readonly<Record<string, string>>
    /** Replaces the proxy of `options`. */
    proxyUrl?: string
    followsRedirects: boolean
    /** The rest of a longer body is not read, which is no failure. It applies before and after decompression. */
    bodyBytesMax: number
    /** If given, it gets the decompressed body of the last response. The bytes are valid only during the call. */
    readBody: ((bytes: Uint8Array, contentType: string) => void) | null
  }>

/** The phases of the blackbox exporter. `processing` lasts from the request to the head of the response. */
export const probePhases = ['resolve', 'connect', 'tls', 'processing', 'transfer'] as const
export type ProbePhase = (typeof probePhases)[number]

export type Probe = Readonly<{
  failure: ProbeFailure | null
  /** With redirects, the sums over all requests. */
  phasesMs: Readonly<Record<ProbePhase, number>>
  /** The address that was reached first, which may be that of a proxy; '' if there is none. */
  ip: string
  /** One entry for each completed TLS handshake with a server. */
  handshakes: readonly Handshake[]
}>

export type Handshake = Readonly<{
  /** Such as `TLS 1.3`. */
  version: string
  /** When each certificate that the server has sent expires, beginning with its own. */
  expiriesMs: readonly number[]
  /**
   * The certificate that expires first in the verified chain, which includes the trusted root. If any certificate is
   * accepted, it is the server's own. Null if the server has sent none.
   */
  firstToExpire: Validity | null
}>

export type Validity = Readonly<{ startMs: number; endMs: number }>

export type PageProbe = Probe & Readonly<{ redirects: number; response: PageResponse | null }>

/** The last response that has begun. */
export type PageResponse = Readonly<{
  /** After a redirect, its query may have secrets. */
  url: string
  status: number
  httpVersion: number
  isSecure: boolean
  headers: Readonly<Record<string, string>>
  /** How much of the body was read; after decompression if there is a `readBody`. */
  bodyBytes: number
}>

/** `detail` is the whole error, in the words of Prometheus. */
export type ProbeFailure = Readonly<{ cause: ProbeCause; detail: string }>

/** The causes that lie in the server that probes, and so say nothing about the other one. */
export const localCauses = ['invalid settings', 'too many open files'] as const
export type ProbeCause =
  | (typeof localCauses)[number]
  | 'name not found'
  | 'name lookup failed'
  | 'connection refused'
  | 'unreachable'
  | 'timed out'
  | 'connection closed'
  | 'connection failed'
  | 'proxy failed'
  | 'too many connections'
  | 'blocked by the database'
  | 'refused by the database'
  | 'certificate expired'
  | 'certificate not yet valid'
  | 'certificate for another name'
  | 'certificate not trusted'
  | 'TLS handshake failed'
  | 'too many redirects'
  | 'invalid response'
