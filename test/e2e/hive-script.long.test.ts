// `npm run hive`: the nodes that it starts, and what it says where it cannot.
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, expect, it } from 'vitest'
import { natsMissing } from '../support/nats/server.ts'
import { Process, temporaryDirectory, until } from '../support/processes.ts'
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
