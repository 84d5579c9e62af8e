import { expect, it, onTestFinished } from 'vitest'
import { ServerHome } from '../support/server.ts'

it('prometheus_tsdb_clean_start tells a clean start, a crash and a disabled lock apart', async () => {
  const home = new ServerHome({ config: '' })
  onTestFinished(() => home.remove())
  const valueInRun = async (stopSignal, ...flags) => {
    const server = await home.start(...flags)
    try {
      return await server.metric('prometheus_tsdb_clean_start')
    } finally {
      await server.stop(stopSignal)
    }
  }

  expect(await valueInRun('SIGKILL')).toBe(1)
  expect(await valueInRun('SIGTERM')).toBe(0)
  expect(await valueInRun('SIGTERM', '--storage.tsdb.no-lockfile')).toBe(-1)
})
