// Our Pushgateway beside Debian's: the same pushes get the same answers and give the same exposition,
// and each goes on with the other's file.
import { afterAll, describe, expect, it } from 'vitest'
import { fileURLToPath } from 'node:url'
import { gzipSync } from 'node:zlib'
import { Counter, Histogram, Pushgateway, Registry } from 'prom-client'
import { readPushedText, writePushedProtobuf } from '../../protocols/exposition/families.ts'
import { freePort, missingPrograms, Process, temporaryDirectory, until } from '../support/processes.ts'

const missing = missingPrograms('prometheus-pushgateway')
const binaryType = 'application/vnd.google.protobuf; proto=io.prometheus.client.MetricFamily; encoding=delimited'
const text =
  '# HELP b help\n# TYPE b counter\nb{a="é"} 3\n# TYPE w histogram\nw_bucket{le="1"} 2\nw_bucket{le="+Inf"} 3\nw_sum 4.5\nw_count 3\n'
const protobuf = writePushedProtobuf(readPushedText(new TextEncoder().encode(text)))
const launcher = fileURLToPath(new URL('../../src/cli/promhive.js', import.meta.url))

describe.skipIf(missing !== '')(`pushgateway${missing === '' ? '' : ` (${missing})`}`, () => {
  const directory = temporaryDirectory()
  const running = []
  afterAll(async () => {
    await Promise.all(running.map((process) => process.stop('SIGKILL')))
    directory.remove()
  })
  const start = async (isOurs, file) => {
    const port = await freePort()
    const flags = [`--web.listen-address=127.0.0.1:${port}`, `--persistence.file=${directory.path}/${file}`]
    const server = isOurs
      ? new Process(process.execPath, [launcher, 'pushgateway', ...flags])
      : new Process('prometheus-pushgateway', flags)
    running.push(server)
    const url = `http://127.0.0.1:${port}`
    await until('it is ready', async () => (await fetch(`${url}/-/ready`)).ok, 30_000)
    const stop = (signal) => {
      running.splice(running.indexOf(server), 1)
      return server.stop(signal)
    }
    return { url, stop }
  }
  /** What was pushed, without times and own metrics. */
  const metrics = async ({ url }) => {
    const lines = (await (await fetch(`${url}/metrics`)).text()).split('\n')
    return lines
      .filter(
        (line) =>
          line !== '' && !/^(# \w+ )?(go_|process_|promhttp_|pushgateway_|promhive_|nodejs_|push_\w*time_)/.test(line),
      )
      .sort()
  }

  it('answers and keeps as the stock one does', async () => {
    const pushes = [
      ['POST', '/metrics/job/j1/instance/i1', '# HELP m help\n# TYPE m counter\nm{a="b"} 3\n# TYPE h histogram\nh_bucket{le="1"} 2\nh_bucket{le="+Inf"} 3\nh_sum 4.5\nh_count 3\n'],
      ['POST', '/metrics/job/j1/instance/i1', '# TYPE s summary\ns{quantile="0.5"} 1\ns_sum 2\ns_count 4\nu NaN\n'],
      ['PUT', '/metrics/job/j2/path@base64/L3Zhci90bXA', 'g 1\n'],
      ['PUT', '/metrics/job/j3/e@base64/=', 'g 2\n'],
      ['POST', '/metrics/job/j1/x', 'g 1\n'],
      ['POST', '/metrics/job/j1/__x/y', 'g 1\n'],
      ['POST', '/metrics/foo/bar', 'g 1\n'],
      ['POST', '/metrics/job/other', 'g 1 123\n'],
      ['POST', '/metrics/job/other', 'g 1\ng 2\n'],
      ['POST', '/metrics/job/other', '# TYPE g counter\ng 1\n'],
      ['POST', '/metrics/job/other', 'g{'],
      ['PUT', '/metrics/job/other', ''],
      ['DELETE', '/metrics/job/j2/path@base64/L3Zhci90bXA', undefined],
      ['DELETE', '/metrics/job/nobody', undefined],
      ['POST', '/metrics/job/binary', protobuf, { 'content-type': binaryType }],
      ['POST', '/metrics/job/binary', protobuf.slice(0, -3), { 'content-type': binaryType }],
      ['POST', '/metrics/job/packed', gzipSync('g 1\n'), { 'content-encoding': 'gzip' }],
    ] // prettier-ignore
    const stock = await start(false, 'stock')
    let ours = await start(true, 'ours')
    for (const [method, path, body, headers = {}] of pushes) {
      const [theirs, own] = await Promise.all(
        [stock, ours].map(({ url }) => fetch(url + path, { method, body, headers })),
      )
      expect([method, path, body, own.status]).toEqual([method, path, body, theirs.status])
    }
    // many jobs at the same time, some of them in one group
    for (const { url } of [stock, ours]) {
      await Promise.all(
        Array.from({ length: 24 }, async (_, i) => {
          const registry = new Registry()
          new Counter({ name: `done_${i % 12}_total`, help: 'Done.', registers: [registry] }).inc(i % 12)
          new Histogram({ name: 'took_seconds', help: 'Took.', registers: [registry] }).observe(i % 4)
          await new Pushgateway(url, {}, registry).pushAdd({ jobName: 'batch', groupings: { worker: String(i % 4) } })
        }),
      )
    }
    const all = await metrics(stock)
    expect(all.length).toBeGreaterThan(12)
    expect(await metrics(ours)).toEqual(all)
    // what was answered is there after a crash, which the stock one does not promise
    await ours.stop('SIGKILL')
    ours = await start(true, 'ours')
    expect(await metrics(ours)).toEqual(all)
    expect(await Promise.all([stock, ours].map(({ stop }) => stop('SIGTERM')))).toEqual([0, 0])
    expect(await metrics(await start(false, 'ours'))).toEqual(all)
    expect(await metrics(await start(true, 'stock'))).toEqual(all)
  })
})
