// `promhive start --save` with other addresses, up to the server's scrapes of itself.
import { expect, it } from 'vitest'
import { setupDirectory } from '../support/host/setup-directory.ts'
import { freePort } from '../support/processes.ts'

it('keeps scraping itself at a saved address and path, also after a restart', async () => {
  const home = setupDirectory()
  await home.init('--no-notifications --interval=2s')
  const written = home.read('prometheus.yml')
  const [web, alertmanager] = [`127.0.0.1:${await freePort()}`, `127.0.0.1:${await freePort()}`]
  const url = `http://${web}/monitor`
  const ownTargets = async (): Promise<string[]> => {
    const { data } = await (await fetch(`${url}/api/v1/targets`)).json()
    const own = data.activeTargets.filter(({ scrapePool }) => scrapePool !== 'node')
    return own.map(({ scrapeUrl, health }) => `${scrapeUrl} ${health}`).sort()
  }
  const expected = [`${url}/metrics up`, `http://${alertmanager}/metrics up`].sort()

  const first = home.start(
    '--save',
    '--no-config.auto-reload',
    `--web.listen-address=${web}`,
    `--web.external-url=${url}`,
    `--alertmanager.web.listen-address=${alertmanager}`,
  )
  await expect.poll(ownTargets, { timeout: 60_000 }).toEqual(expected)
  await first.stop()
  const moved = home.read('prometheus.yml')
  const oldLines = written.split('\n')
  expect(moved.split('\n').filter((line) => !oldLines.includes(line))).toEqual([
    `      - targets: ['${web}']`,
    '    metrics_path: /monitor/metrics',
    `      - targets: ['${alertmanager}']`,
  ])

  home.start('--save', `--web.listen-address=${web}`)
  await expect.poll(ownTargets, { timeout: 60_000 }).toEqual(expected)
  expect(home.read('prometheus.yml')).toBe(moved)
})
