// A snapshot in memory, as its file has it.
import { crc32 } from '../../../src/core/base/crc32.ts'
import { ByteWriter } from '../../../src/core/base/bytes.ts'
import { finishSteps, type Steps } from '../../../src/core/base/steps.ts'
import type { Head } from '../../../src/storage/tsdb/head/head.ts'
import type { ShardState } from '../../../src/storage/tsdb/head/snapshot.ts'
import { encodeSnapshot } from '../../../src/storage/tsdb/head/snapshot-write.ts'

export function snapshotBytes(head: Head, state: ShardState): Uint8Array {
  return finishSteps(snapshotSteps(head, state))
}

/** The same, with whatever is done between the steps. */
export function* snapshotSteps(head: Head, state: ShardState): Steps<Uint8Array> {
  const out = new ByteWriter()
  yield* encodeSnapshot(head, state, (bytes) => out.raw(bytes))
  out.u32(crc32(out.written()))
  return out.written().slice()
}
