/**
 * Detaches a buffer. To be called first in every thread. V8 compiles code for typed arrays under the assumption that no
 * buffer of the thread was ever detached, as happens when a buffer is transferred to another thread.
 * The first detached buffer makes V8 discard all such code, which half a second after a start is nearly all hot code.
 */
export function detachFirstBuffer() {
  new ArrayBuffer(1).transfer()
}
