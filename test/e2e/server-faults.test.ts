// A real server without any rule on itself reports its own faults to the receiver, and resolves them.
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { json } from 'node:stream/consumers'
import { expect, it, onTestFinished } from 'vitest'
import { bearer, tokenLine } from '../support/access/guarded.ts'
import { ServerHome } from '../support/server.ts'

const patiently = { timeout: 90_000, interval: 250 }

it('files that do not load and refused series notify, and stop the heartbeat', { timeout: 240_000 }, async () => {
  /** The last status of each alert, by its summary. */
  const received = new Map()
  const record = ({ alerts }) => alerts.forEach(({ status, annotations }) => received.set(annotations.summary, status))
  let seriesCount = 1
  const outside = createServer((request, response) => {
    if (request.method === 'POST') void json(request).then(record)
    response.setHeader('content-type', 'text/plain')
    response.end(Array.from({ length: seriesCount }, (_, i) => `requests{user="${i}"} 1\n`).join(''))
  })
  await once(outside.listen(0, '127.0.0.1'), 'listening')
  const address = `127.0.0.1:${(outside.address() as AddressInfo).port}`

  const heartbeat = { alert: 'Watchdog', expr: 'vector(1)', annotations: { summary: 'Alerting works' } }
  const files = {
    'prometheus.yml': JSON.stringify({
      global: { scrape_interval: '1s', evaluation_interval: '1s' },
      rule_files: ['rules.yml'],
      scrape_configs: [{ job_name: 'shop', static_configs: [{ targets: [address] }] }],
    }),
    'alertmanager.yml': JSON.stringify({
      route: { receiver: 'team', group_wait: '0s', group_interval: '1s' },
      receivers: [{ name: 'team', webhook_configs: [{ url: `http://${address}/` }] }],
    }),
    'access.yml': JSON.stringify({ tokens: [tokenLine('admin')], grants: [{ tokens: ['admin'], may: ['admin'] }] }),
  }
  const home = new ServerHome({
    config: files['prometheus.yml'],
    files: {
      ...files,
      'rules.yml': JSON.stringify({ groups: [{ name: 'g', rules: [heartbeat] }] }),
      'limits.yml': 'max_series: 200',
    },
  })
  const server = await home.start(
    `--alertmanager.config.file=${home.path}/alertmanager.yml`,
    '--alertmanager.web.listen-address=127.0.0.1:0',
    `--web.access.file=${home.path}/access.yml`,
    `--storage.limits.file=${home.path}/limits.yml`,
    '--config.auto-reload',
    '--config.auto-reload-interval=1s',
    '--query.lookback-delta=4s',
  )
  onTestFinished(async () => {
    await server.stop('SIGKILL')
    outside.close()
    home.remove()
  })
  const firing = () => [...received].flatMap(([summary, status]) => (status === 'firing' ? summary : []))
  await expect.poll(firing, patiently).toEqual(['Alerting works'])

  for (const name of Object.keys(files)) home.write(name, 'mistake: [')
  seriesCount = 1_000
  await expect
    .poll(() => new Set(firing()), patiently)
    .toEqual(
      new Set(
        [/^The configuration of/, /^The Alertmanager's configuration/, /^The access file/, /refuses new series$/].map(
          (pattern) => expect.stringMatching(pattern),
        ),
      ),
    )
  const list = await fetch(`${server.url}/api/promhive/blind-spots`, { headers: bearer('admin') })
  expect((await list.json()).data[0].message).toMatch(/limit of 200 series.* are requests.*A heartbeat stops/)

  for (const [name, text] of Object.entries(files)) home.write(name, text)
  seriesCount = 0
  await expect.poll(firing, patiently).toEqual(['Alerting works'])
})
