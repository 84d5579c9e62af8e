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

const noState = new Uint8Array(0)

export function writeReplicaTag(replica: number, into: ByteWriter, state: Uint8Array = noState): void {
  into.u8(0)
  into.u8(4 + state.length)
  into.u32(replica)
  into.raw(state)
}

/** Where the labels of bytes[from, to) begin: behind the tag, if there is one. */
export function untagged(bytes: Uint8Array, from: number, to: number): number {
  return from < to && bytes[from] === 0 ? from + 2 + bytes[from + 1]! : from
}

/** The replica of the tag at `from`. */
export function taggedReplica(bytes: Uint8Array, from: number): number {
  return (bytes[from + 2]! | (bytes[from + 3]! << 8) | (bytes[from + 4]! << 16) | (bytes[from + 5]! << 24)) >>> 0
}

/** The state in the tag at `from`; empty if it has none. */
export function taggedState(bytes: Uint8Array, from: number): Uint8Array {
  return bytes.subarray(from + 6, from + 2 + bytes[from + 1]!)
}

/**
 * Finds replica labels in canonical label bytes. It creates no strings, because a first request may have a million new
 * series.
 */
export class ReplicaLabels {
  readonly #names: readonly string[]
  readonly #encoded: readonly Uint8Array[]

  constructor(names: readonly string[]) {
    this.#names = names
    this.#encoded = names.map((name) => labelBytes([name]))
  }

  /** The name of a series' first replica label; null if it has none. */
  find(labels: Uint8Array): string | null {
    for (let at = 0; at < labels.length; at = labelEnd(labels, at)) {
      const index = this.indexAt(labels, at)
      if (index >= 0) return this.#names[index]!
    }
    return null
  }

  /** Writes a tag and all other labels. Returns false, and writes nothing, if the series has no replica label. */
  replace(labels: Uint8Array, into: ByteWriter): boolean {
    // A hash of all replica labels. 0 means that there is none, so a hash of 0 becomes 1
    let replica = 0
    for (let at = 0, end = 0; at < labels.length; at = end) {
      end = labelEnd(labels, at)
      if (this.indexAt(labels, at) >= 0) replica = hashBytes(labels, at, end, replica) || 1
    }
    if (replica === 0) return false
    writeReplicaTag(replica, into)
    for (let at = 0, end = 0; at < labels.length; at = end) {
      end = labelEnd(labels, at)
      if (this.indexAt(labels, at) < 0) into.part(labels, at, end)
    }
    return true
  }

  /** Which of the names the label at `at` has; −1 for none. */
  indexAt(labels: Uint8Array, at: number): number {
    for (let index = 0; index < this.#encoded.length; index++) {
      const name = this.#encoded[index]!
      let same = 0
      while (same < name.length && labels[at + same] === name[same]) same++
      if (same === name.length) return index
    }
    return -1
  }
}
