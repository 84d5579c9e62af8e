// Whatever a client sends, a server with a memory limit refuses what does not fit, says why, and stays within the
// limit. It serves what real clients send.
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { isLong } from '../support/long-tests.ts'
import { costlyRequests } from '../support/overload/bodies.ts'
import { ordinaryRequests } from '../support/overload/ordinary-requests.ts'
import { freePort, Process, until } from '../support/processes.ts'
import { node, program, ServerHome } from '../support/server.ts'
import { mebibytesOf } from '../support/usage.ts'

/** What a limit of 256 MiB leaves beside the program itself. */
const growthMibMax = 136
const namesLimit = /MiB that the memory limit \(GOMEMLIMIT\) allows|resource_exhausted/
const files = { 'alertmanager.yml': 'route: {receiver: r}\nreceivers: [{name: r}]' }
const enabled = ['admin-api', 'config-api', 'dashboard-editing', 'otlp-receiver', 'remote-write-receiver'].map(
  (name) => `--web.enable-${name}`,
)

async function send(url, { method = 'POST', headers, body }) {
  const response = await fetch(url, { method, headers, body })
  return `${response.status} ${await response.text()}`
}

/** A server with its embedded Alertmanager and Pushgateway. */
async function start(limit) {
  const home = new ServerHome({ config: '{}', files, flags: enabled, wrap: () => ['env', `GOMEMLIMIT=${limit}`] })
  const addresses = { alertmanager: `127.0.0.1:${await freePort()}`, pushgateway: `127.0.0.1:${await freePort()}` }
  const listening = Object.entries(addresses).map(([part, address]) => `--${part}.web.listen-address=${address}`)
  const server = await home.start(`--alertmanager.config.file=${home.path}/alertmanager.yml`, ...listening)
  await until('the Pushgateway is ready', () => fetch(`http://${addresses.pushgateway}/-/ready`))
  const peakMib = () => mebibytesOf(server.process.pid, 'VmHWM')
  const idleMib = peakMib()
  let round = 0
  const request = (made) => send(`http://${addresses[made.to] ?? server.address}${made.path}`, made)
  return {
    growthMib: () => peakMib() - idleMib,
    request,
    send: (name, size) => request(costlyRequests[name].make(size, round++)),
    [Symbol.asyncDispose]: async () => (await server.stop('SIGKILL'), home.remove()),
  }
}

describe('every route that takes a body refuses one that does not fit', () => {
  /** The requests for routes that read their bodies themselves. All other routes get a form. */
  const formats = [
    [/\/(write|push|receive|prometheus\/?)$/, 'remote write of samples'],
    [/otlp|opentelemetry/, 'OTLP of empty points'],
    [/\/read$/, 'remote read of matchers'],
    [/\/api\/v2\/(alerts|silences)$|\/(acknowledgement|schedules|skip)$/, 'empty objects as alerts'],
    [/\/api\/v1\/alerts$|(\/rules|saved_rules)\/:name$/, 'rule group of brackets'],
    [/\/dashboard\/(draft|source)$/, 'dashboard of empty panels'],
    [/\/query_batch$/, 'batch of empty objects'],
    [/^\/metrics\//, 'push of series'],
    [/^\/api\/.*\/(Check|GetStatus)$/, 'remote procedure'],
    [/^\/api\/(grpc|status)\./, 'stream of a remote procedure'],
    [/./, 'form of brackets'],
  ]
  /**
   * gRPC and reflection need HTTP/2. They are served by the same function as the other procedures, and `*` reads no
   * body.
   */
  const isGrpc = (path) => /^(\/grpc\.|\/status\.|\*$)|Reflection/.test(path)
  /** These have a fixed limit of a few KiB, which a body reaches first. */
  const fixedLimits = [
    [/\/cron\//, /^413 .* 4096 bytes/],
    [/\/maintenance/, /^413 .* 16384 bytes/],
    [/\/added_targets/, /^413 .* 32768 bytes/],
    [/\/annotations/, /^413 .* 65536 bytes/],
  ]
  const probe = new URL('../support/interface-probe.js', import.meta.url).href

  async function addAnnotation(address) {
    const response = await fetch(`http://${address}/api/annotations`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ text: 'Deployed' }),
    })
    return (await response.json()).id
  }

  it.each([
    [
      'serve',
      60,
      (path) => [
        `--config.file=${path}/prometheus.yml`,
        `--storage.tsdb.path=${path}/data`,
        `--alertmanager.config.file=${path}/alertmanager.yml`,
        '--alertmanager.web.listen-address=127.0.0.1:0',
        '--enable-feature=search-api,query-cost',
        '--web.enable-target-editing',
        ...enabled,
      ],
    ],
    [
      'alertmanager',
      10,
      (path) => [`--config.file=${path}/alertmanager.yml`, `--storage.path=${path}/data`, '--cluster.listen-address='],
    ],
    ['pushgateway', 5, () => ['--web.enable-admin-api']],
  ])('of %s', async (command, routesMin, flagsOf) => {
    const home = new ServerHome({ config: '{}', files })
    const address = `127.0.0.1:${await freePort()}`
    const argv = ['--import', probe, program, command, `--web.listen-address=${address}`, ...flagsOf(home.path)]
    const child = new Process(node, argv, { GOMEMLIMIT: '256MiB' })
    try {
      await until('it is ready', async () => (await fetch(`http://${address}/-/ready`)).ok, 50_000)
      // The server's routes are followed by those of its Alertmanager's own address
      const [printed] = child.log.split('interface: route serve GET /api/v2/alerts\n')
      const routes = [...printed.matchAll(/^interface: route \w+ (POST|PUT|PATCH) (.*)$/gm)].filter(
        ([, , path]) => !isGrpc(path),
      )
      expect(routes.length).toBeGreaterThanOrEqual(routesMin)
      const requests = new Map(
        formats.map(([, name]) => [name, costlyRequests[name].make(costlyRequests[name].tooMany, 0)]),
      )
      const unlimited = []
      for (const [, method, path] of routes) {
        // An annotation that does not exist is refused before the body is read
        const name = path === '/api/annotations/:name' ? await addAnnotation(address) : '0'
        const request = requests.get(formats.find(([pattern]) => pattern.test(path))[1])
        const response = await send(`http://${address}${path.replace(':name', name).replace('*', 'job/a')}`, {
          ...request,
          method,
        })
        const refusal = fixedLimits.find(([pattern]) => pattern.test(path))?.[1] ?? namesLimit
        if (!refusal.test(response) || !/^(413|429|200) /.test(response))
          unlimited.push(`${method} ${path}: ${response.slice(0, 200)}`)
      }
      expect(unlimited).toEqual([])
    } finally {
      await child.stop('SIGKILL')
      home.remove()
    }
  })
})

describe('with a limit of 256 MiB', () => {
  let server
  beforeAll(async () => void (server = await start('256MiB')))
  afterAll(() => server[Symbol.asyncDispose]())

  it.each(Object.keys(costlyRequests))('%s: a large one is refused, and a small one is not', async (name) => {
    expect(await server.send(name, costlyRequests[name].tooMany)).toMatch(namesLimit)
    expect(await server.send(name, 2)).not.toMatch(namesLimit)
  })

  it('none of these has taken the process past it', () => expect(server.growthMib()).toBeLessThan(growthMibMax))
})

it.each([
  ['push of series', 10_000],
  ['silence with a comment', 1_000_000],
  ['rule group', 1_000],
])('%s: what is kept is refused before it outgrows the limit', async (name, size) => {
  await using server = await start('256MiB')
  const responses = []
  while (responses.length < 10 && !namesLimit.test(responses.at(-1))) responses.push(await server.send(name, size))
  expect([responses[0], responses.at(-1)]).toEqual([expect.stringMatching(/^20/), expect.stringMatching(namesLimit)])
  expect(await server.send(name, 2)).toMatch(/^20/)
  expect(server.growthMib()).toBeLessThan(growthMibMax)
})

it.each([
  ['alert with a text', 4_000_000],
  ['query of selectors', 5_000],
])('%s: many at once are served or refused for now', async (name, size) => {
  await using server = await start('256MiB')
  const responses = await Promise.all(Array.from({ length: 20 }, () => server.send(name, size)))
  expect(responses.filter((response) => !/^(200|400 .*cannot store|503 .*GOMEMLIMIT)/.test(response))).toEqual([])
  expect(responses.some((response) => response.startsWith('200'))).toBe(true)
  expect(server.growthMib()).toBeLessThan(growthMibMax)
})

it.each(Object.keys(ordinaryRequests))('%s of real clients are served in a container of 256 MiB', async (kind) => {
  await using server = await start('230MiB')
  const refused = []
  for (const [name, { make, together }] of Object.entries(ordinaryRequests[kind])) {
    const responses = await Promise.all(Array(together).fill(make()).map(server.request))
    refused.push(
      ...responses
        .filter((response) => !response.startsWith('20'))
        .map((response) => `${name}: ${response.slice(0, 200)}`),
    )
  }
  expect(refused).toEqual([])
  expect(server.growthMib()).toBeLessThan(growthMibMax)
})

it('large alerts are refused before they outgrow the limit', async () => {
  await using server = await start('256MiB')
  const statuses = []
  for (let i = 0; i < 6; i++) statuses.push((await server.send('alert with a text', 4_000_000)).slice(0, 3))
  expect(statuses.join()).toBe('200,200,200,200,400,400')
  expect(server.growthMib()).toBeLessThan(growthMibMax)
})

it('without a limit, such requests are served', async () => {
  await using server = await start('off')
  for (const name of ['push of series', 'silence with repetitions', 'query of numbers', 'dashboard of empty panels'])
    expect(await server.send(name, costlyRequests[name].tooMany)).toMatch(/^200 /)
})

// Series that are written also fill the head, whose limit series-limits.test.ts covers
const growing = isLong
  ? Object.keys(costlyRequests).filter((name) => !/write.* series|OTLP in/.test(name))
  : ['rule group of brackets']

it.each(growing)('%s: the largest ones that are accepted fit', { timeout: 120_000 }, async (name) => {
  await using server = await start('256MiB')
  const { tooMany } = costlyRequests[name]
  for (let size = tooMany / 16; size < tooMany; size *= 1.5) await server.send(name, Math.ceil(size))
  expect(server.growthMib()).toBeLessThan(growthMibMax)
})
