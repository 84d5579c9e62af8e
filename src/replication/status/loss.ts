// Something that a hive would lack without some of its nodes (node-losses.ts).

export type Loss = Readonly<{
  /** Completes "Without these nodes, …". */
  consequence: string
  /** The same loss as `promhive cluster ok-to-stop` prints it, such as "no other node reaches the targets". */
  reason: string
  /** What prevents the loss, as a sentence without its full stop. */
  advice: string
  /** Whether the loss forbids stopping the nodes. Otherwise it is only a warning. */
  isObstacle: boolean
}>
