// A response that is too large for one NATS message travels in parts: slices of its encoding, in order. NATS keeps the
// order of a connection's messages, but may drop some, so each part has its position.
import { PromhiveError } from '../../src/core/base/errors.ts'

/** Half of what a NATS server buffers for a client by default, before it disconnects the client as too slow. */
export const responseBytesMax = 32 * 1024 * 1024
/** Room for the other fields of a part. */
const envelopeBytes = 512

/** `from` is the responder's id. `position` and `total` count bytes of the encoded response. */
export type ResponsePart = Readonly<{
  from: string
  kind: 'part'
  position: number
  total: number
  bytes: Uint8Array
}>

/** Throws TOO_LARGE if the response exceeds `responseBytesMax`. */
export function splitIntoParts(from: string, encoded: Uint8Array, payloadBytesMax: number): ResponsePart[] {
  const total = encoded.length
  const message = `cannot send a response of ${total} bytes`
  if (total > responseBytesMax)
    throw new PromhiveError('TOO_LARGE', `${message}: the limit is ${responseBytesMax}`, { bytes: total })

  const partBytes = payloadBytesMax - envelopeBytes
  return Array.from({ length: Math.ceil(total / partBytes) }, (_, i) => {
    const position = i * partBytes
    const bytes = encoded.subarray(position, position + partBytes)
    return { from, kind: 'part', position, total, bytes }
  })
}

/** Joins the parts of one response after the other. */
export class PartJoiner {
  #parts: Uint8Array[] = []
  #receivedBytes = 0

  /** Whether a response has begun and is not complete. */
  get isWaiting(): boolean {
    return this.#receivedBytes > 0
  }

  /** Whether this is the next part, so that none was dropped. */
  follows({ position }: ResponsePart): boolean {
    return position === this.#receivedBytes
  }

  /** Returns the encoded response after its last part, and null before. */
  add({ bytes, total }: ResponsePart): Uint8Array | null {
    this.#parts.push(bytes)
    this.#receivedBytes += bytes.length
    if (this.#receivedBytes < total) return null
    this.#receivedBytes = 0
    return Buffer.concat(this.#parts.splice(0))
  }
}
