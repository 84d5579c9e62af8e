// One window of a hive for the bucket: the blocks that its nodes have written of it become one.
// Several nodes may do this for the same window, because none of them has to be the only one.
// Their blocks have different names, since their bytes may differ, and one source, so that readers and compactors drop all but one.
import type { Labels } from '../model/labels.ts'
import { printLabels } from '../model/labels.ts'
import type { Clock } from '../ports/clock.ts'
import { makeDurableDirectory, type Disk } from '../ports/disk.ts'
import { segmentBytesDefault } from '../tsdb/block/chunk-segments.ts'
import { sweepUnfinished } from '../tsdb/block/directory.ts'
import { wholeUlid, writeWholeBlock } from '../tsdb/compact/whole-blocks.ts'

/** `parts`: paths of the blocks in the directory, which is removed afterwards. */
export type HiveWindow = Readonly<{ directory: string; parts: readonly string[]; startMs: number; endMs: number }>

/** @param to the directory for the new block. @param as the external labels of the hive, and the name of this node. */
export async function mergeWindow(
  { directory, parts, startMs, endMs }: HiveWindow,
  to: string,
  as: Readonly<{ labels: Labels; node: string }>,
  { disk, clock }: Readonly<{ disk: Disk; clock: Clock }>,
): Promise<void> {
  makeDurableDirectory(disk, to)
  const owner = printLabels(as.labels)
  const source = wholeUlid(startMs, endMs, owner)
  const whole = { ulid: wholeUlid(startMs, endMs, `${owner} ${as.node}`), source, startMs, endMs, parts }
  sweepUnfinished(disk, to)
  const steps = writeWholeBlock(disk, directory, to, whole, segmentBytesDefault)
  while (steps.next().done !== true) await clock.sleep(0) // lets queries run in between
  disk.remove(directory)
}
