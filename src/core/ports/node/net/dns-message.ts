// Queries and responses of DNS (RFC 1035). Node's own client cannot offer EDNS (RFC 6891), without which servers such
// as Consul return only a few records and do not say so.
import { SocketAddress } from 'node:net'
import { domainToASCII } from 'node:url'
import type { RecordOf, RecordType } from '../../resolver.ts'

export type DnsRecord = RecordOf[RecordType]
export type DnsQuestion = Readonly<{ id: number; name: string; type: RecordType }>
/** `code` is the response code of DNS, where 0 is success. */
export type DnsResponse = Readonly<{ code: number; isTruncated: boolean; records: readonly DnsRecord[] }>

const typeCodes: Readonly<Record<RecordType, number>> = { A: 1, NS: 2, MX: 15, AAAA: 28, SRV: 33 }
const headerBytes = 12
const flags = { response: 0x8000, truncated: 0x200, recursion: 0x100 }
/** An OPT record that offers datagrams of 4,096 bytes, as Prometheus does. */
const opt = { rootName: 0, type: 41, datagramBytes: 4096, codeAndVersion: 0, flags: 0, dataBytes: 0 }
const edns = [opt.rootName, ...words(opt.type, opt.datagramBytes, opt.codeAndVersion, opt.flags, opt.dataBytes)]

/** The bytes of 16-bit numbers, big-endian. */
function words(...values: number[]): number[] {
  return values.flatMap((value) => [value >> 8, value & 255])
}

/** A name as it is sent; null if DNS cannot have it. */
export function dnsName(text: string): string | null {
  const name = /^[ -~]*$/.test(text) ? text : domainToASCII(text)
  return name.length <= 253 && name.split('.').every(({ length }) => length > 0 && length < 64) ? name : null
}

export function encodeQuery({ id, name, type }: DnsQuestion, withEdns: boolean): Buffer {
  const labels = name.split('.').flatMap((label) => [label.length, ...Buffer.from(label)])
  const counts = { questions: 1, answers: 0, authorities: 0, additional: Number(withEdns) }
  const header = words(id, flags.recursion, counts.questions, counts.answers, counts.authorities, counts.additional)
  // A 0 ends the name, and 1 is the class IN
  return Buffer.from([...header, ...labels, 0, ...words(typeCodes[type], 1), ...(withEdns ? edns : [])])
}

/** Null if the message is malformed, or is not the response to this question. */
export function decodeResponse(message: Buffer, { id, name, type }: DnsQuestion): DnsResponse | null {
  try {
    // The header has the id at offset 0, the flags at 2, the number of questions at 4, and that of answers at 6
    const bits = message.readUInt16BE(2)
    if (message.readUInt16BE(0) !== id || (bits & flags.response) === 0) return null
    const records: DnsRecord[] = []
    const response = { code: bits & 15, isTruncated: (bits & flags.truncated) !== 0, records }
    // A server that rejects a query need not repeat its question
    if (message.readUInt16BE(4) === 0) return response.code !== 0 || response.isTruncated ? response : null
    const asked = nameAt(message, headerBytes)
    if (asked.name.toLowerCase() !== `${name.toLowerCase()}.` || message.readUInt16BE(asked.end) !== typeCodes[type])
      return null
    let at = asked.end + 4
    for (let left = response.isTruncated ? 0 : message.readUInt16BE(6); left > 0; left--) {
      // After its name, a record has type, class, time to live, and the length of its data
      const fields = nameAt(message, at).end
      at = fields + 10 + message.readUInt16BE(fields + 8)
      if (at > message.length) return null
      if (message.readUInt16BE(fields) === typeCodes[type])
        records.push(recordAt(message.subarray(0, at), fields + 10, type))
    }
    return response
  } catch {
    return null // a read past the end, or a loop in a name
  }
}

function recordAt(message: Buffer, at: number, type: RecordType): DnsRecord {
  switch (type) {
    case 'A':
      return { address: Array.from({ length: 4 }, (_, i) => message.readUInt8(at + i)).join('.') }
    case 'AAAA': {
      const address = Array.from({ length: 8 }, (_, i) => message.readUInt16BE(at + 2 * i).toString(16)).join(':')
      return { address: new SocketAddress({ address, family: 'ipv6' }).address }
    }
    case 'SRV':
      return { target: nameAt(message, at + 6).name, port: message.readUInt16BE(at + 4) }
    case 'MX':
      return { target: nameAt(message, at + 2).name }
    case 'NS':
      return { target: nameAt(message, at).name }
  }
}

/** A name is a list of labels, which may end with a pointer into another name. `end` is the offset after it. */
function nameAt(message: Buffer, start: number): { name: string; end: number } {
  let name = ''
  let end: number | undefined
  for (let at = start, steps = 0; steps < 255 && name.length < 255; steps++) {
    const length = message.readUInt8(at)
    if (length === 0) return { name: name || '.', end: end ?? at + 1 }
    if (length >= 0xc0) {
      end ??= at + 2
      at = message.readUInt16BE(at) & 0x3fff
    } else {
      name += `${message.toString('latin1', at + 1, at + 1 + length)}.`
      at += 1 + length
    }
  }
  throw new RangeError('a name in a DNS message is too long')
}
