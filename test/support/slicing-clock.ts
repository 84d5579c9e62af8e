/** A clock on which each look takes a millisecond, so that a slice has a few steps. It counts the pauses between slices. */
export function slicingClock() {
  let timeMs = 0
  const clock = {
    pauses: 0,
    nowMs: () => timeMs,
    monotonicMs: () => timeMs++,
    sleep: (): Promise<void> => {
      clock.pauses++
      return new Promise((resolve) => setImmediate(resolve))
    },
  }
  return clock
}
