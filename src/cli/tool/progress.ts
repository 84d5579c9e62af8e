/** Reports the progress of long work. `report` is called only if its text will be printed. */
export type Progress = (report: () => string) => void

export const noProgress: Progress = () => {}

/** Prints at most one line every `everyMs`. Prints nothing during the first `everyMs`. */
export function progressEvery(everyMs: number, nowMs: () => number, print: (line: string) => void): Progress {
  let nextMs = nowMs() + everyMs
  return (report) => {
    const now = nowMs()
    if (now < nextMs) return
    nextMs = now + everyMs
    print(report())
  }
}
