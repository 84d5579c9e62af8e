// What a hive of three nodes costs for five watched machines, if it has grown from a single server as with `cluster
// invite`. Another release runs the same at the same time. Only with BENCH=1.
//
//   OTHERS             that release, as NAME=LAUNCHER. Release 0.7 keeps the server's eight shards
//   WARM_UP, MEASURED  in seconds (420, 600)
//   TMPDIR             must be on a disk. Written bytes are those of the processes, without the file system's journal
import { copyFileSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, it } from 'vitest'
import { isBuilt } from '../../src/cli/build-inputs.js'
import { otherBuilds } from '../support/bench/compared-servers.ts'
import { installations, startMachines } from '../support/bench/installations.ts'
import { ManagedHive } from '../support/hive/managed-hive.ts'
import { freePort, until } from '../support/processes.ts'
import { program, root, ServerHome } from '../support/server.ts'
import { cpuOf, mebibytesOf } from '../support/usage.ts'

const { BENCH, WARM_UP = 420, MEASURED = 600 } = process.env
const names = ['a', 'b', 'c']
const localAddress = async () => `127.0.0.1:${await freePort()}`
const writtenBy = (pid) => Number(/^write_bytes: (\d+)/m.exec(readFileSync(`/proc/${pid}/io`, 'utf8'))[1])

/** Gives each node the files of `init`, the hive's alerts, and all nodes as targets. */
async function prepareHomes(hive, launcher, configOf) {
  const nodes = []
  for (const name of names) nodes.push({ name, promhive: await localAddress(), alertmanager: await localAddress() })
  const ofAllNodes = (job) =>
    job.job_name in nodes[0] ? { ...job, static_configs: [{ targets: nodes.map((node) => node[job.job_name]) }] } : job

  for (const { name, promhive, alertmanager } of nodes) {
    const wrap = (data) => ['env', '-C', join(data, '..')]
    const flags = [
      '--config.auto-reload',
      '--alertmanager.config.file=alertmanager.yml',
      `--alertmanager.web.listen-address=${alertmanager}`,
    ]
    const home = (hive.homes[name] = new ServerHome({ config: '', launcher, listen: promhive, flags, wrap }))
    rmSync(join(home.path, 'prometheus.yml'))
    const config = configOf({ directory: home.path, address: nodes[0].promhive, alertmanager: nodes[0].alertmanager })
    home.write('prometheus.yml', JSON.stringify({ ...config, scrape_configs: config.scrape_configs.map(ofAllNodes) }))
    copyFileSync(join(root, 'examples/hive-rules.yml'), join(home.path, 'rules/hive.yml'))
  }
}

async function startHive(launcher, configOf) {
  const hive = new ManagedHive()
  await prepareHomes(hive, launcher, configOf)

  const single = (hive.servers.a = await hive.homes.a.start())
  await until('the single server has samples', () => single.value('count(node_load1)'), 120_000, 1_000)
  await single.stop()

  await hive.start('a', '--cluster.init', '--cluster.shards=1')
  for (const name of names.slice(1)) {
    await hive.settled('a')
    await hive.start(name, hive.joinFlag('a'))
  }
  expect(await hive.settled(...names)).toEqual(names)
  return hive
}

/** The mean of a node with its NATS server: CPU time and written bytes since their start, and memory now. */
function usageOf(hive) {
  const pids = names.flatMap((name) => [hive.servers[name].process.pid, hive.natsPid(name)])
  const mean = (of) => pids.reduce((sum, pid) => sum + of(pid), 0) / names.length
  return { pids, seconds: mean(cpuOf), bytes: mean(writtenBy), mebibytes: mean((pid) => mebibytesOf(pid, 'VmRSS')) }
}

async function measure(hive) {
  const before = usageOf(hive)
  await sleep(MEASURED * 1_000)
  const after = usageOf(hive)

  const { a } = hive.servers
  expect(after.pids).toEqual(before.pids)
  expect.soft(await a.value(`count(min_over_time(up[${MEASURED}s]) == 1)`), 'all scrapes succeed').toBe(11)
  return {
    shards: (await hive.status('a')).shards.length,
    series: await a.value('sum(scrape_samples_scraped)'),
    'CPU, ms/s': (1_000 * (after.seconds - before.seconds)) / MEASURED,
    'resident MiB': (before.mebibytes + after.mebibytes) / 2,
    'GB written a day': ((86_400 / MEASURED) * (after.bytes - before.bytes)) / 1e9,
  }
}

it.skipIf(BENCH !== '1' || otherBuilds.length === 0)(
  'the cost of a small hive (skipped without BENCH=1 and OTHERS: it takes minutes)',
  { timeout: 3_600_000 },
  async () => {
    expect(isBuilt(root), 'run `npm run build` first').toBe(true)
    const [{ name, command }] = otherBuilds
    const configOf = await installations['5 machines'](await startMachines())
    const hives = [await startHive(command.at(-2), configOf), await startHive(program, configOf)]

    // The second hive is younger, so a short warm-up would count more of its compiling
    await sleep(WARM_UP * 1_000)
    const [other, own] = await Promise.all(hives.map(measure))
    const row = (of) => Object.fromEntries(Object.keys(own).map((key) => [key, Number(of(key).toFixed(2))]))
    console.table({
      [name]: row((key) => other[key]),
      promhive: row((key) => own[key]),
      ratio: row((key) => own[key] / other[key]),
    })
  },
)
