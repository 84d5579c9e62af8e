// Numbers of 53 bits that identify a series, to recognize it when a target writes its labels in another way than before.
// Such a series has not ended.
import { readLabels } from '../../protocols/exposition/entries.ts'
import { entry, LineReader, type Dialect } from '../../protocols/exposition/line-reader.ts'
import type { Labels } from '../model/labels.ts'
import type { SampleLabels } from './sample-labels.ts'

const [tab, blank, quote, comma, open, close, backslash] = [9, 32, 34, 44, 123, 125, 92]
const [factorA, factorB] = [0x01000193, 0x85ebca6b]

/** Joins two hashes into one number that a double holds exactly. */
const joined = (a: number, b: number): number => (a >>> 0) * 0x200000 + (b >>> 11)

/**
 * The identity of a series as it is written, `name{a="1",b="2"}`.
 * It does not depend on the order of labels, and ignores spaces and empty labels.
 */
export function lineIdentity(bytes: Uint8Array, from: number, to: number, seed: number): number {
  let [sumA, sumB, a, b] = [0, 0, seed, ~seed]
  /** Start of the current value; 0 outside of quotes. */
  let valueAt = 0
  let isEmpty = true
  for (let i = from; i <= to; i++) {
    const byte = i === to ? comma : bytes[i]!
    if (valueAt === 0) {
      if (byte === blank || byte === tab) continue
      if (byte === comma || byte === open || byte === close) {
        if (!isEmpty) {
          sumA = (sumA + Math.imul(a ^ (a >>> 15), factorB)) | 0
          sumB = (sumB + Math.imul(b ^ (b >>> 13), factorA)) | 0
        }
        ;[a, b, isEmpty] = [seed, ~seed, true]
        continue
      }
    }
    isEmpty = byte === quote && valueAt === i
    if (byte === quote) valueAt = valueAt === 0 ? i + 1 : 0
    a = Math.imul(a ^ byte, factorA)
    b = Math.imul(b ^ byte, factorB) ^ (b >>> 15)
    if (byte !== backslash || i + 1 >= to) continue
    const escaped = bytes[++i]! + 256
    a = Math.imul(a ^ escaped, factorA)
    b = Math.imul(b ^ escaped, factorB) ^ (b >>> 15)
  }
  return joined(sumA, sumB)
}

export function labelsIdentity(labels: Labels): number {
  let [a, b] = [0, -1]
  for (const text of labels) {
    for (let i = 0; i <= text.length; i++) {
      const unit = i === text.length ? 0x10000 : text.charCodeAt(i)
      a = Math.imul(a ^ unit, factorA)
      b = Math.imul(b ^ unit, factorB) ^ (b >>> 15)
    }
  }
  return joined(a, b)
}

/** The identity of the series after relabelling, because rules may remove what has changed. */
export function storedIdentity(bytes: Uint8Array, from: number, to: number, dialect: Dialect, labels: SampleLabels): number {
  const tail = [blank, 48, 10]
  const line = new Uint8Array(to - from + tail.length)
  line.set(bytes.subarray(from, to))
  line.set(tail, to - from)
  const reader = new LineReader(dialect)
  reader.open(line, line.length)
  const stored = reader.next() === entry.series ? labels.of(readLabels(reader, 'unknown', null)) : null
  return stored === null ? -1 : labelsIdentity(stored)
}
