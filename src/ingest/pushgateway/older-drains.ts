// The Pushgateway of release 0.4 knows nothing of drains. Its messages have no `drains`, it accepts the groups of a
// drained node, and it takes any response to an offer for a success, even a refusal.
// A node is drained when it is removed from the hive. An offer asks another node to fetch changed groups of metrics.
import type { Drains } from '../../../protocols/bus/peer-message.ts'

/** Whether the sender of a message reports drains, refuses the offers of drained nodes, and understands a refusal. */
export function knowsDrains({ drains }: Readonly<{ drains?: Drains | undefined }>): boolean {
  return drains !== undefined
}
