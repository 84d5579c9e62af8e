// Finds the lines that no node may log in a hive under load, where NATS always keeps its storage and its quorum.
import type { HiveNode } from './nodes.ts'
import type { Observations } from './observations.ts'

const forbidden = [
  'lost the log',
  'the log has lost its end',
  'Evaluating rule failed',
  'Rule evaluation result discarded',
  'BUG:',
]

export class LogChecks {
  readonly #checkedLengths = new Map<HiveNode, number>()

  /** Checks the complete lines that are new since the last call. Reports the first of each kind for each node. */
  check(nodes: readonly HiveNode[], observed: Observations): void {
    for (const node of nodes) {
      const { log } = node
      const end = log.lastIndexOf('\n') + 1
      const lines = log.slice(this.#checkedLengths.get(node) ?? 0, end).split('\n')
      this.#checkedLengths.set(node, end)

      for (const text of forbidden) {
        const found = lines.filter((line) => line.includes(text))
        if (found.length > 0) observed.problem(`${node.name} logged "${text}" in ${found.length} lines: ${found[0]}`)
      }
    }
  }
}
