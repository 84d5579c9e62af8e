// The data directory is a bind mount, as in a container, and disappears under a running server. Skipped where the
// machine allows no mount namespaces.
import { execFileSync } from 'node:child_process'
import { rmSync } from 'node:fs'
import { expect, it, onTestFinished } from 'vitest'
import { Exporter } from '../support/exporter.ts'
import { canMount } from '../support/machines/namespace-rights.ts'
import { until } from '../support/processes.ts'
import { compressed, encodeV1 } from '../support/remote-write.ts'
import { ServerHome, type Server } from '../support/server.ts'

async function write({ url }: Server): Promise<string> {
  const response = await fetch(`${url}/api/v1/write`, {
    method: 'POST',
    headers: { 'Content-Encoding': 'snappy', 'Content-Type': 'application/x-protobuf' },
    body: new Uint8Array(compressed(encodeV1([{ labels: [['__name__', 'm']], samples: [[1, Date.now()]] }]))),
  })
  return `${response.status} ${await response.text()}`
}

it.skipIf(!canMount())(
  'refuses writes, says why, keeps scraping, and can be stopped',
  { timeout: 120_000 },
  async () => {
    const exporter = await Exporter.text(() => 'scraped 1\n')
    onTestFinished(() => exporter.stop())
    const script = 'mkdir "$0" "$0-host" && mount --bind "$0-host" "$0" && exec "$@"'
    const home = new ServerHome({
      config: `scrape_configs: [{job_name: j, scrape_interval: 1s, static_configs: [{targets: ["${exporter.address}"]}]}]`,
      flags: [
        '--web.enable-remote-write-receiver',
        '--web.enable-admin-api',
        '--storage.tsdb.block-reload-interval=1s',
      ],
      wrap: (data) => ['unshare', '-rm', 'sh', '-c', script, data],
    })
    onTestFinished(() => home.remove())
    const server = await home.start()
    const data = home.dataDirectory
    const inNamespace = (...command: string[]) =>
      execFileSync('nsenter', ['-t', String(server.process.pid), '-U', '-m', '--preserve-credentials', ...command])
    const hasNotice = async () => JSON.stringify(await server.api('notifications')).includes('data directory is gone')
    const expectGone = async (): Promise<void> => {
      await until('the notice appears', hasNotice, 20_000)
      expect(await write(server)).toMatch(/^503 .*the data directory is gone/)
      const query = `timestamp(scraped) > ${Date.now() / 1000}`
      await until('a new scrape is stored', async () => (await server.value(query)) !== null, 20_000)
    }
    expect(await write(server)).toBe('204 ')

    inNamespace('umount', '--no-mtab', '--lazy', data)
    await expectGone()
    inNamespace('mount', '--no-mtab', '--bind', `${data}-host`, data)
    await until('the notice ends', async () => !(await hasNotice()), 20_000)
    expect(await write(server)).toBe('204 ')

    rmSync(`${data}-host`, { recursive: true, maxRetries: 5 })
    await expectGone()
    await expect(server.api('admin/tsdb/snapshot', {}, { method: 'POST' })).rejects.toThrow(/^500 .*data is gone/)
    expect(await server.value('count_over_time(m[10m])')).toBe(2)
    expect(await server.stop()).toBe(1)
  },
)
