// Starts programs from waiting shells. Node starts a program by copying its own process, which for a server takes
// several times as long as a short program runs, and holds up the main thread. A shell is quick to copy.
//
// A shell runs one program at a time, and then writes a marker to both outputs. It ends with its input, and so with
// this process.
import { spawn, type ChildProcess } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import type { Socket } from 'node:net'
import { shellWord } from '../../../base/escapes.ts'
import type { ProgramCall, ProgramResult } from '../../programs.ts'

/** `unknown`: the shell cannot tell what has become of the program, which must be run again without a shell. */
export type ShellOutcome = ProgramResult | 'timeout' | 'unknown'

const idleShellsMax = 4
const outputLengthMax = 64 << 10
/** Shells use the codes from this one on for programs that they cannot start, or that a signal has ended. */
const reservedExitCodeMin = 126

const idleShells = new Set<Shell>()

export async function runInShell(call: ProgramCall): Promise<ShellOutcome> {
  const shell = idleShells.values().next().value ?? new Shell()
  idleShells.delete(shell)
  const outcome = await shell.run(call)
  if (typeof outcome !== 'string' && idleShells.size < idleShellsMax) idleShells.add(shell)
  else shell.kill()
  return outcome
}

class Shell {
  /** It leads a process group, so that its program can be killed with it. */
  readonly #child: ChildProcess = spawn('/bin/sh', { detached: true })
  readonly #marker = randomUUID()
  #texts = { output: '', errors: '' }
  #finish: (outcome: ShellOutcome) => void = () => {}

  constructor() {
    const child = this.#child
    const end = (): void => {
      idleShells.delete(this)
      this.#finish('unknown')
    }
    child.on('error', end).on('exit', end).unref()
    // The streams are missing if the process has no free file descriptors. An error event follows
    for (const stream of [child.stdin, child.stdout, child.stderr]) (stream as Socket | null)?.on('error', end).unref()
    child.stdout?.setEncoding('utf8').on('data', (piece: string) => this.#receive('output', piece))
    child.stderr?.setEncoding('utf8').on('data', (piece: string) => this.#receive('errors', piece))
  }

  run({ command, args, environment, timeoutMs }: ProgramCall): Promise<ShellOutcome> {
    const { promise, resolve } = Promise.withResolvers<ShellOutcome>()
    this.#texts = { output: '', errors: '' }
    this.#finish = resolve
    // The timer also keeps this process alive
    const timer = setTimeout(() => resolve('timeout'), timeoutMs)

    const variables = Object.entries(environment).map(([name, value]) => `${name}=${shellWord(value)}`)
    const words = [...variables, ...[command, ...args].map(shellWord)]
    this.#child.stdin?.write(`${words.join(' ')} </dev/null; echo ${this.#marker}$?; echo ${this.#marker} >&2\n`)
    return promise.finally(() => clearTimeout(timer))
  }

  kill(): void {
    const { pid, exitCode, signalCode } = this.#child
    // After its end, the id may belong to another process
    if (pid !== undefined && exitCode === null && signalCode === null) process.kill(-pid, 'SIGKILL')
    for (const stream of [this.#child.stdin, this.#child.stdout, this.#child.stderr]) stream?.destroy()
  }

  #receive(key: 'output' | 'errors', piece: string): void {
    const texts = this.#texts
    texts[key] += piece
    if (texts[key].length > outputLengthMax) return this.#finish('unknown')

    const [output, outputEnd] = texts.output.split(this.#marker)
    const [errors, errorsEnd] = texts.errors.split(this.#marker)
    if (!outputEnd?.endsWith('\n') || errorsEnd !== '\n') return
    const exitCode = Number(outputEnd)
    this.#finish(exitCode < reservedExitCodeMin ? { exitCode, output: output!, errors: errors! } : 'unknown')
  }
}
