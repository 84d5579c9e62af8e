// Pushes and scrapes over HTTP: names and label values outside ASCII, and paths as clients write them.
import { afterEach, expect, it, onTestFinished } from 'vitest'
import { parsePushgatewayFlags } from '../../../../src/config/pushgateway-flags.ts'
import { silentLogger } from '../../../../src/core/base/logger.ts'
import { PushgatewayServer } from '../../../../src/server/pushgateway/server.ts'
import { readPushedText, writePushedProtobuf } from '../../../../protocols/exposition/families.ts'
import { temporaryDirectory } from '../../../support/processes.ts'

const servers = []
afterEach(() => Promise.all(servers.splice(0).map((server) => server.stop())))

async function start(...flags) {
  const server = new PushgatewayServer(
    parsePushgatewayFlags(['--web.listen-address=127.0.0.1:0', ...flags], '').flags,
    silentLogger,
    () => {},
  )
  servers.push(server)
  await server.start()
  const url = `http://${server.addresses[0]}`
  return {
    push: async (path, body, headers = {}) => {
      const answer = await fetch(url + path, { method: 'POST', body, headers })
      return [answer.status, (await answer.text()).trim()]
    },
    /** The whole exposition, parsed as strictly as client libraries do. */
    families: async () => readPushedText(new Uint8Array(await (await fetch(`${url}/metrics`)).arrayBuffer())),
    /** What was pushed, without times. */
    scrape: async (accept) => {
      const answer = await fetch(`${url}/metrics`, { headers: { accept } })
      const text = await answer.text()
      const lines = text.split('\n').filter((line) => /^(# TYPE )?"?(http|U__http|plain|sensor|\{)/.test(line))
      return [answer.headers.get('content-type').replace(/.*; /, ''), ...lines]
    },
  }
}

const utf8Name =
  '# TYPE "http.server.duration" gauge\n{"http.server.duration",route="/a","a.b"="1"} 1\n# TYPE plain gauge\nplain 1\n'
const binary = {
  'content-type': 'application/vnd.google.protobuf; proto=io.prometheus.client.MetricFamily; encoding=delimited',
}

it('label values come out as they went in', async () => {
  const { push, scrape } = await start()
  const sample = 'sensor_up{job="a",note="厨房 🔥",room="Кухня",unit="€"} 1'
  expect(await push('/metrics/job/a', `${sample}\n`)).toEqual([200, ''])
  expect((await scrape('')).at(-1)).toBe(sample.replace('{', '{instance="",'))
  expect(await push('/metrics/job/a', Buffer.from('a{b="\xff"} 1\n', 'latin1'))).toEqual([
    400,
    expect.stringContaining('line 1'),
  ])
})

it('names outside the legacy alphabet need a flag, in text and protobuf', async () => {
  const { push, scrape } = await start()
  expect(await push('/metrics/job/a', utf8Name)).toEqual([
    400,
    'text format parsing error in line 1: invalid metric name "http.server.duration"',
  ])
  expect(await push('/metrics/job/a', 'plain{"a.b"="1"} 1\n')).toEqual([
    400,
    expect.stringContaining('invalid label name "a.b"'),
  ])
  const [family] = readPushedText(new TextEncoder().encode(utf8Name))
  expect(await push('/metrics/job/a', writePushedProtobuf([family]), binary)).toEqual([
    400,
    'invalid metric name "http.server.duration"',
  ])
  expect(await scrape('')).toEqual(['escaping=underscores'])
})

it('with the flag, names are escaped for whoever does not ask for them as they are', async () => {
  const { push, scrape } = await start('--push.enable-utf8-names')
  expect(await push('/metrics/job/a', utf8Name)).toEqual([200, ''])
  const plain = ['# TYPE plain gauge', 'plain{instance="",job="a"} 1']
  const escaped = [
    '# TYPE http_server_duration gauge',
    'http_server_duration{a_b="1",instance="",job="a",route="/a"} 1',
    ...plain,
  ]
  expect(await scrape('')).toEqual(['escaping=underscores', ...escaped])
  expect(await scrape('text/plain;version=0.0.4')).toEqual(['escaping=underscores', ...escaped])
  expect(await scrape('text/plain;version=1.0.0;escaping=underscores')).toEqual(['escaping=underscores', ...escaped])
  expect((await scrape('text/plain;escaping=values'))[1]).toBe('# TYPE U__http_2e_server_2e_duration gauge')
  expect(await scrape('text/plain;version=1.0.0;escaping=allow-utf-8')).toEqual([
    'escaping=allow-utf-8',
    '# TYPE "http.server.duration" gauge',
    '{"http.server.duration","a.b"="1",instance="",job="a",route="/a"} 1',
    ...plain,
  ])
})

it('a slash behind the job means nothing', async () => {
  const { push, scrape } = await start()
  expect(await push('/metrics/job/c/', 'plain 1\n')).toEqual([200, ''])
  expect(await push('/metrics/job/c', 'plain 2\n')).toEqual([200, ''])
  expect(await scrape('')).toEqual(['escaping=underscores', '# TYPE plain untyped', 'plain{instance="",job="c"} 2'])
  expect((await push('/metrics/job/c/a/b/', 'plain 1\n'))[0]).toBe(400)
})

it('a pushed family that the Pushgateway has too is exposed once, with the series of both', async () => {
  const { push, families } = await start()
  expect(
    await push('/metrics/job/a', '# TYPE process_cpu_seconds_total counter\nprocess_cpu_seconds_total 5\n'),
  ).toEqual([200, ''])
  const { metrics } = (await families()).find(({ name }) => name === 'process_cpu_seconds_total')!
  expect(metrics.map(({ labels }) => labels)).toEqual([['instance', '', 'job', 'a'], []])
})

it('the time of a failed push survives a restart', async () => {
  const directory = temporaryDirectory()
  onTestFinished(() => directory.remove())
  const restart = async () => {
    await servers.pop()?.stop()
    return start(`--persistence.file=${directory.path}/file`)
  }
  const failure = async ({ families }) => (await families()).find(({ name }) => name === 'push_failure_time_seconds')
  await (await restart()).push('/metrics/job/a', 'plain 1\n')
  const gateway = await restart()
  expect((await gateway.push('/metrics/job/a', 'plain 1\nplain 2\n'))[0]).toBe(400)
  const before = await failure(gateway)
  expect(await failure(await restart())).toEqual(before)
})
