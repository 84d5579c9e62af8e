// The files and streams that the check commands use, provided by the command line.

export interface CheckIo {
  /** One line on standard output. */
  print(line: string): void
  /** One line on standard error. */
  printError(line: string): void
  /** Throws if the file cannot be read. */
  readFile(path: string): Uint8Array
  /** Matching files, sorted. `warn` is called for a directory that cannot be read. */
  glob(pattern: string, warn?: (warning: string, path: string) => void): readonly string[]
  exists(path: string): boolean
  /** All of standard input. */
  readStdin(): Promise<Uint8Array>
}

/** promtool's exit codes. */
export const exitCodes = { success: 0, failure: 1, lint: 3 } as const
export type ExitCode = (typeof exitCodes)[keyof typeof exitCodes]
