// Queries over 100,000 series in a real process with 1 GiB of memory. Runs with LONG=1, and needs Linux.
import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { get } from 'node:http'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { Exporter } from '../support/exporter.ts'
import { lines } from '../support/overload/load.ts'
import { residentMib, Watchdog } from '../support/overload/watchdog.ts'
import { until } from '../support/processes.ts'
import { ServerHome } from '../support/server.ts'

describe.runIf(process.env['LONG'] === '1')('large queries', { timeout: 240_000 }, () => {
  const series = 100_000
  let exporter, home, server, watchdog, start, idleMib
  beforeAll(async () => {
    const text = lines(series, (i) => `req_total{code="${i % 10}",path="/u/${i}"} ${i}`)
    exporter = await Exporter.text(() => text)
    const config = `scrape_configs: [{job_name: big, scrape_interval: 20s, scrape_timeout: 20s, static_configs: [{targets: ['${exporter.address}']}]}]`
    home = new ServerHome({ config, wrap: () => ['env', 'GOMEMLIMIT=921MiB'] })
    server = await home.start()
    watchdog = new Watchdog(server.process, 1024)
    await until('the series are stored', async () => (await server.value('count(req_total)')) === series, 120_000, 500)
    start = Math.ceil(Date.now() / 1000)
    idleMib = residentMib(server.process.pid)
  }, 180_000)
  afterAll(async () => {
    await server?.stop('SIGKILL')
    await exporter?.stop()
    home?.remove()
  })

  const rangeUrl = (query, steps) =>
    `${server.url}/api/v1/query_range?${new URLSearchParams({ query, start, end: start + (steps - 1) / 10, step: '0.1' })}`
  const digest = async (url, encoding = 'identity') => {
    const response = await fetch(url, { headers: { 'accept-encoding': encoding } })
    const hash = createHash('sha1')
    let bytes = 0
    for await (const part of response.body) bytes += (hash.update(part), part.length)
    return { status: response.status, bytes, hash: hash.digest('hex') }
  }

  it('a query that fits is streamed, and one that does not is refused', async () => {
    const first = await digest(rangeUrl('{__name__=~".+"}', 240))
    const second = await fetch(rangeUrl('{__name__=~".+"}', 1_000))
    const { error } = await second.json()
    console.log(
      `${first.bytes >> 20} MiB sent; resident: ${idleMib} MiB before, ${watchdog.peakMib} at the peak\n${error}`,
    )
    expect([first.status, second.status]).toEqual([200, 422])
    expect(first.bytes).toBeGreaterThan(series * 240 * 20)
    expect(error).toMatch(/needs at least 8\d\d MiB of memory/)
  })

  it('streams that run at the same time do not mix their pages', async () => {
    const url = (code) => rangeUrl(`req_total{code="${code}"}`, 60)
    const { result } = (await (await fetch(url(1))).json()).data
    expect(
      result.filter(
        ({ metric, values }) => values.length === 60 && values.every(([, value]) => `/u/${value}` === metric.path),
      ),
    ).toHaveLength(series / 10)
    const alone = [await digest(url(1)), await digest(url(2))]
    const together = await Promise.all(
      Array.from({ length: 8 }, (_, i) => digest(url(1 + (i % 2)), i < 4 ? 'gzip' : 'identity')),
    )
    expect(together).toEqual([...alone, ...alone, ...alone, ...alone])
  })

  it('federation is streamed with one header for its family', async () => {
    const all = (await (await fetch(`${server.url}/federate?match[]=req_total`)).text()).trim().split('\n')
    expect([all.filter((line) => line.startsWith('#')), new Set(all).size]).toEqual([
      ['# TYPE req_total untyped'],
      series + 1,
    ])
  })

  it('a client that stops reading loses its memory to one that waits', async () => {
    const [stalled] = await once(get(rangeUrl('req_total', 200)), 'response')
    stalled.on('error', () => {})
    expect(await digest(`${rangeUrl('req_total', 200)}&limit=1`)).toMatchObject({ status: 200 })
    expect(server.log).toContain('its reader is disconnected')
    stalled.destroy()
  })

  it('the memory is returned', async () => {
    await until('nothing is reserved', async () => (await server.metric('promhive_query_memory_reserved_bytes')) === 0)
    await until('the process is small again', () => residentMib(server.process.pid) < idleMib + 200, 90_000, 1_000)
    console.log(`resident: ${watchdog.peakMib} MiB at the peak, ${residentMib(server.process.pid)} afterwards`)
    expect(watchdog.hasKilled).toBe(false)
    expect(server.log).not.toContain('level=ERROR')
  })
})
