// Something that a hive would lack without some of its nodes (node-losses.ts).

export type Loss = Readonly<{
  /** Completes "Without these nodes, …". */
  consequence: string
  /** How `ok-to-stop` words it. */
  reason: string
  /** What prevents the loss, as a sentence without its full stop. */
  advice: string
  /** Whether the nodes must keep running because of it. Other losses are only named. */
  isObstacle: boolean
}>
