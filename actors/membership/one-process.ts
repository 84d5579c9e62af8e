// Prevents two processes from being the same member, for example with a copied data directory: the second one detects
// the first, and does not start.
import { PromhiveError } from '../../src/core/base/errors.ts'
import type { Bus } from '../../cluster/ports.ts'
import { subjects } from '../../protocols/bus/subjects.ts'
import { sendRequest, serve } from '../../cluster/messaging.ts'
import type { Identity } from './identity.ts'
import { replyMs } from './timers.ts'

/** @throws PromhiveError CONFIG_INVALID where another process is this node. */
export async function checkIsOnly(bus: Bus, identity: Identity, directory: string): Promise<void> {
  let address: string
  try {
    address = await sendRequest(bus, subjects.process(identity.hive, identity.number), null, replyMs)
  } catch (thrown) {
    // No other process has responded
    if (thrown instanceof PromhiveError) return
    throw thrown
  }
  throw alreadyRunning(identity, directory, address)
}

/** The error for a process whose node responds at another address. */
export function alreadyRunning(identity: Identity, directory: string, address: string): PromhiveError {
  return new PromhiveError(
    'CONFIG_INVALID',
    `cannot join hive ${identity.called}: the node that ${directory} belongs to runs already, at ${address}. If the directory is a copy of that node's, use an empty one: the node then gets its samples from the others`,
  )
}

/** Responds to other processes that start as the same node. @returns a function that unsubscribes. */
export function announcePresence(bus: Bus, identity: Identity, address: () => string): () => void {
  return serve(bus, subjects.process(identity.hive, identity.number), address)
}
