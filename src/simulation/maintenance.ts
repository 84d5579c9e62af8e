// What operators do to a healthy hive, one node after the other: they roll out a configuration, and replace machines.
import type { HiveWorld } from './hive-world.ts'

/**
 * Rolls out the next version of the configuration: the node `who` loads it now, and the node `other` after half of
 * `forMs`. The returned function makes the remaining nodes load it.
 */
export function rollOut(
  world: HiveWorld,
  { who, other, forMs }: Readonly<{ who: string; other: string; forMs: number }>,
): () => void {
  const version = ++world.newestVersion
  world.reload(who, version)
  world.clock.after(forMs / 2, () => world.reload(other, version))
  return () => world.names.forEach((name) => world.reload(name, version))
}

/**
 * Drains each node in turn, and starts it again with an empty disk. The returned function stops this after the current
 * replacement.
 */
export function replaceNodes(world: HiveWorld): () => void {
  let isStopped = false
  const replace = async (name: string): Promise<void> => {
    const node = world.node(name)
    if (node === null) return

    const { table, number: ownNumber } = node.membership
    const hasOtherMember = table.nodes.some(({ number, state }) => state === 'member' && number !== ownNumber)
    // The last member cannot leave
    if (!hasOtherMember) return

    await node.membership.leave()
    await world.restartNode(name, () => {}, { isWiped: true })
  }

  const replaceInTurn = async (): Promise<void> => {
    for (let i = 0; !isStopped; i++) {
      await replace(world.names[i % world.names.length]!)
      // Waits until all nodes are running again
      do await world.clock.sleep(1_000)
      while (!isStopped && world.nodes.length < world.names.length)
    }
  }
  void replaceInTurn()
  return () => {
    isStopped = true
  }
}
