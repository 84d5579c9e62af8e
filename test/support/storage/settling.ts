import { nextTurn } from '../../../src/core/ports/node/turn.ts'

/** Whether a promise settles without help from a timer, from I/O or from the test. */
export function hasSettled(promise: Promise<unknown>): Promise<boolean> {
  const settled = () => true
  return Promise.race([promise.then(settled, settled), nextTurn().then(() => false)])
}
