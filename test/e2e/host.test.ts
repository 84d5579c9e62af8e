// What a host does to a server, where the defaults of Node differ from those of Go.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { cpSync, existsSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs'
import { text } from 'node:stream/consumers'
import { expect, it, onTestFinished } from 'vitest'
import { nodeSockets } from '../../src/core/ports/node/sockets.ts'
import { hasIpv6 } from '../support/net/connections.ts'
import { natsMissing, startNats } from '../support/nats/server.ts'
import { freePort, until } from '../support/processes.ts'
import { compressed, encodeV1 } from '../support/remote-write.ts'
import { node, root, ServerHome } from '../support/server.ts'

const loopbacks = hasIpv6 ? ['127.0.0.1', '::1'] : ['127.0.0.1']
/** A zone file without transitions: nine hours east, named JST. */
const zoneHex = `545a696632${'00'.repeat(31)}000000010000000400007e9000004a535400`

it.each(natsMissing === '' ? ['a server', 'a node of a hive'] : ['a server'])(
  '%s listens on both families, reads the zone file, ignores user signals, and restarts among foreign files',
  { timeout: 180_000 },
  async (kind) => {
    const nats = kind === 'a server' ? null : await startNats()
    onTestFinished(() => nats?.close())
    const home = new ServerHome({
      config: 'rule_files: [rules/*.yml]',
      files: { 'rules/a.yml': 'groups: [{name: g, interval: 1s, rules: [{record: r, expr: "1"}]}]' },
      flags: ['--web.enable-admin-api', ...(nats === null ? [] : [`--cluster.nats=${nats.url}`, '--cluster.shards=2'])],
      listen: '0.0.0.0:0',
    })
    onTestFinished(() => home.remove())
    writeFileSync(`${home.path}/localtime`, zoneHex.repeat(2), 'hex')
    home.wrap = ['env', `TZ=:${home.path}/localtime`]
    let server = await home.start()
    onTestFinished(() => server.process.signal('SIGKILL'))
    expect(server.log).toMatch(/^time=\S+\+09:00 /m)
    for (const signal of ['SIGUSR1', 'SIGUSR2'] as const) server.process.signal(signal)
    for (const host of loopbacks)
      expect((await fetch(`${server.url.replace('0.0.0.0', host.replace('::1', '[::1]'))}/-/ready`)).status).toBe(200)
    const sample = await until('the rule has run', async () => (await server.query('r'))[0], 30_000)
    // Gives the next start a block
    const { name: snapshot } = await server.api<{ name: string }>('admin/tsdb/snapshot', {}, { method: 'POST' })
    expect(await server.process.stop()).toBe(0)
    expect(server.log).not.toMatch(/debugger|inspector/i)

    if (nats === null) cpSync(`${home.dataDirectory}/snapshots/${snapshot}`, home.dataDirectory, { recursive: true })
    const directories = readdirSync(home.path, { recursive: true, withFileTypes: true }).filter((entry) =>
      entry.isDirectory(),
    )
    const foreign = directories.flatMap(({ parentPath, name }) => {
      for (const folder of ['lost+found', '@eaDir', 'old']) mkdirSync(`${parentPath}/${name}/${folder}`)
      return ['.DS_Store', '._a.yml', '.nfs0000a1', 'notes.txt', 'old/notes.txt'].map(
        (file) => `${parentPath}/${name}/${file}`,
      )
    })
    for (const file of foreign) writeFileSync(file, 'not ours')
    server = await home.start()
    expect(await until('it is read', async () => (await server.query('r', sample.timeMs))[0], 30_000)).toEqual(sample)
    await server.api('admin/tsdb/snapshot', {}, { method: 'POST' })
    expect(await server.process.stop()).toBe(0)
    expect(server.log).not.toMatch(/level=ERROR/)
    expect(foreign.filter((file) => !existsSync(file))).toEqual([])
  },
)

it('makes a snapshot after one of the same head was copied into the data directory', { timeout: 120_000 }, async () => {
  const home = new ServerHome({
    config: '{}',
    flags: [
      '--web.enable-admin-api',
      '--web.enable-remote-write-receiver',
      '--storage.workers=1',
      '--storage.tsdb.block-reload-interval=1s',
    ],
  })
  onTestFinished(() => home.remove())
  const server = await home.start()
  onTestFinished(async () => void (await server.process.stop('SIGKILL')))
  const body = Buffer.from(compressed(encodeV1([{ labels: [['__name__', 'x']], samples: [[1, Date.now()]] }])))
  expect((await fetch(`${server.url}/api/v1/write`, { method: 'POST', body })).status).toBe(204)
  const snapshot = async () =>
    `${home.dataDirectory}/snapshots/${(await server.api<{ name: string }>('admin/tsdb/snapshot', {}, { method: 'POST' })).name}`
  const first = await snapshot()
  cpSync(first, home.dataDirectory, { recursive: true })
  await until(
    'the block is loaded',
    async () => (await server.api<{ blocks: unknown[] }>('status/tsdb/blocks')).blocks.length > 0,
    30_000,
  )
  expect(readdirSync(await snapshot())).toEqual(readdirSync(first))
})

it.skipIf(!hasIpv6)('listens on one port with an address for each family', { timeout: 90_000 }, async () => {
  const port = await freePort()
  const other = await freePort()
  const isDual = (await nodeSockets().lookUp('localhost')).includes('::1')
  const more = [`[::1]:${port}`, `${isDual ? 'localhost' : '[::1]'}:${other}`, `127.0.0.1:${other}`]
  const home = new ServerHome({
    config: '{}',
    listen: `0.0.0.0:${port}`,
    flags: more.map((address) => `--web.listen-address=${address}`),
  })
  onTestFinished(() => home.remove())
  const server = await home.start()
  onTestFinished(async () => void (await server.process.stop('SIGKILL')))
  expect(server.log).toContain(`0.0.0.0:${port}, [::1]:${port}`)
  for (const host of ['127.0.0.1', '[::1]'])
    for (const each of [port, other]) expect((await fetch(`http://${host}:${each}/-/ready`)).status).toBe(200)
})

it.each(['', '0.0.0.0', '::', 'localhost'])('gossip on %j receives streams and packets', async (host) => {
  const sockets = nodeSockets()
  const heard: string[] = []
  const listener = await sockets.listen({ host, port: 0 }, (stream) => (heard.push(stream.remote.host), stream.close()))
  const packets = await sockets.datagrams({ host, port: 0 }, (_, from) => heard.push(from.host))
  onTestFinished(async () => void (await Promise.all([listener.close(), packets.close()])))
  for (const to of host === 'localhost' ? ['127.0.0.1'] : loopbacks) {
    packets.send(Uint8Array.of(1), { host: to, port: packets.address.port })
    const stream = await sockets.connect({ host: to, port: listener.address.port, timeoutMs: 5_000 })
    await until('both have arrived', () => heard.length === 2)
    stream.close()
    expect(heard.splice(0)).toEqual([to, to])
  }
})

it.each([
  [1_000, false],
  [8_000, true],
])(
  'goes on while nobody reads %d lines of its log, and counts those that it drops',
  { timeout: 60_000 },
  async (count, drops) => {
    const script = `import { nodeLogger } from './src/core/ports/node/logger.ts'
    const logger = nodeLogger({ level: 'info', format: 'json' })
    for (let i = 0; i < ${count}; i++) logger.error({ i }, 'x'.repeat(1000))
    console.log('done')
    process.stdin.resume()`
    const child = spawn(node, ['--no-warnings', '--input-type=module', '-e', script], { cwd: root })
    onTestFinished(() => void child.kill('SIGKILL'))
    await once(child.stdout, 'data')
    child.stdin.end()
    const lines = (await text(child.stderr))
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line) as { lines?: number })
    expect(lines.reduce((sum, line) => sum + (line.lines ?? 1), 0)).toBe(count)
    expect(lines.length < count).toBe(drops)
  },
)
