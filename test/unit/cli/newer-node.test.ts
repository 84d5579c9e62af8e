import { spawn } from 'node:child_process'
import { existsSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { expect, it } from 'vitest'
import { freePort, until } from '../../support/processes.ts'

// the build brings a Node of its own where that of the machine is too old
const own = fileURLToPath(new URL('../../../node_modules/.bin/node', import.meta.url))

it.skipIf(!existsSync(own))(
  'a program that an old Node has started by a newer one ends with the process that was killed',
  async () => {
    const old =
      'data:text/javascript,Object.defineProperty(process,"versions",{value:{...process.versions,node:"20.1.0"}})'
    const port = await freePort()
    const program = fileURLToPath(new URL('../../../src/cli/promhive.js', import.meta.url))
    const started = spawn(process.execPath, [
      '--import',
      old,
      program,
      'pushgateway',
      `--web.listen-address=127.0.0.1:${port}`,
    ])
    const answers = (): Promise<boolean> =>
      fetch(`http://127.0.0.1:${port}/-/ready`).then(
        ({ ok }) => ok,
        () => false,
      )
    await until('it is ready', answers, 30_000)
    started.kill('SIGKILL')
    await until('it is gone', async () => !(await answers()), 10_000)
    expect(started.killed).toBe(true)
  },
)
