// Questions on the terminal. Answers may also come from a pipe, a line for each.
import { createInterface, type Interface } from 'node:readline'
import { Writable } from 'node:stream'
import { PromhiveError } from '../../core/base/errors.ts'

export interface Dialog {
  /** `otherwise` is the default. Without one, an empty answer repeats the question. Rejects if the input ends. */
  ask(question: string, otherwise?: string): Promise<string>
  /** Does not show what is typed. */
  askSecret(question: string): Promise<string>
  close(): void
}

/**
 * Leaves standard input alone until the first question.
 * @param beforeAsking writes pending output.
 * @param unanswered the message of the error if the input ends.
 */
export function terminalDialog(screen: NodeJS.WriteStream, beforeAsking: () => void, unanswered: string): Dialog {
  // True while a secret is typed, so that readline's echo of it is dropped
  let isMuted = false
  const open = (): Readonly<{ reader: Interface; lines: AsyncIterator<string> }> => {
    const output = new Writable({
      write(chunk: Buffer, _, done) {
        if (!isMuted) screen.write(chunk)
        done()
      },
    })
    const reader = createInterface({ input: process.stdin, output, terminal: process.stdin.isTTY, historySize: 0 })
    reader.on('SIGINT', () => reader.close())
    return { reader, lines: reader[Symbol.asyncIterator]() }
  }
  let opened: ReturnType<typeof open> | undefined
  const readLine = async (prompt: string, { isSecret = false } = {}): Promise<string> => {
    const { reader, lines } = (opened ??= open())
    beforeAsking()
    screen.write(prompt)
    reader.setPrompt(prompt)
    isMuted = isSecret
    const { done, value } = await lines.next()
    isMuted = false
    if (done === true || isSecret || !reader.terminal) screen.write('\n')
    if (done !== true) return value
    throw new PromhiveError('BAD_REQUEST', unanswered)
  }
  return {
    async ask(question, otherwise) {
      for (;;) {
        const answer = (await readLine(`${question}${otherwise ? ` [${otherwise}]` : ''}: `)).trim() || otherwise
        if (answer !== undefined) return answer
      }
    },
    askSecret: (question) => readLine(`${question}: `, { isSecret: true }),
    close: () => opened?.reader.close(),
  }
}
