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
const classInternet = 1
/** Offsets in the header of a message. */
const headerOffsets = { id: 0, flags: 2, questionCount: 4, answerCount: 6 }
const headerBytes = 12
const flags = { response: 0x8000, truncated: 0x200, recursion: 0x100, codeMask: 0xf }
/** After its name, a question has a type and a class. */
const questionFieldBytes = 4
/** Offsets in a record, counted from the end of its name. */
const recordOffsets = { type: 0, dataLength: 8, data: 10 }
/** Offsets in the data of SRV and MX records. */
const srvOffsets = { port: 4, target: 6 }
const mxOffsets = { target: 2 }

const nameLengthMax = 253
const labelLengthMax = 63
const endOfName = 0
/** A length byte of at least this value begins a pointer of two bytes. Its other 14 bits are an offset. */
const pointerMark = 0xc0
const pointerOffsetMask = 0x3fff
/** Limits the length of a received name, and the steps taken to read it, so that a loop of pointers ends. */
const receivedNameMax = 255

/** An OPT record that offers datagrams of 4,096 bytes, as Prometheus does. */
const opt = { rootName: 0, type: 41, datagramBytes: 4096, codeAndVersion: 0, flags: 0, dataBytes: 0 }
const edns = [opt.rootName, ...words(opt.type, opt.datagramBytes, opt.codeAndVersion, opt.flags, opt.dataBytes)]

/** The bytes of 16-bit numbers, big-endian. */
function words(...values: number[]): number[] {
  return values.flatMap((value) => [value >> 8, value & 255])
}

/** A name as it is sent; null if DNS cannot have it. */
export function dnsName(text: string): string | null {
  const isPrintableAscii = /^[ -~]*$/.test(text)
  const name = isPrintableAscii ? text : domainToASCII(text)
  if (name.length > nameLengthMax) return null
  return name.split('.').every((label) => label.length > 0 && label.length <= labelLengthMax) ? name : null
}

export function encodeQuery({ id, name, type }: DnsQuestion, withEdns: boolean): Buffer {
  const counts = { questions: 1, answers: 0, authorities: 0, additional: withEdns ? 1 : 0 }
  const header = words(id, flags.recursion, counts.questions, counts.answers, counts.authorities, counts.additional)
  const labels = name.split('.').flatMap((label) => [label.length, ...Buffer.from(label)])
  const question = [...labels, endOfName, ...words(typeCodes[type], classInternet)]
  return Buffer.from([...header, ...question, ...(withEdns ? edns : [])])
}

/** Null if the message is malformed, or is not the response to this question. */
export function decodeResponse(message: Buffer, { id, name, type }: DnsQuestion): DnsResponse | null {
  try {
    const flagBits = message.readUInt16BE(headerOffsets.flags)
    const isResponse = (flagBits & flags.response) !== 0
    if (message.readUInt16BE(headerOffsets.id) !== id || !isResponse) return null
    const records: DnsRecord[] = []
    const response = { code: flagBits & flags.codeMask, isTruncated: (flagBits & flags.truncated) !== 0, records }

    // A server that rejects a query need not repeat its question
    const hasQuestion = message.readUInt16BE(headerOffsets.questionCount) !== 0
    if (!hasQuestion) return response.code !== 0 || response.isTruncated ? response : null
    const question = readName(message, headerBytes)
    if (question.name.toLowerCase() !== `${name.toLowerCase()}.`) return null
    if (message.readUInt16BE(question.end) !== typeCodes[type]) return null

    const answerCount = response.isTruncated ? 0 : message.readUInt16BE(headerOffsets.answerCount)
    let recordStart = question.end + questionFieldBytes
    for (let i = 0; i < answerCount; i++) {
      const nameEnd = readName(message, recordStart).end
      const dataStart = nameEnd + recordOffsets.data
      const dataEnd = dataStart + message.readUInt16BE(nameEnd + recordOffsets.dataLength)
      if (dataEnd > message.length) return null
      if (message.readUInt16BE(nameEnd + recordOffsets.type) === typeCodes[type])
        records.push(readRecordData(message.subarray(0, dataEnd), dataStart, type))
      recordStart = dataEnd
    }
    return response
  } catch {
    return null // a read past the end, or a loop in a name
  }
}

function readRecordData(message: Buffer, start: number, type: RecordType): DnsRecord {
  switch (type) {
    case 'A': {
      const octets = Array.from({ length: 4 }, (_, i) => message.readUInt8(start + i))
      return { address: octets.join('.') }
    }
    case 'AAAA': {
      const groups = Array.from({ length: 8 }, (_, i) => message.readUInt16BE(start + 2 * i).toString(16))
      // SocketAddress shortens the address to its usual form
      return { address: new SocketAddress({ address: groups.join(':'), family: 'ipv6' }).address }
    }
    case 'SRV':
      return {
        target: readName(message, start + srvOffsets.target).name,
        port: message.readUInt16BE(start + srvOffsets.port),
      }
    case 'MX':
      return { target: readName(message, start + mxOffsets.target).name }
    case 'NS':
      return { target: readName(message, start).name }
  }
}

/** A name is a list of labels, which may end with a pointer into another name. `end` is the offset after it. */
function readName(message: Buffer, start: number): { name: string; end: number } {
  let name = ''
  let endOfFirstPointer: number | undefined
  let offset = start
  for (let steps = 0; steps < receivedNameMax && name.length < receivedNameMax; steps++) {
    const length = message.readUInt8(offset)
    if (length === endOfName) return { name: name || '.', end: endOfFirstPointer ?? offset + 1 }
    if (length >= pointerMark) {
      endOfFirstPointer ??= offset + 2
      offset = message.readUInt16BE(offset) & pointerOffsetMask
    } else {
      name += `${message.toString('latin1', offset + 1, offset + 1 + length)}.`
      offset += 1 + length
    }
  }
  throw new RangeError('a name in a DNS message is too long')
}
