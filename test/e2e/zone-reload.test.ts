import { dirname, join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { ServerHome } from '../support/server.ts'

it("reads the time zones again at a reload on the server's port", async () => {
  const alertmanager = {
    route: { receiver: 'team' },
    receivers: [{ name: 'team' }],
    time_intervals: [{ name: 'always', time_intervals: [{ location: 'Europe/Berlin' }] }],
  }
  const home = new ServerHome({
    config: '{}',
    files: { 'am.yml': JSON.stringify(alertmanager), 'zones/tzdata.zi': '# version 2999a\n' },
    flags: ['--web.enable-lifecycle', '--storage.workers=1', '--alertmanager.web.listen-address=127.0.0.1:0'],
    wrap: (dataDirectory) => ['env', `ZONEINFO=${join(dirname(dataDirectory), 'zones')}`],
  })
  const server = await home.start(`--alertmanager.config.file=${home.path}/am.yml`)
  onTestFinished(() => server.stop('SIGKILL').then(() => home.remove()))
  const status = `${server.url}/api/v1/status/runtimeinfo?time_zone_data=1`
  const source = async () => (await (await fetch(status)).json()).data.timeZoneData

  home.write('zones/tzdata.zi', '# version 2999b\n')
  expect(await source()).toContain('2999a')
  await fetch(`${server.url}/-/reload`, { method: 'POST' })
  expect(await source()).toContain('2999b')
})
