// `promhive add` and `promhive remove` for loopback addresses, on two nodes that share their target files.
import { globSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { hostname } from 'node:os'
import { expect, it, onTestFinished } from 'vitest'
import { add, remove } from '../../../src/cli/add/add.ts'
import { targetContext } from '../../../src/cli/add/context.ts'
import { findInstallation } from '../../../src/cli/init/installation.ts'
import { listTargets } from '../../../src/server/targets/mod.ts'
import { targetDirectories } from '../../../src/config/init-layout.ts'
import { SharedTargets } from '../../../src/config/node/shared-targets.ts'
import { temporaryDirectory } from '../../support/processes.ts'

async function setUp() {
  const home = temporaryDirectory()
  onTestFinished(home.remove)
  const server = createServer((_, response) => response.end('# TYPE probe_success gauge\nprobe_success 1\n'))
  await new Promise((resolve) => server.listen(0, '127.0.0.1', resolve))
  onTestFinished(() => void server.close())
  const address = `127.0.0.1:${server.address().port}`

  const jobs = Object.entries(targetDirectories).map(([kind, directory]) => {
    mkdirSync(`${home.path}/${directory}`, { recursive: true })
    return { job_name: kind, file_sd_configs: [{ files: [`${directory}/*.yml`] }] }
  })
  writeFileSync(`${home.path}/prometheus.yml`, JSON.stringify({ scrape_configs: jobs }))

  const io = { readFile: readFileSync, glob: globSync, print() {}, printError() {} }
  return {
    address,
    setFlags: (flags) => writeFileSync(`${home.path}/promhive.flags`, flags.join('\n')),
    becomeNode: (name, formerNames = []) => new SharedTargets(home.path).mark(name, formerNames),
    add: (text, flags) => add(text, { directory: home.path, ports: [], force: true, ...flags }, io),
    remove: (text) => remove(text, home.path, io),
    nodes: async () =>
      (await listTargets(targetContext(findInstallation(home.path, io, 'config.file'), io, 'read'))).map(
        ({ node }) => node,
      ),
  }
}

it.each([
  { kind: 'an exporter', prefix: '', flagsOf: () => ({}) },
  { kind: 'an exporter with a name', prefix: '', flagsOf: (node) => ({ name: `db-of-${node}`, job: 'db' }) },
  { kind: 'a site', prefix: 'http://', flagsOf: (node) => (node === 'first' ? {} : { name: 'shop' }) },
])('each node adds and removes $kind for its own machine', async ({ prefix, flagsOf }) => {
  const { address, becomeNode, add, remove, nodes } = await setUp()
  for (const node of ['first', 'second', 'second']) {
    becomeNode(node)
    await add(prefix + address, flagsOf(node))
  }
  expect((await nodes()).map(String).sort()).toEqual(['first', 'second'])

  await remove(prefix + address)
  expect(await nodes()).toEqual(['first'])
})

it('a renamed node finds the target that it has added under its former name', async () => {
  const { address, becomeNode, add, remove, nodes } = await setUp()
  becomeNode('old')
  await add(address, {})

  becomeNode('other')
  await expect(remove(address)).rejects.toThrow('To remove that of another node, give its name: old:')

  becomeNode('new', ['older', 'old'])
  await add(address, {})
  expect(await nodes()).toEqual(['old'])
  await remove(address)
  expect(await nodes()).toEqual([])
})

it.each([
  { flags: [], node: null },
  { flags: ['--cluster.nats=nats://nats'], node: hostname() },
  { flags: ['--cluster.nats=nats://nats', '--cluster.name=n1'], node: 'n1' },
])('a server that shares no files and has the flags $flags names the node $node', async ({ flags, node }) => {
  const { address, setFlags, add, nodes } = await setUp()
  setFlags(flags)
  await add(address, { name: 'db' })
  expect(await nodes()).toEqual([node])
})
