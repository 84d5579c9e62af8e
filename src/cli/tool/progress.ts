/** Reports the progress of long work. The text is made only if it is printed. */
export type Progress = (report: () => string) => void

export const noProgress: Progress = () => {}

/** Prints a line at most once in `everyMs`, and the first one after this time. */
export function progressEvery(everyMs: number, nowMs: () => number, print: (line: string) => void): Progress {
  let nextMs = nowMs() + everyMs
  return (report) => {
    const now = nowMs()
    if (now < nextMs) return
    nextMs = now + everyMs
    print(report())
  }
}
