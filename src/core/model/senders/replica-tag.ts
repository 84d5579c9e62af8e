// Tells the storage which server of an HA pair has sent a series. The two servers send the same series by remote write,
// and differ only in a replica label. A tag replaces that label. It precedes the canonical label bytes, which encode
// the other labels (label-bytes.ts), in the form of a label without a name, which no series can have:
//
//   ┌ 0 <u8> │ length <u8> │ replica <u32> │ state, optional ┐ canonical label bytes
//
// So code that only stores or forwards label bytes handles tagged series like all others. The replica is a hash of the
// removed labels, and never 0. Only checkpoints for remote write have the state. It restores what the deduplication
// knew about the series (src/ingest/ha-pairs/series-state.ts).
import type { ByteWriter } from '../../base/bytes.ts'
import { hashBytes, labelBytes, labelEnd } from '../label-bytes.ts'

/** By how many bytes a tag may make label bytes longer. */
export const replicaTagBytesMax = 64

/** The first byte of a tag: the length of its empty name. */
const tagMark = 0
/** The mark and the length, which counts the bytes after it. */
const headerBytes = 2
const replicaBytes = 4

const noState = new Uint8Array(0)

export function writeReplicaTag(replica: number, into: ByteWriter, state: Uint8Array = noState): void {
  into.u8(tagMark)
  into.u8(replicaBytes + state.length)
  into.u32(replica)
  into.raw(state)
}

/** Where the labels of bytes[from, to) begin: behind the tag, if there is one. */
export function untagged(bytes: Uint8Array, from: number, to: number): number {
  const hasTag = from < to && bytes[from] === tagMark
  return hasTag ? from + headerBytes + bytes[from + 1]! : from
}

/** The replica of the tag at `from`. */
export function taggedReplica(bytes: Uint8Array, from: number): number {
  const start = from + headerBytes
  return (bytes[start]! | (bytes[start + 1]! << 8) | (bytes[start + 2]! << 16) | (bytes[start + 3]! << 24)) >>> 0
}

/** The state in the tag at `from`; empty if it has none. */
export function taggedState(bytes: Uint8Array, from: number): Uint8Array {
  const length = bytes[from + 1]!
  return bytes.subarray(from + headerBytes + replicaBytes, from + headerBytes + length)
}

/**
 * Finds replica labels in canonical label bytes. It creates no strings, because a first request may have a million new
 * series.
 */
export class ReplicaLabels {
  readonly #names: readonly string[]
  readonly #encodedNames: readonly Uint8Array[]

  constructor(names: readonly string[]) {
    this.#names = names
    this.#encodedNames = names.map((name) => labelBytes([name]))
  }

  /** The name of a series' first replica label; null if it has none. */
  find(labels: Uint8Array): string | null {
    for (let labelStart = 0; labelStart < labels.length; labelStart = labelEnd(labels, labelStart)) {
      const index = this.indexAt(labels, labelStart)
      if (index >= 0) return this.#names[index]!
    }
    return null
  }

  /** Writes a tag and all other labels. Returns false, and writes nothing, if the series has no replica label. */
  replace(labels: Uint8Array, into: ByteWriter): boolean {
    // A hash of all replica labels. 0 means that there is none, so a hash of 0 becomes 1
    let replica = 0
    for (let labelStart = 0, end = 0; labelStart < labels.length; labelStart = end) {
      end = labelEnd(labels, labelStart)
      if (this.indexAt(labels, labelStart) >= 0) replica = hashBytes(labels, labelStart, end, replica) || 1
    }
    if (replica === 0) return false

    writeReplicaTag(replica, into)
    for (let labelStart = 0, end = 0; labelStart < labels.length; labelStart = end) {
      end = labelEnd(labels, labelStart)
      if (this.indexAt(labels, labelStart) < 0) into.part(labels, labelStart, end)
    }
    return true
  }

  /** The index in `#names` of the label that begins at `labelStart`; −1 if it is no replica label. */
  indexAt(labels: Uint8Array, labelStart: number): number {
    for (let index = 0; index < this.#encodedNames.length; index++) {
      const name = this.#encodedNames[index]!
      let equalBytes = 0
      while (equalBytes < name.length && labels[labelStart + equalBytes] === name[equalBytes]) equalBytes++
      if (equalBytes === name.length) return index
    }
    return -1
  }
}
