/**
 * A file to which lines are appended without waiting, such as a log of queries or failed scrapes.
 * Lines that a slow or full disk cannot take are dropped and reported, so that memory is limited.
 */
export interface LineFile {
  /** Appends a line, which must not end with a newline. Never throws, and never blocks. */
  write(line: string): void
  /** Resolves when all lines are written or dropped, after about a second at the latest. The file is then closed. */
  close(): Promise<void>
}

/** Reports dropped lines: their number and the reason. */
export type LinesLost = (lines: number, why: string) => void

/** Opens a file for appending, and creates it if it is missing. @throws PromhiveError if this fails. */
export type OpenLineFile = (path: string, onLost: LinesLost) => LineFile
