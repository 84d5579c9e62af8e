// Prevents two processes from being the same member, for example with a copied data directory: the second one detects the first,
// and does not start.
import { PromhiveError } from '../../src/base/errors.ts'
import type { Bus } from '../../cluster/ports.ts'
import type { Identity } from './identity.ts'
import { replyMs } from './timers.ts'

const subjectOf = ({ hive, number }: Identity): string => `hive.process.${hive}.${number}`

/** @throws PromhiveError CONFIG_INVALID where another process is this node. */
export async function checkIsOnly(bus: Bus, identity: Identity, directory: string): Promise<void> {
  let address: unknown
  try {
    address = (await bus.request(subjectOf(identity), { body: null }, replyMs)).body
  } catch (thrown) {
    if (thrown instanceof PromhiveError) return
    throw thrown
  }
  throw new PromhiveError(
    'CONFIG_INVALID',
    `cannot join hive ${identity.called}: the node that ${directory} belongs to runs already, at ${String(address)}. If the directory is a copy of that node's, use an empty one: the node then gets its samples from the others`,
  )
}

/** Answers other processes that start as the same node. @returns a function that ends this. */
export function announcePresence(bus: Bus, identity: Identity, address: () => string): () => void {
  return bus.subscribe(subjectOf(identity), (_, reply) => reply.send({ body: address() }))
}
