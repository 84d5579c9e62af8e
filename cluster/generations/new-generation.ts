// Creates generations: the successive sets of nodes that run a hive's own NATS servers. Each has a random id, because
// two sides of a partition may both create one with the same number.
import type { Generation } from '../../protocols/bus/nats-generation.ts'
import type { Random } from '../../src/core/ports/random.ts'

const idBytes = 8
const newId = (random: Random): string => Buffer.from(random.bytes(idBytes)).toString('hex')

/** The generation with which a hive is founded. All later ones keep its id as `root`, which identifies the hive. */
export function firstGeneration(servers: Generation['servers'], random: Random): Generation {
  const id = newId(random)
  return { root: id, id, number: 1, servers, takeovers: [] }
}

export function nextGeneration(current: Generation, servers: Generation['servers'], random: Random): Generation {
  return { ...current, id: newId(random), number: current.number + 1, servers }
}
