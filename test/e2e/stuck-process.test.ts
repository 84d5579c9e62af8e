// --process.stall-timeout on a real server.
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, it, onTestFinished } from 'vitest'
import { ServerHome } from '../support/server.ts'

it('a stuck thread ends the server, a suspension does not, and the next start says so', async () => {
  const home = new ServerHome({ config: '{}', flags: ['--process.stall-timeout=1s'] })
  onTestFinished(() => home.remove())
  const preload = new URL('../support/failures/stuck-thread.ts', import.meta.url).href
  home.wrap = ['env', `STICK_DIRECTORY=${home.path}`, `NODE_OPTIONS=--import=${preload}`]
  const start = async () => {
    const server = await home.start()
    onTestFinished(async () => void (await server.stop('SIGKILL')))
    const { data } = await (await fetch(`${server.url}/api/v1/notifications`)).json()
    return { server, notices: JSON.stringify(data) }
  }

  const first = await start()
  first.server.process.signal('SIGSTOP')
  await sleep(1_500)
  first.server.process.signal('SIGCONT')
  await sleep(300)
  expect(await first.server.value('vector(1)')).toBe(1)

  home.write('main', '')
  expect(await first.server.process.exited).toBe('SIGKILL')
  await expect.poll(() => first.server.log).toMatch(/A thread is stuck.* thread=main[^]* stack=.*stick/)

  const second = await start()
  expect(second.notices).toContain('because its main thread had been stuck for 1s')
  home.write('worker', '')
  expect(await second.server.process.exited).toBe('SIGKILL')
  await expect.poll(() => second.server.log).toMatch(/A thread is stuck.* thread=worker-1[^]* stack=.*stick/)
})
