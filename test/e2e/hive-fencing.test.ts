// Fencing with real processes: a node that runs twice, and a hive that is founded twice. RELEASE=80019cb runs these
// tests against that release, where both lose acknowledged samples.
import { cpSync, rmSync } from 'node:fs'
import { expect, it, onTestFinished } from 'vitest'
import { natsNode } from '../support/nats/hive.ts'
import { natsMissing, startNats } from '../support/nats/server.ts'
import { freePort, temporaryDirectory } from '../support/processes.ts'
import { launcherOf } from '../support/releases.ts'
import { compressed, encodeV1 } from '../support/remote-write.ts'
import { ServerHome } from '../support/server.ts'

const timeout = 180_000

async function homeOf(name, shards = 2) {
  const release = process.env['RELEASE']
  const unpacked = temporaryDirectory()
  const home = new ServerHome({
    config: '',
    listen: `127.0.0.1:${await freePort()}`,
    flags: [
      `--cluster.name=${name}`,
      `--cluster.shards=${shards}`,
      '--storage.workers=1',
      '--web.enable-remote-write-receiver',
    ],
    ...(release !== undefined && { launcher: launcherOf(release, unpacked.path) }),
  })
  onTestFinished(() => [home, unpacked].forEach((one) => one.remove()))
  return home
}

async function start(home, nats) {
  const node = await home.start(`--cluster.nats=${nats.url}`)
  onTestFinished(() => node.process.stop('SIGKILL'))
  return node
}

async function servers(options?) {
  const nats = await startNats(options)
  onTestFinished(() => nats.close())
  return nats
}

/** Writes the next sample of four series, and remembers those that were acknowledged. */
function client() {
  const startMs = Date.now() - 60_000
  const acknowledged = []
  let step = 0
  return {
    async write(node) {
      const value = ++step
      const series = [0, 1, 2, 3].map((n) => ({
        labels: [
          ['__name__', 'm'],
          ['n', `${n}`],
        ],
        samples: [[value, startMs + value]],
      }))
      const headers = { 'Content-Encoding': 'snappy', 'Content-Type': 'application/x-protobuf' }
      const body = new Uint8Array(compressed(encodeV1(series)))
      const { status } = await fetch(`${node.url}/api/v1/write`, { method: 'POST', headers, body }).catch(() => ({
        status: 0,
      }))
      if (status === 204) acknowledged.push(value)
      return status
    },
    async expectAllOn(node) {
      const lost = async () => {
        const { result } = await node.api('query', { query: 'm[1h]' })
        const stored = [0, 1, 2, 3].map(
          (n) => result.find(({ metric }) => metric.n === `${n}`)?.values.map(([, value]) => +value) ?? [],
        )
        return acknowledged.filter((value) => !stored.every((values) => values.includes(value)))
      }
      await expect.poll(lost, { timeout: 40_000, interval: 250 }).toEqual([])
    },
  }
}

it.skipIf(natsMissing)(
  'a process that its clone has superseded loses no acknowledged sample, and exits',
  { timeout },
  async () => {
    const nats = await servers()
    const home = await homeOf('a')
    const cloneHome = await homeOf('a')
    const { write, expectAllOn } = client()
    const original = await start(home, nats)
    expect(await write(original)).toBe(204)
    original.process.signal('SIGSTOP')
    cpSync(home.dataDirectory, cloneHome.dataDirectory, { recursive: true })
    rmSync(`${cloneHome.dataDirectory}/lock`, { force: true })
    original.process.signal('SIGCONT')
    // This sample is only in the spool of the original.
    await nats.kill(0)
    expect(await write(original)).toBe(204)
    original.process.signal('SIGSTOP')
    await nats.restart(0)

    const clone = await start(cloneHome, nats)
    expect(await write(clone)).toBe(204)
    original.process.signal('SIGCONT')
    for (let i = 0; i < 5; i++) await write(original)
    expect(await write(clone)).toBe(204)
    await expectAllOn(clone)
    expect(await original.process.exited).toBe(1)
    expect(original.log).toContain('a newer process has started as this node')
  },
)

it.skipIf(natsMissing)(
  'a second founder joins the older hive with its samples, and its streams are removed',
  { timeout },
  async () => {
    const port = await freePort()
    const before = await servers({ port })
    const { write, expectAllOn } = client()
    const member = await start(await homeOf('member'), before)
    expect(await write(member)).toBe(204)
    member.process.signal('SIGSTOP')
    await before.kill(0)

    const empty = await servers({ port })
    const founder = await start(await homeOf('new', 4), empty)
    for (let i = 0; i < 5; i++) expect(await write(founder)).toBe(204)
    member.process.signal('SIGCONT')
    for (let i = 0; i < 5; i++) for (const node of [member, founder]) await write(node)
    await expectAllOn(member)
    await expectAllOn(founder)
    expect(founder.log).toContain('This node starts again')
    expect((await founder.api('cluster')).nodes.map(({ name }) => name)).toEqual(['member', 'new'])
    const nats = await natsNode(empty, 'promhive')
    onTestFinished(() => nats.close())
    const logs = async () => (await nats.link.manager.streams.names().next()).filter((name) => name.includes('-log-'))
    await expect.poll(logs, { timeout: 20_000 }).toHaveLength(2)
  },
)
