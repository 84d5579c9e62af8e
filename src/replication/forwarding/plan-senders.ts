// Decides which senders of remote write a node hands over, so that nodes that have joined or restarted get their share.
import type { NodeId } from '../../core/model/ids.ts'

/** Each move makes the new owner announce all series of the sender, so a small imbalance is cheaper. */
const toleratedLoad = 1.2

export type Handover<Sender> = Readonly<{ to: NodeId; senders: readonly Sender[] }>

/**
 * Returns null unless `node` has well above the mean load, and can lower it without overloading the lightest node.
 * @param loads has all nodes that can take senders, including `node`.
 * @param movable the senders of `node` that reach the hive through several nodes.
 * @param bytesMax limits the load that moves, except that a single sender may be larger.
 */
export function planHandover<Sender extends Readonly<{ bytes: number }>>(
  node: NodeId,
  loads: ReadonlyMap<NodeId, number>,
  movable: readonly Sender[],
  bytesMax: number,
): Handover<Sender> | null {
  const ownLoad = loads.get(node)!
  const meanLoad = loads.values().reduce((sum, load) => sum + load, 0) / loads.size
  if (ownLoad <= meanLoad * toleratedLoad) return null

  const [to, lightestLoad] = loads.entries().reduce((a, b) => (b[1] < a[1] ? b : a))
  // With a larger move, the two nodes could hand the same sender back and forth
  const usefulBytesMax = (ownLoad - lightestLoad) / toleratedLoad / toleratedLoad

  const senders: Sender[] = []
  let movedBytes = 0
  for (const sender of movable.toSorted((a, b) => b.bytes - a.bytes)) {
    const limit = senders.length === 0 ? usefulBytesMax : Math.min(usefulBytesMax, bytesMax)
    if (movedBytes + sender.bytes > limit) continue
    senders.push(sender)
    movedBytes += sender.bytes
  }
  return senders.length === 0 ? null : { to, senders }
}
