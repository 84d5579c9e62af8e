/** Runs other programs for their output, such as credential plugins. Adapter: node/programs.ts. */
export interface Programs {
  /**
   * Throws if the program cannot be started, or does not end in time. Any exit code is a result. The error of a failed
   * start has the system's `code`, such as ENOENT, itself or in its `cause`.
   */
  run(program: ProgramCall): Promise<ProgramResult>
}
export type ProgramCall = Readonly<{
  /** A path, or a name that is looked up in PATH. */
  command: string
  args: readonly string[]
  /** Added to the environment variables of this process. */
  environment: Readonly<Record<string, string>>
  timeoutMs: number
}>
export type ProgramResult = Readonly<{ exitCode: number; output: string; errors: string }>
