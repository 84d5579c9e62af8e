// BENCH=1: the CPU time of remote write and small queries with an access file, relative to a server without one.
// BASELINE=path/src/cli/promhive.ts adds another checkout without a file. The servers take turns, so that they share
// the machine's load.
import { once } from 'node:events'
import { Agent, request } from 'node:http'
import { expect, it, onTestFinished } from 'vitest'
import { bearer, tokenLine } from '../support/access/guarded.ts'
import { cpuOf } from '../support/usage.ts'
import { compressed, encodeV1 } from '../support/remote-write.ts'
import { program, ServerHome } from '../support/server.ts'

const grants = [
  { tokens: ['all'], may: ['read', 'write'] },
  { tokens: ['shop'], may: ['read', 'write'], scope: ['shop'] },
]
const access = JSON.stringify({ scope_label: 'tenant_id', tokens: ['all', 'shop'].map(tokenLine), grants })
const variants = [
  { name: 'no file' },
  { name: 'a token', token: 'all' },
  { name: 'a tenant', token: 'shop' },
  ...(process.env.BASELINE ? [{ name: 'baseline', launcher: process.env.BASELINE }] : []),
]
const warmRounds = 8
const rounds = 24

it.runIf(process.env.BENCH)('costs of access control', { timeout: 1_200_000 }, async () => {
  const agent = new Agent({ keepAlive: true })
  onTestFinished(() => agent.destroy())
  const servers = []
  for (const { name, token, launcher = program } of variants) {
    const home = new ServerHome({
      config: '{}',
      launcher,
      files: { 'access.yml': access },
      flags: ['--storage.workers=1', '--web.enable-remote-write-receiver'],
    })
    const server = await home.start(...(token === undefined ? [] : [`--web.access.file=${home.path}/access.yml`]))
    onTestFinished(() => server.stop('SIGKILL').then(() => home.remove()))
    const send = async (path, body) => {
      const options = {
        agent,
        method: body === undefined ? 'GET' : 'POST',
        headers: token === undefined ? {} : bearer(token),
      }
      const [response] = await once(request(server.url + path, options).end(body), 'response')
      await response.toArray()
      expect(response.statusCode).toBeLessThan(300)
    }
    servers.push({ name, send, cpu: () => cpuOf(server.process.pid) })
  }
  const startMs = Date.now() - 200_000
  const labels = Array.from({ length: 500 }, (_, i) => [
    ['__name__', `metric_${i % 100}`],
    ['instance', `host-${i}`],
    ['job', 'app'],
  ])
  const bodyOf = (step) =>
    compressed(encodeV1(labels.map((one) => ({ labels: one, samples: [[step, startMs + step * 10]] }))))
  const works = {
    'remote write, 500 samples a request': (round) =>
      Array.from({ length: 100 }, (_, i) => ['/api/v1/write', bodyOf(round * 100 + i)]),
    'instant queries of 5 series': () =>
      Array.from({ length: 200 }, (_, i) => [`/api/v1/query?query=sum(metric_${i % 100})`]),
  }
  for (const [work, requestsOf] of Object.entries(works)) {
    let before
    for (let round = 0; round < warmRounds + rounds; round++) {
      if (round === warmRounds) before = servers.map(({ cpu }) => cpu())
      for (const one of requestsOf(round)) await Promise.all(servers.map(({ send }) => send(...one)))
    }
    const seconds = servers.map(({ cpu }, i) => cpu() - before[i])
    console.log(
      `${work}: ${servers.map(({ name }, i) => `${name} ${seconds[i].toFixed(2)} s (${(seconds[i] / seconds[0]).toFixed(2)})`).join(', ')}`,
    )
  }
})
