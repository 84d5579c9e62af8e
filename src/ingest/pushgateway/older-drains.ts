// Recognizes nodes of release 0.4, whose Pushgateway knows nothing of drains (the removal of a node from the hive).
// Such a node sends no `drains` in its messages, and accepts pushed metrics from a drained node. When it offers its
// changes to another node, it treats any response as a success, even a refusal.
import type { Drains } from '../../../protocols/bus/peer-message.ts'

/** Whether the sender of a message reports drains, refuses the offers of drained nodes, and understands a refusal. */
export function knowsDrains({ drains }: Readonly<{ drains?: Drains | undefined }>): boolean {
  return drains !== undefined
}
