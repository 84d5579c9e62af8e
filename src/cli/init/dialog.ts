// Questions on the terminal. Answers may also come from a pipe, a line for each.
import { createInterface, type Interface } from 'node:readline'
import { Writable } from 'node:stream'
import { PromhiveError } from '../../core/base/errors.ts'

export interface Dialog {
  /** Without a default, an empty answer repeats the question. Rejects if the input ends. */
  ask(question: string, defaultAnswer?: string): Promise<string>
  /** Does not show what is typed. */
  askSecret(question: string): Promise<string>
  close(): void
}

export const isYes = (answer: string): boolean => /^y/i.test(answer)

type Input = Readonly<{ reader: Interface; lines: AsyncIterator<string> }>

/**
 * Leaves standard input alone until the first question.
 * @param flushOutput is called before each question.
 * @param noAnswerMessage the message of the error if the input ends.
 */
export function terminalDialog(screen: NodeJS.WriteStream, flushOutput: () => void, noAnswerMessage: string): Dialog {
  // True while a secret is typed, so that readline's echo of it is dropped
  let isMuted = false
  const openInput = (): Input => {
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

  let input: Input | undefined
  const readLine = async (prompt: string, { isSecret = false } = {}): Promise<string> => {
    input ??= openInput()
    const { reader, lines } = input
    flushOutput()
    screen.write(prompt)
    reader.setPrompt(prompt)

    isMuted = isSecret
    const { done, value } = await lines.next()
    isMuted = false

    const wasEnterEchoed = done !== true && !isSecret && reader.terminal
    if (!wasEnterEchoed) screen.write('\n')
    if (done === true) throw new PromhiveError('BAD_REQUEST', noAnswerMessage)
    return value
  }

  return {
    async ask(question, defaultAnswer) {
      const prompt = defaultAnswer ? `${question} [${defaultAnswer}]: ` : `${question}: `
      for (;;) {
        const line = await readLine(prompt)
        const answer = line.trim() || defaultAnswer
        if (answer !== undefined) return answer
      }
    },
    askSecret: (question) => readLine(`${question}: `, { isSecret: true }),
    close: () => input?.reader.close(),
  }
}
