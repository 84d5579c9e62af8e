// `promhive chaos`: one scenario as users run it, and the links and the load of the others. LONG=1 runs all of them.
import { createConnection, createServer } from 'node:net'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, expect, it, onTestFinished } from 'vitest'
import { BulkLoad } from '../../src/simulation/chaos/bulk-load.ts'
import { refusal } from '../../src/simulation/chaos/named.ts'
import { Network } from '../../src/simulation/chaos/network.ts'
import { write } from '../support/hive/real-hive.ts'
import { natsMissing } from '../support/nats/server.ts'
import { Process, temporaryDirectory, until } from '../support/processes.ts'
import { node, program, ServerHome } from '../support/server.ts'

const isLong = process.env['LONG'] === '1'
const { path, remove } = temporaryDirectory()
afterAll(remove)

it.skipIf(natsMissing !== '')(
  `a hive keeps its promises while things go wrong ${natsMissing}`,
  { timeout: 3_600_000 },
  async () => {
    const page = join(path, 'report.html')
    const run = new Process(node, [program, 'chaos', ...(isLong ? [] : ['small']), '--html', page])
    expect(await run.exited, run.log).toBe(0)
    if (isLong) console.log(run.log)
    expect(run.log).toMatch(/^small +held +[1-9]\d+ +0 /m)
    expect(readFileSync(page, 'utf8')).toMatch(/<svg .*n2 is killed/)
  },
)

it('the load of many series finds samples that are lost, missing from a response, or were never written', async () => {
  const home = new ServerHome({ config: '', flags: ['--web.enable-remote-write-receiver', '--web.enable-admin-api'] })
  const server = await home.start()
  onTestFinished(() => server.stop('SIGKILL').then(() => home.remove()))
  const lone = { name: 'n1', url: server.url, isRunning: true }
  const problems: string[] = []
  const load = new BulkLoad([lone, lone], 3_000, (problem) => problems.push(problem))

  await load.fill()
  expect(load.acknowledged).toBe(2 * 4_000)
  expect(await load.check(lone)).toEqual({ lost: 0, wrong: 0 })
  expect(problems).toEqual([])

  // The load's first writes are those of its third round, and its next ones are 30 s later
  load.start()
  await until('the third round is written', () => load.acknowledged === 3 * 4_000)
  const match = new URLSearchParams({ 'match[]': 'chaos_bulk{n="7"}' })
  expect((await fetch(`${server.url}/api/v1/admin/tsdb/delete_series?${match}`, { method: 'POST' })).status).toBe(204)
  await until('a response lacks samples', () => load.silentlyIncomplete > 0)
  await load.stop()
  expect(problems[0]).toMatch(/^n1 lacked 1 samples of .*, and did not say so$/)
  expect(await load.check(lone)).toEqual({ lost: 2 * 3, wrong: 0 })

  // As many samples as group 0 has lost, and one more than group 1 has
  const nowMs = Date.now()
  const foreign = (group: string, length: number) => ({
    labels: Object.entries({ __name__: 'chaos_bulk', group }),
    samples: Array.from({ length }, (_, i) => [0, nowMs - length + i]),
  })
  expect(await write(server, [foreign('0', 3), foreign('1', 4)])).toBe(204)
  expect(await load.check(lone)).toEqual({ lost: 0, wrong: 2 })
})

it('touches no process that is neither Promhive nor a nats-server', () => {
  expect(refusal(process.pid)).toMatch(/is neither Promhive nor a nats-server/)
  expect(refusal(2 ** 30)).toMatch(/there is no process/)
})

it('a link can be cut in one direction, and what was sent meanwhile comes when it is whole again', async () => {
  const heard: string[] = []
  const server = createServer((socket) =>
    socket.on('error', () => {}).on('data', (bytes) => socket.write(`${bytes.toString()}!`)),
  )
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  const network = new Network()
  network.registerProcess('caller', process.pid)
  const door = await network.openProxy('server', (server.address() as { port: number }).port)
  const socket = createConnection(door, '127.0.0.1').on('data', (bytes) => heard.push(bytes.toString()))
  // only Linux says whose connection it is
  const from = process.platform === 'linux' ? 'caller' : 'outside'
  const says = async (text: string): Promise<void> => {
    socket.write(text)
    await until(`${text} is answered`, () => heard.at(-1) === `${text}!`)
  }
  await says('a')
  network.link('server', 'stranger').cut()
  await says('b')
  network.link('server', from).cut()
  socket.write('c')
  const late = createConnection(door, '127.0.0.1').on('data', (bytes) => heard.push(`late ${bytes.toString()}`))
  late.write('d')
  await new Promise((resolve) => setTimeout(resolve, 50))
  expect(heard).toEqual(['a!', 'b!'])
  network.link('server', from).mend()
  await until('both are answered', () => heard.length === 4)
  expect(heard.slice(2).sort()).toEqual(['c!', 'late d!'])
  network.link('server', from).delayMs = 100
  const startMs = performance.now()
  await says('e')
  expect(performance.now() - startMs).toBeGreaterThan(95)
  socket.destroy()
  late.destroy()
  await network.close()
  server.close()
})
