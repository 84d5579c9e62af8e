/**
 * Resolves in the next turn of the event loop, so that sockets and timers are handled in between. Takes about a
 * microsecond.
 */
export function nextTurn(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve))
}

/** Calls a function in the next turn of the event loop. Keeps the thread alive until then. */
export function inNextTurn(task: () => void): void {
  setImmediate(task)
}

/** Resolves when all promises that do not need the event loop have settled. Takes a tenth of a turn. */
export function afterPromises(): Promise<void> {
  return new Promise((resolve) => process.nextTick(resolve))
}
