// Digests by Node. Relabelling has its own MD5 in md5.ts, because for short texts a call of Node costs more than the
// computation.
// tidy: node: digests depend only on their arguments
import { createHash, createHmac, hash } from 'node:crypto'

export const sha256 = (data: string | Uint8Array): Uint8Array => createHash('sha256').update(data).digest()
export const sha256Hex = (data: string | Uint8Array): string => hash('sha256', data)
export const hmacSha256 = (key: string | Uint8Array, data: string | Uint8Array): Uint8Array =>
  createHmac('sha256', key).update(data).digest()
/** For APIs whose signatures still require SHA-1. It is not secure by itself. */
export const sha1 = (data: string): Uint8Array => createHash('sha1').update(data).digest()
export const hmacSha1 = (key: string, data: string): Uint8Array => createHmac('sha1', key).update(data).digest()
export const md5 = (data: Uint8Array): Uint8Array => createHash('md5').update(data).digest()
