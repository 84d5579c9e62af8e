import { spawn } from 'node:child_process'
import type { Readable } from 'node:stream'
import { messageOf, PromhiveError } from '../../base/errors.ts'
import type { Programs } from '../programs.ts'

const outputBytesMax = 1 << 20

export function nodePrograms(): Programs {
  return {
    run: ({ command, args, environment, timeoutMs }) =>
      new Promise((resolve, reject) => {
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
          reject(new PromhiveError('UNAVAILABLE', `cannot run ${command}: ${why}`, {}, cause))
        }
        const timer = setTimeout(() => fail(`it did not finish within ${timeoutMs} ms`), timeoutMs)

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
      }),
  }
}
