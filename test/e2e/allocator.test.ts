// A server runs with few arenas of the allocator, in the process that was started.
import { readFileSync } from 'node:fs'
import { expect, it, onTestFinished } from 'vitest'
import { ServerHome } from '../support/server.ts'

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
