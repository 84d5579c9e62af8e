// Injects random faults into the simulated NATS, one after another and drawn from a seed: a disconnected node, streams
// without a leader, a complete outage, or a full stream.
import type { Rng } from '../../../src/core/base/rng.ts'
import type { Clock } from '../../../src/core/ports/clock.ts'
import type { SimulatedNats } from '../../../cluster/simulated/nats.ts'

export type Troubles = Readonly<{
  nats: SimulatedNats
  clock: Clock
  rng: Rng
  nodes: readonly string[]
  shards: number
  /** The longest pause between two faults, and the longest fault. The actual times are uniformly distributed. */
  quietMsMax: number
  troubleMsMax: number
  /** Called when a fault begins, and when it is over. */
  onTrouble?: (what: string) => void
}>

/** Begins immediately. @returns a function that ends the current fault and prevents further ones. */
export function disturb({
  nats,
  clock,
  rng,
  nodes,
  shards,
  quietMsMax,
  troubleMsMax,
  onTrouble = () => {},
}: Troubles): () => void {
  let calm = false
  let heal = (): void => {}

  const begin = (lastingMs: number): (() => void) => {
    const node = nodes[rng.below(nodes.length)]!
    const shard = rng.below(shards)
    switch (rng.below(5)) {
      case 0:
      case 1:
        onTrouble(`${node} is cut off`)
        nats.setCutOff(node, true)
        return () => nats.setCutOff(node, false)
      case 2: {
        // This is about how long JetStream takes to elect a new leader.
        const forMs = 4000 + rng.below(5000)
        onTrouble(`shard ${shard} and the table have no leader for ${forMs} ms`)
        nats.loseLeader(shard, forMs)
        nats.loseLeader(null, forMs)
        return () => {}
      }
      case 3:
        onTrouble(`all servers are away for ${lastingMs} ms`)
        nats.setDown(true)
        return () => nats.setDown(false)
      default:
        onTrouble(`shard ${shard} is full`)
        nats.limit(shard, 0)
        return () => nats.limit(shard, Infinity)
    }
  }
  const next = async (): Promise<void> => {
    while (!calm) {
      await clock.sleep(rng.below(quietMsMax))
      if (calm) return
      const lastingMs = rng.below(troubleMsMax)
      heal = begin(lastingMs)
      await clock.sleep(lastingMs)
      heal()
      heal = () => {}
      onTrouble('over')
    }
  }
  void next()
  return () => {
    calm = true
    heal()
    heal = () => {}
  }
}
