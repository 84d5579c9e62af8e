// Follows the connections of one probe: measures their phases, notes their certificates, and closes them at the end.
import type { Socket } from 'node:net'
import type { TLSSocket } from 'node:tls'
import type { Handshake, Probe, ProbePhase } from '../../prober.ts'
import type { Dial } from '../http/counts.ts'
import { dial } from '../net/dial.ts'
import { failureReason } from '../net/errors.ts'
import type { TlsConnect } from '../net/handshake.ts'
import type { HostLookup } from '../net/lookup.ts'
import { causeOf } from './causes.ts'
import { handshakeOf } from './certificates.ts'

export class ProbeTrace {
  readonly #lookup: HostLookup
  readonly #phasesMs = { resolve: 0, connect: 0, tls: 0, processing: 0, transfer: 0 }
  readonly #handshakes: Handshake[] = []
  readonly #sockets: Socket[] = []
  #phase: ProbePhase | null = null
  #phaseStartMs = 0
  #ip = ''

  constructor(lookup: HostLookup) {
    this.#lookup = lookup
  }

  /** Never rejects: an error of `work` becomes the probe's failure. */
  async run(work: () => Promise<void>): Promise<Probe> {
    const failure = await work().then(
      () => null,
      (thrown: unknown) => ({ cause: causeOf(thrown, this.#phase), detail: failureReason(thrown) }),
    )
    this.begin(null)
    this.closeConnections()
    return { failure, phasesMs: { ...this.#phasesMs }, ip: this.#ip, handshakes: this.#handshakes }
  }

  /** Ends the current phase. */
  begin(phase: ProbePhase | null): void {
    const nowMs = performance.now()
    if (this.#phase !== null) this.#phasesMs[this.#phase] += nowMs - this.#phaseStartMs
    this.#phase = phase
    this.#phaseStartMs = nowMs
  }

  readonly dial: Dial = (endpoint, onread, expiresAtMs, done) => {
    const timedLookup: HostLookup = async (host) => {
      this.begin('resolve')
      const addresses = await this.#lookup(host)
      this.begin('connect')
      return addresses
    }
    this.begin('connect')
    return dial(endpoint, timedLookup, onread, expiresAtMs, (error, socket) => {
      if (socket !== null) {
        this.#sockets.push(socket)
        this.noteIp(socket.remoteAddress ?? '')
        this.begin('tls')
      }
      done(error, socket)
    })
  }

  noteIp(ip: string): void {
    this.#ip ||= ip
  }

  /** To be called when a connection has passed its proxy and its TLS handshake, if it has these. */
  noteReady(socket: Socket, tls: TlsConnect | null): void {
    this.#sockets.push(socket)
    if (tls !== null) this.#handshakes.push(handshakeOf(socket as TLSSocket, tls))
    // Without TLS, the time since the connection was established is that of a proxy's tunnel, or next to none
    else this.#phase = 'connect'
    this.begin(null)
  }

  /** The caller will close them. */
  releaseConnections(): void {
    this.#sockets.length = 0
  }

  closeConnections(): void {
    for (const socket of this.#sockets.splice(0).reverse()) socket.destroy()
  }
}
