// The programs that `promhive migrate` runs as another user.
import { spawn } from 'node:child_process'
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { toolPorts } from '../../../src/cli/tool/tool-io.ts'
import { nodeHost } from '../../../src/core/ports/node/host.ts'
import { temporaryDirectory, until } from '../../support/processes.ts'

// The root of a user namespace may be unable to set groups
const mayChangeGroups =
  process.platform === 'linux' &&
  process.getuid!() === 0 &&
  readFileSync('/proc/self/setgroups', 'utf8').trim() === 'allow'
const account = { uid: 0, gid: 0, groups: [] }

describe.skipIf(!mayChangeGroups)('a program with an account (skipped unless run by root)', () => {
  it('has no input, and gives its output and its failure', async () => {
    const host = nodeHost(toolPorts)
    expect(await host.run(['sh', '-c', 'cat; echo "$0"', 'a b'], { account })).toEqual({ stdout: 'a b\n', stderr: '' })
    await expect(host.run(['false'], { account })).rejects.toThrow('false ended with 1')
  })

  it('ends when the command is killed', async () => {
    const { path, remove } = temporaryDirectory()
    onTestFinished(remove)
    const pidFile = join(path, 'pid')
    const program = ['sh', '-c', 'echo $$ > "$0.new"; mv "$0.new" "$0"; exec sleep 600', pidFile]
    const script = `import { nodeHost } from '${new URL('../../../src/core/ports/node/host.ts', import.meta.url).href}'
      await nodeHost({}).run(${JSON.stringify(program)}, ${JSON.stringify({ account })})`
    const command = spawn(process.execPath, ['--input-type=module', '--eval', script], { stdio: 'inherit' })
    onTestFinished(() => void command.kill('SIGKILL'))

    await until('the program runs', () => existsSync(pidFile))
    const pid = readFileSync(pidFile, 'utf8').trim()
    // A process that has ended has no program, even before it is reaped
    const isRunning = (): boolean => existsSync(`/proc/${pid}/exe`)
    expect(isRunning()).toBe(true)

    command.kill('SIGKILL')
    await until('the program has ended', () => !isRunning())
  })
})
