import { afterEach, expect, it, vi } from 'vitest'
import { PromhiveError } from '../../../src/base/errors.ts'
import { serverOf } from '../../../src/cli/tool/api-client.ts'
import { confinedAlertmanager, confinedServer } from '../../../src/trial/confinement.ts'
import { divideArguments } from '../../../src/trial/flags.ts'
import { withoutSecrets } from '../../../src/trial/secrets.ts'
import { gentleClient } from '../../../src/trial/source/gentle-client.ts'
import { PastCache } from '../../../src/trial/source/past-cache.ts'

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
  const [server, alertmanager] = [confinedServer(real, '/own'), confinedAlertmanager(real, '/own')]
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
  const line = '--web.enable-lifecycle url --storage.tsdb.path data --config.file a.yml --agent --no-auto-gomemlimit --old 5d --grafana=g'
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
  expect(withoutSecrets('Get "http://me:p@ss@a/b?token=x": refused by redis://:pw@c')).toBe('Get "http://a/b?…": refused by redis://c')
  expect(withoutSecrets('amqp://me:p/w@a {instance="me:pw@tcp(b:3306)/"} me:pw@c:5432')).toBe('amqp://a {instance="tcp(b:3306)/"} c:5432')
  for (const text of ['{image="app:1@sha256:ab"}', 'job:up @ 5', 'http://a:80/@me', 'me@a']) expect(withoutSecrets(text)).toBe(text)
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
  const request = () => (startsMs.push(Date.now()), new Promise((resolve) => clock.after(3_000, () => resolve({ status: 200 }))))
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
    code === null ? [{ labels: [], times, values: times, histograms: null }] : Promise.reject(new PromhiveError(code, '')),
  )
  const cache = new PastCache({ read }, 30, fakeClock())
  const found = []
  for (const startMs of times)
    found.push(
      await cache.read({ matchers: [], startMs, endMs: startMs + 100 }).then(
        (series) => series.times.length,
        (error) => error.code,
      ),
    )
  expect(found).toEqual(code === null ? [3, 3, 3] : [code, code, code])
  expect(read).toHaveBeenCalledTimes(count)
})
