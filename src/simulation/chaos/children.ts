// Starts programs for `npm run hive` and `promhive chaos`.
// Each has its own process group, so Ctrl-C reaches only the parent, which then ends them in order.
import { spawn, type ChildProcess } from 'node:child_process'
import { closeSync, openSync, readFileSync } from 'node:fs'

export class Child {
  readonly name: string
  /** File for its output. */
  readonly log: string
  readonly #process: ChildProcess
  /** Resolves to how the program has ended, in words. */
  readonly ended: Promise<string>
  running = true

  constructor(
    name: string,
    command: string,
    args: readonly string[],
    log: string,
    environment: Readonly<Record<string, string>> = {},
  ) {
    this.name = name
    this.log = log
    const file = openSync(log, 'w')
    this.#process = spawn(command, args, {
      stdio: ['ignore', file, file],
      detached: true,
      env: { ...process.env, ...environment },
    })
    closeSync(file)
    this.ended = new Promise((resolve) => {
      const end = (how: string): void => {
        this.running = false
        resolve(how)
      }
      this.#process.once('exit', (code, signal) =>
        end(code === null ? `was ended by ${signal}` : `ended with exit code ${code}`),
      )
      this.#process.once('error', (error) => end(`could not be started: ${error.message}`))
    })
  }

  /** Undefined if the program could not be started. */
  get pid(): number | undefined {
    return this.#process.pid
  }

  signal(name: NodeJS.Signals): void {
    if (this.running) this.#process.kill(name)
  }

  output(): string {
    return readFileSync(this.log, 'utf8')
  }

  lastLines(): string {
    return this.output().trim().split('\n').slice(-5).join('\n')
  }

  /** Asks the program to end, and waits until it has. */
  async end(): Promise<void> {
    if (this.running) this.#process.kill('SIGTERM')
    await this.ended
  }

  /** Kills the program without waiting. */
  kill(): void {
    if (this.running) this.#process.kill('SIGKILL')
  }
}
