import { expect, it, onTestFinished } from 'vitest'
import { ServerHome } from '../support/server.ts'

it('exports the counter of partial responses without a hive, a bucket or remote read', async () => {
  const home = new ServerHome({ config: '{}' })
  onTestFinished(() => home.remove())
  const server = await home.start()
  onTestFinished(() => server.stop('SIGKILL'))

  expect(await (await fetch(`${server.url}/metrics`)).text()).toContain('\npromhive_partial_responses_total 0\n')
})
