// Hives of 0.8.0 and 0.9.0 are upgraded node by node, on whole machines. Each target on loopback must stay on its
// machine, also over later edits, until a command or a label gives it another.
import { randomBytes } from 'node:crypto'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { ports, startJoined, untilReady } from '../support/machines/deployment.ts'
import { Lan, machinesMissing } from '../support/machines/lan.ts'
import { checkSettled, remaining } from '../support/machines/recovery.ts'
import { launcherOf } from '../support/releases.ts'
import { node, program } from '../support/server.ts'

const missing = machinesMissing()
const patience = { timeout: 180_000, interval: 1_000 }

/** Serves the name of its machine. */
const exporter = `http.createServer((_, response) => {
  response.setHeader('content-type', 'text/plain').end('machine{name="' + os.hostname() + '"} 1\\n')
}).listen(9100, '127.0.0.1')`
const jobOf = (name, instance, labels = {}) => ({
  job_name: name,
  scrape_interval: '2s',
  static_configs: [{ targets: ['localhost:9100'], labels: { instance, ...labels } }],
})

/** Two machines with an exporter each. `start` founds a hive of this release on them. */
async function twoMachines(release, skip) {
  const lan = await Lan.open()
  onTestFinished(({ task }) => lan.close({ keepsLogs: task.result?.state === 'fail' }))
  const released = launcherOf(release, join(lan.directory, 'releases'))
  skip(released === '', 'this checkout lacks the release')
  writeFileSync(join(lan.directory, 'secret'), randomBytes(32).toString('hex'))
  const [first, second] = [await lan.addMachine(), await lan.addMachine()]

  const fileOf = (machine) => join(machine.directory, 'prometheus.yml')
  const configure = (machine, ...jobs) => writeFileSync(fileOf(machine), JSON.stringify({ scrape_configs: jobs }))
  const reload = (machine, ...jobs) => {
    configure(machine, ...jobs)
    process.kill(machine.service('node').pid, 'SIGHUP')
  }
  const serve = (machine) => [
    node,
    released,
    'serve',
    `--config.file=${fileOf(machine)}`,
    `--storage.tsdb.path=${join(machine.disk, 'node')}`,
    '--web.enable-admin-api',
  ]
  const cluster = async (...words) => {
    const tool = second.run([node, program, 'cluster', ...words])
    return { code: await tool.exited, log: tool.log }
  }
  const upgrade = async (machine) => {
    expect(await remaining(() => checkSettled([first, second]), patience.timeout)).toEqual([])
    await machine.service('node').end()
    machine.start('node', machine.commandOf('node').with(1, program))
    await untilReady(machine)
  }
  /** The pairs of job and machine that have samples in this range. */
  const scrapedIn = async (range) => {
    const query = new URLSearchParams({ query: `count_over_time(machine[${range}])` })
    const { data } = await (await fetch(`${await second.url(ports.node)}/api/v1/query?${query}`)).json()
    return data.result.map(({ metric }) => `${metric.job} ${metric.name}`).sort()
  }
  const expectNow = (...pairs) => expect.poll(() => scrapedIn('6s'), patience).toEqual(pairs)
  /** A node records itself up to ten seconds after its first scrape. */
  const expectRecordsOfSecond = (count) => {
    const file = second.fileOnDisk('node/promhive/table.json')
    const records = () => JSON.parse(JSON.parse(readFileSync(file, 'utf8')).table).localInstances
    return expect.poll(() => records().filter((record) => record.node === 2), patience).toHaveLength(count)
  }

  const start = async () => {
    for (const machine of [first, second]) machine.start('exporter', [node, '-e', exporter])
    await startJoined(first, serve(first), null)
    await startJoined(second, serve(second), first)
  }
  return { first, second, configure, reload, start, cluster, upgrade, scrapedIn, expectNow, expectRecordsOfSecond }
}

it.skipIf(missing !== '')(
  `targets on loopback keep their machines ${missing}`,
  { timeout: 900_000 },
  async ({ skip }) => {
    const { first, second, configure, reload, start, cluster, upgrade, scrapedIn, expectNow, expectRecordsOfSecond } =
      await twoMachines('b63434a0', skip)
    const [common, own, added] = [jobOf('common', 'a'), jobOf('own', 'b'), jobOf('added', 'c')]
    configure(first, common)
    configure(second, common, own)
    await start()
    await expectNow('common m1', 'own m2')
    await expectRecordsOfSecond(1)

    await upgrade(second)
    // The record of the instance joins that of the labels
    await expectRecordsOfSecond(2)
    reload(second, common, own, added)
    await expectNow('common m1', 'own m2')
    reload(first, common, added)
    await expectNow('added m1', 'common m1', 'own m2')

    await upgrade(first)
    await expectNow('added m1', 'common m1', 'own m2')

    const renamed = jobOf('common-2', 'a')
    reload(second, renamed, jobOf('own-2', 'b'))
    await expectNow('added m1', 'common m1', 'own-2 m2')
    reload(first, renamed)
    await expectNow('common-2 m1', 'own-2 m2')
    expect(await scrapedIn('1h')).toEqual(['added m1', 'common m1', 'common-2 m1', 'own m2', 'own-2 m2'])

    expect(await cluster('drain', 'm1')).toMatchObject({ code: 1, log: expect.stringContaining('assign NODE a`') })
    expect(await cluster('assign', 'm2', 'a')).toMatchObject({ code: 0, log: expect.stringContaining('machine of m2') })
    await expectNow('common-2 m2', 'own-2 m2')
    expect(await cluster('drain', 'm1', '--no-wait')).toMatchObject({ code: 0 })
  },
)

it.skipIf(missing !== '')(
  `nodes of 0.9.0 follow the label __promhive_node__ ${missing}`,
  { timeout: 900_000 },
  async ({ skip }) => {
    const { first, second, configure, reload, start, cluster, upgrade, scrapedIn, expectNow, expectRecordsOfSecond } =
      await twoMachines('657faa08', skip)
    const jobs = [jobOf('common', 'a'), jobOf('assigned', 'b'), jobOf('named', 'm2:9100')]
    const before = ['assigned m2', 'common m1', 'named m2']
    for (const machine of [first, second]) configure(machine, jobs[0])
    await start()
    expect(await cluster('assign', 'm2', 'b')).toMatchObject({ code: 0 })
    for (const machine of [first, second]) reload(machine, ...jobs)
    await expectNow(...before)

    await upgrade(second)
    // The older node would take the first one, and the upgraded node has to leave it the second one
    jobs.push(jobOf('to-new', 'c', { __promhive_node__: 'm2' }), jobOf('to-old', 'b', { __promhive_node__: 'm1' }))
    reload(second, ...jobs)
    await expectRecordsOfSecond(2)
    reload(first, ...jobs)
    await expectNow(...before, 'to-new m2', 'to-old m1')

    await upgrade(first)
    await expectNow(...before, 'to-new m2', 'to-old m1')
    expect(await scrapedIn('1h')).toEqual([...before, 'to-new m2', 'to-old m1'])
  },
)
