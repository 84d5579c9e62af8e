import { spawn } from 'node:child_process'
import type { Readable } from 'node:stream'
import { messageOf, PromhiveError } from '../../base/errors.ts'
import type { ProgramCall, ProgramResult, Programs } from '../programs.ts'
import { runInShell } from './processes/shells.ts'

const outputBytesMax = 1 << 20

export function nodePrograms(): Programs {
  return {
    async run(call) {
      const outcome = call.isFrequent === true ? await runInShell(call) : 'unknown'
      if (outcome === 'timeout') throw cannotRun(call, tooSlow(call))
      return outcome === 'unknown' ? runDirectly(call) : outcome
    },
  }
}

const cannotRun = ({ command }: ProgramCall, why: string, cause?: Error): PromhiveError =>
  new PromhiveError('UNAVAILABLE', `cannot run ${command}: ${why}`, {}, cause)
const tooSlow = ({ timeoutMs }: ProgramCall): string => `it did not finish within ${timeoutMs} ms`

function runDirectly(call: ProgramCall): Promise<ProgramResult> {
  const { command, args, environment, timeoutMs } = call
  return new Promise((resolve, reject) => {
    const child = spawn(command, args, {
      env: { ...process.env, ...environment },
      stdio: ['ignore', 'pipe', 'pipe'],
    })
    // Rejects without waiting for `close`, which comes only when the program's children have closed its outputs too
    const fail = (why: string, cause?: Error): void => {
      clearTimeout(timer)
      if (child.pid !== undefined) child.kill('SIGKILL')
      child.stdout?.destroy()
      child.stderr?.destroy()
      reject(cannotRun(call, why, cause))
    }
    const timer = setTimeout(() => fail(tooSlow(call)), timeoutMs)

    const texts = { output: '', errors: '' }
    const collect = (key: keyof typeof texts, stream: Readable | undefined): void => {
      // The streams are missing if the process has no free file descriptors. An error event follows
      stream?.setEncoding('utf8').on('data', (piece: string) => {
        texts[key] += piece
        if (texts[key].length > outputBytesMax) fail(`it prints more than ${outputBytesMax} bytes`)
      })
    }
    collect('output', child.stdout)
    collect('errors', child.stderr)

    child.on('error', (thrown: NodeJS.ErrnoException) =>
      fail(thrown.code === 'ENOENT' ? 'there is no such program' : messageOf(thrown), thrown),
    )
    child.on('close', (code, signal) => {
      clearTimeout(timer)
      if (signal !== null) fail(`it was ended by ${signal}`)
      else resolve({ exitCode: code ?? 0, ...texts })
    })
  })
}
