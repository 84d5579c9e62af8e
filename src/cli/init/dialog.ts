// Questions on the terminal. Answers may also come from a pipe, a line for each.
import { createInterface } from 'node:readline'
import { Writable } from 'node:stream'
import { PromhiveError } from '../../base/errors.ts'

export interface Dialog {
  /** Without `otherwise`, the question is repeated until the answer is not empty. Rejects if the input ends. */
  ask(question: string, otherwise?: string): Promise<string>
  /** Does not show what is typed. */
  askSecret(question: string): Promise<string>
  close(): void
}

/** @param beforeAsking writes pending output. */
export function terminalDialog(beforeAsking: () => void): Dialog {
  const isTerminal = process.stdin.isTTY && process.stdout.isTTY
  let isMuted = false
  const output = new Writable({ write: (chunk: Buffer, _, done) => (isMuted || process.stdout.write(chunk), done()) })
  const reader = createInterface({ input: process.stdin, output, terminal: isTerminal, historySize: 0 })
  reader.on('SIGINT', () => reader.close())
  const lines = reader[Symbol.asyncIterator]()
  const readLine = async (prompt: string, isSecret: boolean): Promise<string> => {
    beforeAsking()
    process.stdout.write(prompt)
    reader.setPrompt(prompt)
    isMuted = isSecret
    const { done, value } = await lines.next()
    isMuted = false
    if (done === true || isSecret || !isTerminal) process.stdout.write('\n')
    if (done !== true) return value
    throw new PromhiveError(
      'BAD_REQUEST',
      'Nothing was written. In a script, give a flag such as --webhook=URL or --no-notifications: see --help',
    )
  }
  return {
    async ask(question, otherwise) {
      for (;;) {
        const answer = (await readLine(`${question}${otherwise ? ` [${otherwise}]` : ''}: `, false)).trim() || otherwise
        if (answer !== undefined) return answer
      }
    },
    askSecret: (question) => readLine(`${question}: `, true),
    close: () => reader.close(),
  }
}
