import { setImmediate as nextTurn } from 'node:timers/promises'

/**
 * Waits until what this process has sent to itself has arrived and was answered. That takes some turns of the event
 * loop. A timer would not do: if the process has to wait for a core, the timer is due before the sockets are read.
 * Sockets need `setNoDelay()`, or the system holds small writes back.
 */
export async function untilDelivered(): Promise<void> {
  for (let turn = 0; turn < 20; turn++) await nextTurn()
}
