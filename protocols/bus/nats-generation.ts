// Which nodes run NATS, in a hive that manages it. Each set of servers is a generation, which begins with empty storage
// (docs/internals/managed-nats.md).
import { count, list, object, text, textOf, type Shape } from '../../src/core/base/shape.ts'
import type { NodeId } from '../../src/core/model/ids.ts'

/** An operator's order to continue without dead nodes, given while the table could not be changed. */
export type Takeover = Readonly<{ id: string; dead: readonly NodeId[] }>

export type Generation = Readonly<{
  /** The id of the first generation. It tells apart two hives that have the same secret. */
  root: string
  /** Random. It names the storage of the servers, and selects their certificate authority. */
  id: string
  /** Grows with each generation. */
  number: number
  /** `name` is that of the server in NATS, which must stay the same if its node is renamed. */
  servers: readonly Readonly<{ node: NodeId; name: string }>[]
  /** All takeovers that have led to this generation, the oldest first. */
  takeovers: readonly Takeover[]
}>

const idShape = textOf((value) => /^[\da-f]{16}$/.test(value), '16 hexadecimal digits')

export const generationShape: Shape<Generation> = object({
  root: idShape,
  id: idShape,
  number: count,
  servers: list(object({ node: count, name: text })),
  takeovers: list(object({ id: idShape, dead: list(count) })),
})

/**
 * `foreign`: of another hive. `diverged`: each follows a takeover that the other lacks, so neither may replace the
 * other.
 */
export type Relation = 'same' | 'newer' | 'older' | 'diverged' | 'foreign'

/**
 * Compares `other` with `local`. The generation with more takeovers is newer whatever its number, because the nodes
 * that were declared dead may have made further generations among themselves.
 */
export function relationOf(other: Generation, local: Generation): Relation {
  if (other.root !== local.root) return 'foreign'
  if (other.id === local.id) return 'same'

  const sharedCount = Math.min(other.takeovers.length, local.takeovers.length)
  for (let i = 0; i < sharedCount; i++) if (other.takeovers[i]!.id !== local.takeovers[i]!.id) return 'diverged'

  if (other.takeovers.length !== local.takeovers.length)
    return other.takeovers.length > local.takeovers.length ? 'newer' : 'older'
  if (other.number !== local.number) return other.number > local.number ? 'newer' : 'older'
  // The numbers are equal only if NATS has lost a change of the table. Any choice that all nodes make alike will do
  return other.id > local.id ? 'newer' : 'older'
}

/**
 * A lineage is an id that all generations between two takeovers share. Only nodes of one lineage may exchange tables
 * and samples.
 */
export const lineageOf = ({ root, takeovers }: Generation): string => takeovers.at(-1)?.id ?? root

export const runsNats = (generation: Generation | undefined, node: NodeId): boolean =>
  generation?.servers.some((server) => server.node === node) === true
