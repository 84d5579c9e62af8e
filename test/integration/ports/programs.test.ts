import { describe, expect, it } from 'vitest'
import { nodePrograms } from '../../../src/core/ports/node/programs.ts'
import { until } from '../../support/processes.ts'

const call = (script: string, timeoutMs = 30_000) => ({
  command: 'sh',
  args: ['-c', script],
  environment: { WORD: 'token' },
  timeoutMs,
})

describe.each([false, true])('isFrequent: %s', (isFrequent) => {
  const run = (program) => nodePrograms().run({ ...program, isFrequent })

  it('returns the exit code and both outputs', async () => {
    expect(await run(call('echo $WORD; printf why >&2; exit 3'))).toEqual({
      exitCode: 3,
      output: 'token\n',
      errors: 'why',
    })
  })

  it('passes on words unchanged, and keeps concurrent programs apart', async () => {
    const words = ["it's", '$(echo a) `echo b` $WORD', 'a;\nb', '\\', '*', '', 'ü']
    const echo = (word) => run({ ...call(''), args: ['-c', 'cat; printf %s "$1$WORD"', 'sh', word] })
    expect((await Promise.all(words.map(echo))).map(({ output }) => output)).toEqual(words.map((w) => `${w}token`))
  })

  it('tells a high exit code from a failed start and from a signal', async () => {
    expect(await run(call('exit 127'))).toEqual({ exitCode: 127, output: '', errors: '' })
    await expect(run({ ...call(''), command: 'no-such-program' })).rejects.toMatchObject({ cause: { code: 'ENOENT' } })
    await expect(run(call('kill -TERM $$'))).rejects.toThrow('it was ended by SIGTERM')
  })

  it('limits the output', async () => {
    await expect(run(call('exec yes'))).rejects.toThrow('it prints more than')
  })

  it('the timeout applies to a program that ignores SIGTERM', async () => {
    const running = run(call('trap "" TERM; exec sleep 3', 100))
    await expect(running).rejects.toThrow('cannot run sh: it did not finish within 100 ms')
  })
})

it('the timeout applies to a program that leaves a child with its output', async () => {
  await expect(nodePrograms().run(call('sleep 3 &', 100))).rejects.toThrow('it did not finish within 100 ms')
})

it('starts frequent programs from another process, and replaces that if it ends', async () => {
  const parentPid = async () => Number((await nodePrograms().run({ ...call('echo $PPID'), isFrequent: true })).output)
  const first = await parentPid()
  expect(first).not.toBe(process.pid)

  process.kill(first, 'SIGKILL')
  await until('a new shell starts programs', async () => ![first, process.pid].includes(await parentPid()))
})
