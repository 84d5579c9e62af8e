import { spawn } from 'node:child_process'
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
        // Does not wait for `close`, which comes only when the program's own children have closed its outputs too
        const failed = (why: string): void => {
          clearTimeout(timer)
          if (child.pid !== undefined) child.kill('SIGKILL')
          child.stdout?.destroy()
          child.stderr?.destroy()
          reject(new PromhiveError('UNAVAILABLE', `cannot run ${command}: ${why}`))
        }
        const timer = setTimeout(() => failed(`it did not finish within ${timeoutMs} ms`), timeoutMs)
        const texts = { output: '', errors: '' }
        for (const [key, stream] of [
          ['output', child.stdout],
          ['errors', child.stderr],
        ] as const) {
          // The streams are missing if the process has no free file descriptors. An error event follows
          stream?.setEncoding('utf8').on('data', (piece: string) => {
            texts[key] += piece
            if (texts[key].length > outputBytesMax) failed(`it prints more than ${outputBytesMax} bytes`)
          })
        }
        child.on('error', (thrown) =>
          failed((thrown as NodeJS.ErrnoException).code === 'ENOENT' ? 'there is no such program' : messageOf(thrown)),
        )
        child.on('close', (code, signal) => {
          clearTimeout(timer)
          if (signal !== null) failed(`it was ended by ${signal}`)
          else resolve({ exitCode: code ?? 0, ...texts })
        })
      }),
  }
}
