import { afterEach, expect, it, vi } from 'vitest'
import { Cancel } from '../../../../src/core/base/cancel.ts'
import { PromhiveError } from '../../../../src/core/base/errors.ts'
import { serverOf } from '../../../../src/cli/tool/api-client.ts'
import { columnsOf } from '../../../../src/storage/query/remote-read/series-part.ts'
import { confinedAlertmanager, confinedServer } from '../../../../src/analysis/trial/confinement.ts'
import { divideArguments } from '../../../../src/analysis/trial/flags.ts'
import { Reloads } from '../../../../src/analysis/trial/reloads.ts'
import { withoutSecrets } from '../../../../src/analysis/trial/secrets.ts'
import { gentleClient } from '../../../../src/analysis/trial/source/gentle-client.ts'
import { Pace } from '../../../../src/analysis/trial/source/pace.ts'
import { PastCache } from '../../../../src/analysis/trial/source/past-cache.ts'
import { sampleCount } from '../../../../src/storage/tsdb/chunks/decode.ts'
import { encodeChunks } from '../../../../src/storage/tsdb/chunks/encode.ts'

afterEach(() => vi.useRealTimers())
function fakeClock() {
  vi.useFakeTimers({ now: 0 })
  const after = (ms, task) => {
    const timer = setTimeout(() => task(), ms)
    return { cancel: () => clearTimeout(timer) }
  }
  return { monotonicMs: () => Date.now(), after }
}

it('the ports of a trial pass on only reads of targets, and writes to its directory', async () => {
  const reached = vi.fn(async () => {})
  const anything = new Proxy({}, { get: () => reached })
  const real = {
    http: { client: () => anything },
    disk: anything,
    sockets: anything,
    programs: anything,
    mail: anything,
    openLineFile: reached,
    openKafka: reached,
  }
  const server = confinedServer(real, '/own')
  const alertmanager = confinedAlertmanager(real, '/own')
  const send = (http, method) => http.client({}).request({ method })
  const refused = (call) => expect(call).rejects.toThrow('this is a trial')
  for (const { http, disk, sockets, openLineFile } of [server, alertmanager]) {
    for (const method of ['GET', 'POST', 'PUT', 'PATCH', 'DELETE']) await refused(send(http, method))
    for (const name of ['connect', 'listen', 'datagrams']) await refused(sockets[name]({}))
    for (const path of ['/data/a', '/owner', '/own/../a', 'a'])
      for (const name of ['write', 'open', 'remove', 'makeDirectory', 'rename', 'link', 'lock'])
        expect(() => disk[name](path, '/own/b')).toThrow('this is a trial')
    openLineFile('/log').write('line')
  }
  for (const method of ['POST', 'PUT', 'PATCH', 'DELETE'])
    for (const http of [server.targets.kubernetesHttp, server.targets.scrapeHttp]) await refused(send(http, method))
  await refused(server.programs.run({}))
  await refused(alertmanager.mail.send())
  expect(await alertmanager.openKafka({}).send()).toMatchObject({ isPermanent: true })
  expect(reached).not.toHaveBeenCalled()
  await send(server.targets.scrapeHttp, 'GET')
  server.disk.write('/own/a')
  expect(reached).toHaveBeenCalledTimes(2)
})

it('divides flags in all their forms', () => {
  const line =
    '--web.enable-lifecycle url --storage.tsdb.path data --config.file a.yml --agent --no-auto-gomemlimit --old 5d --grafana=g'
  const { urls, ...flags } = divideArguments(line.split(' '))
  expect(urls).toEqual(['url'])
  expect(Object.entries(flags).map(([kind, all]) => `${kind} ${all.map(({ word }) => word).join(' ')}`)).toEqual([
    'own --grafana=g',
    'applied --web.enable-lifecycle --config.file=a.yml --no-auto-gomemlimit',
    'switchedOff --storage.tsdb.path=data --agent',
    'unknown --old=5d',
  ])
})

it('removes the secrets of URLs', () => {
  expect(withoutSecrets('Get "http://me:p@ss@a/b?token=x": refused by redis://:pw@c')).toBe(
    'Get "http://a/b?…": refused by redis://c',
  )
  expect(withoutSecrets('amqp://me:p/w@a {instance="me:pw@tcp(b:3306)/"} me:pw@c:5432')).toBe(
    'amqp://a {instance="tcp(b:3306)/"} c:5432',
  )
  for (const text of ['{image="app:1@sha256:ab"}', 'job:up @ 5', 'http://a:80/@me', 'me@a'])
    expect(withoutSecrets(text)).toBe(text)
})

it('takes a password with a percent sign, and does not quote one that breaks the URL', () => {
  const open = (url) => serverOf({ url, httpConfigFile: '', headers: { authorization: '' } }, {})
  expect(open('http://me:1%x%2F@a').options.basicAuth.password).toBe('1%x/')
  for (const url of ['http://me:p/w@a', 'me:p#w@a', 'me:p?w@a'])
    expect(() => open(url)).toThrow('me:xxxxx@a": it is not a URL. In a password')
})

it('sends two requests at a time, and pauses after slow ones', async () => {
  const clock = fakeClock()
  const startsMs = []
  const request = () => (
    startsMs.push(Date.now()),
    new Promise((resolve) => clock.after(3_000, () => resolve({ status: 200 })))
  )
  const client = gentleClient({ request }, clock, () => {})
  await Promise.all([client.request({}), client.request({}), client.request({}), vi.runAllTimersAsync()])
  expect(startsMs).toEqual([0, 0, 6_000])
})

it.each([
  [null, 1],
  ['TOO_LARGE', 1],
  ['UNAVAILABLE', 3],
])('with the error %s, three evaluations read the past %i times', async (code, count) => {
  const times = Float64Array.of(10, 20, 30)
  const read = vi.fn(async () =>
    code === null
      ? [{ labels: [], chunks: encodeChunks(columnsOf({ times, values: times, histograms: null })) }]
      : Promise.reject(new PromhiveError(code, '')),
  )
  const cache = new PastCache({ chunks: read }, 30, fakeClock())
  const found = []
  for (const startMs of times)
    found.push(
      await cache.read({ matchers: [], startMs, endMs: startMs + 100 }).then(
        ([{ chunks }]) => sampleCount(chunks.encodings[0], chunks.bytes),
        (error) => error.code,
      ),
    )
  expect(found).toEqual(code === null ? [3, 3, 3] : [code, code, code])
  expect(read).toHaveBeenCalledTimes(count)
})

const dayMs = 86_400_000

it('reads a long window day by day, without a gap, and not beyond the start of the trial', async () => {
  const chunks = vi.fn(async (_query) => [])
  await new PastCache({ chunks }, 2.5 * dayMs, fakeClock()).read({ matchers: [], startMs: 0, endMs: 3 * dayMs })

  expect(chunks.mock.calls.map(([query]) => query)).toMatchObject([
    { startMs: 0, endMs: dayMs - 1 },
    { startMs: dayMs, endMs: 2 * dayMs - 1 },
    { startMs: 2 * dayMs, endMs: 2.5 * dayMs },
  ])
})

it.each([
  { name: 'go on for a week at their rate, after a burst', max: Infinity, count: 1_538, lastMs: 7 * dayMs },
  { name: 'stop at half of a total', max: 100e6, count: 5, lastMs: 0 },
])('comparisons of 10 million samples $name', async ({ max, count, lastMs }) => {
  const samples = { count: 0, max }
  const pace = new Pace(samples, fakeClock(), new Cancel())
  const startsMs = []
  const compare = async () => {
    startsMs.push(Date.now())
    samples.count += 10e6
  }

  await Promise.all([...Array.from({ length: 1_538 }, () => pace.run(compare)), vi.runAllTimersAsync()])
  expect({ count: startsMs.length, lastMs: startsMs.at(-1) }).toEqual({ count, lastMs })
  expect(pace.isExhausted).toBe(max < Infinity)
})

it('reloads only after Prometheus has, and repeats a failed reload after a minute', async () => {
  const facts = { loadedAt: 'first' }
  const prometheus = { loadedAt: async () => facts.loadedAt, facts: async () => facts }
  const reload = vi.fn().mockRejectedValueOnce(new Error('invalid'))
  const reloads = new Reloads({ prometheus, samples: {}, facts, reload, clock: fakeClock() })
  const follow = async (rules) => {
    await reloads.follow(rules)
    return { count: reload.mock.calls.length, failure: reloads.failure?.message }
  }

  expect(await follow('rules')).toEqual({ count: 0 })
  facts.loadedAt = 'second'
  expect(await follow('rules')).toEqual({ count: 1, failure: 'invalid' })
  vi.advanceTimersByTime(59_999)
  expect(await follow('rules')).toEqual({ count: 1, failure: 'invalid' })
  vi.advanceTimersByTime(1)
  expect(await follow('rules')).toEqual({ count: 2 })
  expect(await follow('other rules, within the same second')).toEqual({ count: 3 })
})
