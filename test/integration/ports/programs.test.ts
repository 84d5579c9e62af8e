import { expect, it } from 'vitest'
import { nodePrograms } from '../../../src/core/ports/node/programs.ts'

const run = (script: string, timeoutMs: number) =>
  nodePrograms().run({ command: 'sh', args: ['-c', script], environment: { WORD: 'token' }, timeoutMs })

it('returns the exit code and both outputs', async () => {
  expect(await run('echo $WORD; echo why >&2; exit 3', 30_000)).toEqual({
    exitCode: 3,
    output: 'token\n',
    errors: 'why\n',
  })
})

it.each([
  ['ignores SIGTERM', 'trap "" TERM; exec sleep 3'],
  ['leaves a child with its output', 'sleep 3 &'],
])('the timeout applies to a program that %s', async (_, script) => {
  await expect(run(script, 100)).rejects.toThrow('cannot run sh: it did not finish within 100 ms')
})
