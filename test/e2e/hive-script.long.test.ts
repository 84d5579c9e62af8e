// `npm run hive`: the nodes that it starts, and what it says where it cannot.
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, expect, it, onTestFinished } from 'vitest'
import { natsMissing } from '../support/nats/server.ts'
import { Process, temporaryDirectory, until } from '../support/processes.ts'
import { launcherOf } from '../support/releases.ts'
import { node, program, root } from '../support/server.ts'

const { path, remove } = temporaryDirectory()
afterEach(remove)

it('says how to get a nats-server where there is none', async () => {
  const script = new Process(
    '/bin/sh',
    ['-c', 'cd "$0" && exec "$@"', path, node, join(root, 'src/cli/hive/main.ts')],
    { PATH: path },
  )
  expect(await script.exited).toBe(1)
  expect(script.log).toMatch(/there is no nats-server.*go install/)
})

it.skipIf(natsMissing !== '')(
  `starts three nodes that answer as one, and ends them ${natsMissing}`,
  async () => {
    mkdirSync(path, { recursive: true })
    const script = new Process('sh', [
      '-c',
      'cd "$0" && exec "$@"',
      path,
      node,
      join(root, 'src/cli/hive/main.ts'),
      '--web.enable-admin-api',
    ])
    await until('the hive is there', () => script.log.includes('Ctrl-C ends all of them'), 60_000)
    const addresses = Array.from(script.log.matchAll(/^node-\d +(http:\S+)/gm), ([, address]) => address!)
    expect(addresses.length).toBe(3)
    const count = async (address: string): Promise<string | undefined> => {
      const answer = await fetch(`${address}/api/v1/query?query=count(up%20==%201)`)
      const { data } = (await answer.json()) as { data: { result: { value: [number, string] }[] } }
      return data.result[0]?.value[1]
    }
    await until(
      'every node has the scrapes of all',
      async () => (await Promise.all(addresses.map(count))).join() === '3,3,3',
      60_000,
      500,
    )
    const targets = async (address: string): Promise<string> => {
      const { data } = (await (await fetch(`${address}/api/v1/targets?state=active`)).json()) as {
        data: { activeTargets: { scrapeUrl: string }[] }
      }
      return data.activeTargets.map(({ scrapeUrl }) => new URL(scrapeUrl).port).join()
    }
    const ports = addresses.map((address) => new URL(address).port).join()
    expect(await Promise.all(addresses.map(targets))).toEqual([ports, ports, ports])
    const status = new Process(node, [program, 'cluster', `--url=${addresses[0]}`, 'status'])
    await status.exited
    expect(status.log).toContain('node-3')
    expect(status.log).not.toContain('loopback')
    const drain = new Process(node, [program, 'cluster', `--url=${addresses[0]}`, 'drain', 'node-3'])
    expect(await drain.exited, drain.log).toBe(0)
    expect(drain.log).toMatch(/^node-3 +left .*\n\n.* all is where it should be$/m)
    expect(await script.stop('SIGINT', 30_000)).toBe(0)
    for (const address of addresses) await expect(fetch(address)).rejects.toThrow()
  },
  180_000,
)

it.skipIf(natsMissing !== '').for([
  { release: '0.6.0', launcher: () => launcherOf('d97f5c85', path) },
  { release: 'this release', launcher: () => program },
])(`continues with the directory of $release ${natsMissing}`, { timeout: 400_000 }, async ({ launcher }, { skip }) => {
  mkdirSync(path, { recursive: true })
  const former = launcher()
  if (former === '') skip('this checkout lacks the release')

  async function start(from: string) {
    const script = new Process('sh', ['-c', 'cd "$0" && exec "$@"', path, node, join(from, '../hive/main.ts')])
    onTestFinished(async () => void (await script.stop('SIGINT', 60_000)))
    await expect.poll(() => script.log, { timeout: 120_000 }).toContain('Ctrl-C ends all of them')

    const address = /^node-3 +(http:\S+)/m.exec(script.log)![1]
    const query = async (text: string) =>
      (await (await fetch(`${address}/api/v1/query?query=${encodeURIComponent(text)}`)).json()).data.result
    const scrapedSince = `up == 1 and timestamp(up) > ${Date.now() / 1000}`
    await expect.poll(() => query(scrapedSince), { timeout: 120_000, interval: 1_000 }).toHaveLength(3)
    return { script, query }
  }

  const before = await start(former)
  const history = `up[1h] @ ${Date.now() / 1000}`
  const samples = await before.query(history)
  expect(await before.script.stop('SIGINT', 60_000)).toBe(0)

  const after = await start(program)
  for (const { metric, values } of samples)
    expect(await after.query(history)).toContainEqual({ metric, values: expect.arrayContaining(values) })
  expect(await after.script.stop('SIGINT', 60_000)).toBe(0)
})
