// A server runs with few arenas of the allocator, in the process that was started.
import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { expect, it, onTestFinished } from 'vitest'
import { node, program, ServerHome } from '../support/server.ts'

it.skipIf(process.platform !== 'linux').each([
  [['-u', 'MALLOC_ARENA_MAX'], '2'],
  [['MALLOC_ARENA_MAX=8'], '8'],
])('env %j gives %s arenas', async (words, arenas) => {
  const home = new ServerHome({ config: 'global: {}\n', wrap: () => ['env', ...words] })
  onTestFinished(() => home.remove())
  const server = await home.start()
  expect(readFileSync(`/proc/${server.process.pid}/environ`, 'utf8').split('\0')).toContain(`MALLOC_ARENA_MAX=${arenas}`)
  expect(await server.stop()).toBe(0)
})

it.each([
  ['the limit is removed at each start, as by glibc', '--import=data:text/javascript,delete(process.env.MALLOC_ARENA_MAX)'],
  ['it may not start programs', '--permission --allow-fs-read=* --allow-fs-write=* --allow-worker'],
])('the program runs if %s', (_, options) => {
  const env = { NODE_OPTIONS: options }
  expect(execFileSync(node, [program, '--version'], { env, encoding: 'utf8', timeout: 20_000 })).toContain('version')
})
