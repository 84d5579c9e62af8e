// The package as other programs get it. Every run compiles and runs a program against the built libraries
// (build.test.ts does so with the built program, without any other package). LONG=1 packs the whole and installs it in
// empty folders: from a file by npm and pnpm, and from a git address by npm.
import { execFile } from 'node:child_process'
import { copyFileSync, cpSync, existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { buildLibraries } from '../../scripts/build/libraries.ts'
import { areLibrariesBuilt } from '../support/build.ts'
import { isLong } from '../support/long-tests.ts'
import { freePort, installed, missingPrograms, Process, temporaryDirectory, until } from '../support/processes.ts'

const root = fileURLToPath(new URL('../..', import.meta.url)).slice(0, -1)
const run = promisify(execFile)

const program = `import { Desc, Registry, type Counter } from 'promhive/client'
import { metricsHandler, startExporter } from 'promhive/exporter'
import * as exporters from 'promhive/exporter'
import { Counter as OldCounter, register, type Collector, type DefaultMetricsCollectorConfiguration, type IncreaseDataWithExemplar, type Metric, type MetricObjectWithValues, type MetricType, type MetricValue, type ObserveDataWithExemplar } from 'promhive/prom-client'

const registry = new Registry()
const requests: Counter<'method' | 'code'> = registry.counter({ name: 'requests', help: 'R.', labels: ['method', 'code'] })
requests.inc({ method: 'GET', code: 200 })
requests.labels({ method: 'GET' }).inc({ code: 200 }, 2)
const up = new Desc({ name: 'up_to', type: 'gauge', help: 'U.', labels: ['db'] })
registry.register({ collect: () => [up.value({ db: 1 }, 7)] })
const old = new OldCounter({ name: 'old', help: 'O.', labelNames: ['a'] as const })
old.inc({ a: 'b' })
const inner: OldCounter.Internal = old.labels({ a: 'b' })
export type Names = [Collector, DefaultMetricsCollectorConfiguration, IncreaseDataWithExemplar<'a'>, Metric<'a'>, MetricObjectWithValues<MetricValue<'a'>>, MetricType, ObserveDataWithExemplar<'a'>]
inner.inc(0)
const exporter = await startExporter({ name: 'x', version: '1', about: 'X', listenAddress: '127.0.0.1:0' }, ['--log.level=error'])
await exporter.close()
console.log(Object.keys(exporters).length < 20, typeof metricsHandler(registry), (await registry.text()) + (await register.metrics()))
`
/** Code that compiled against an earlier release. */
const earlierProgram = `import { Gauge, Histogram, register, type MetricObjectWithValues, type MetricValue } from 'promhive/prom-client'

const assigned = new Gauge({ name: 'assigned', help: 'A.', labelNames: ['a'] })
assigned.collect = () => assigned.set({ a: 'b' }, 1)
const bound = new Gauge({ name: 'bound', help: 'B.' })
bound.collect = undefined
bound.collect = async function (this: Gauge) { this.set(2) }
class WithMethod extends Gauge { collect() { this.set(3) } }
class WithProperty extends Gauge { collect = () => this.set(4) }
new WithMethod({ name: 'method', help: 'M.' })
new WithProperty({ name: 'property', help: 'P.' })
const labels: Record<string, string | number> = (await assigned.get()).values[0].labels
export const labelsOf = (value: MetricValue): Record<string, string | number> => value.labels
export const some: MetricValue<'a' | 'b'> = { value: 1, labels: { a: 1 } }
export const any: MetricValue = some
export const labelOf = <T extends string>(metric: MetricObjectWithValues<MetricValue<T>>, name: T) => metric.values[0].labels[name]
export const observe = (histogram: Histogram<'a'>, data: { value?: number }) => histogram.observe(data)
console.log(labels, await register.metrics())
`
/** Each is refused, with this in the message. */
const mistakes: readonly (readonly [code: string, message: string])[] = [
  [`requests.inc({ method: 'GET', cod: 200 })`, `'cod' does not exist`],
  [`requests.inc({ method: 'GET' })`, `'code' is missing`],
  [`requests.inc()`, 'Expected 1-3 arguments'],
  [`requests.labels({ method: 'GET' }).inc({ method: 'GET' })`, `'method' does not exist`],
  [`registry.gauge({ name: 'g', help: 'G.' }).set({ a: 1 }, 2)`, 'Expected 1 arguments'],
  [`registry.stateSet({ name: 's', help: 'S.', states: ['on', 'off'] }).set('of')`, '"of"'],
]

/** Compiles the program in a folder that has the package. @returns what the compiler says. */
async function compile(folder: string, text: string): Promise<string> {
  writeFileSync(join(folder, 'program.ts'), text)
  const options = {
    strict: true,
    // The first test checks the package's declarations, and with them all those of Node
    skipLibCheck: text !== program,
    module: 'nodenext',
    target: 'es2023',
    types: ['node'],
    typeRoots: [join(root, 'node_modules/@types')],
  }
  writeFileSync(join(folder, 'tsconfig.json'), JSON.stringify({ compilerOptions: options, files: ['program.ts'] }))
  const { stdout } = await run(process.execPath, [join(root, 'node_modules/typescript/bin/tsc'), '-p', folder]).catch(
    (failed: { stdout: string }) => failed,
  )
  return stdout
}

/** The path of a Node with this major version: the one that runs the tests, or one that npm installs below `parent`. */
async function nodeOf(major: number, parent: string): Promise<string> {
  if (Number.parseInt(process.versions.node) === major) return process.execPath
  const prefix = join(parent, `node-${major}`)
  const name = `node-${process.platform}-${process.arch}`
  await run('npm', ['install', '--prefix', prefix, '--prefer-offline', '--no-audit', '--no-fund', `${name}@${major}`])
  return join(prefix, 'node_modules', name, 'bin/node')
}

describe('the libraries', () => {
  const directory = temporaryDirectory()
  const home = join(directory.path, 'node_modules/promhive')
  beforeAll(async () => {
    mkdirSync(join(home, 'dist'), { recursive: true })
    copyFileSync(join(root, 'package.json'), join(home, 'package.json'))
    writeFileSync(join(directory.path, 'package.json'), '{"type": "module"}')
    if (areLibrariesBuilt() && !isLong) cpSync(join(root, 'dist/lib'), join(home, 'dist/lib'), { recursive: true })
    else await buildLibraries(root, join(home, 'dist/lib'))
  })
  afterAll(() => directory.remove())

  it.each([22, 24, 26])('compile and run on Node %i', { timeout: 300_000 }, async (major) => {
    expect(await compile(directory.path, program)).toBe('')
    const node = await nodeOf(major, directory.path)
    const { stdout } = await run(node, [join(directory.path, 'program.js')])
    expect(stdout).toContain('true function # HELP requests_total R.')
    for (const line of ['requests_total{method="GET",code="200"} 3', 'up_to{db="1"} 7', 'old{a="b"} 1'])
      expect(stdout).toContain(`\n${line}\n`)
  })

  it('compile and run programs that were written for earlier releases', async () => {
    expect(await compile(directory.path, earlierProgram)).toBe('')
    const { stdout } = await run(process.execPath, [join(directory.path, 'program.js')])
    for (const line of ['assigned{a="b"} 1', 'bound 2', 'method 3', 'property 4'])
      expect(stdout).toContain(`\n${line}\n`)
  })

  it('have their declarations where compilers look that do not know `exports`', () => {
    const { exports, typesVersions } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))
    const { './package.json': _, ...libraries } = exports as Record<string, { types: string }>
    const expected = Object.entries(libraries).map(([name, { types }]) => [name.slice(2), [types.slice(2)]])
    expect(Object.entries(typesVersions['*'])).toEqual(expected)
    for (const { types } of Object.values(libraries)) expect(existsSync(join(home, types))).toBe(true)
  })

  it('have the compiler check the names of labels', async () => {
    const wrong = program.replace(/const exporter[\s\S]*/, '') + mistakes.map(([code]) => code).join('\n')
    const said = (await compile(directory.path, wrong))
      .split('\n')
      .filter((line) => line.startsWith('program.ts') || /^\S*program\.ts\(/.test(line))
    expect(said).toHaveLength(mistakes.length)
    mistakes.forEach(([, message], i) => expect(said[i]).toContain(message))
  })

  it('load nothing of the server for who wants the client alone', async () => {
    const text = `require('promhive/client'); console.log(JSON.stringify(Object.keys(require.cache).filter((path) => path.includes('promhive'))))`
    writeFileSync(join(directory.path, 'client.cjs'), text)
    const { stdout } = await run(process.execPath, [join(directory.path, 'client.cjs')])
    const files = JSON.parse(stdout) as string[]
    expect(files.length).toBeGreaterThan(0)
    expect(files.reduce((bytes, path) => bytes + readFileSync(path).length, 0)).toBeLessThan(100_000)
  })
})

const missing = missingPrograms('npm', 'git')
describe.skipIf(!isLong || missing !== '')(`the package${missing === '' ? '' : ` (${missing})`}`, () => {
  const directory = temporaryDirectory()
  const running: Process[] = []
  afterAll(async () => {
    await Promise.all(running.map((each) => each.stop('SIGKILL')))
    directory.remove()
  })

  /** Of the package, as `npm pack` makes it. */
  let file: string
  beforeAll(async () => {
    const { stdout } = await run('npm', ['pack', '--silent', `--pack-destination=${directory.path}`], { cwd: root })
    file = join(directory.path, stdout.trim().split('\n').at(-1)!)
  }, 900_000)

  /** Installs packages in a folder of their own. */
  async function install(
    name: string,
    command: readonly string[],
    env: NodeJS.ProcessEnv = process.env,
  ): Promise<string> {
    const folder = join(directory.path, name)
    mkdirSync(folder)
    writeFileSync(join(folder, 'package.json'), '{"type": "module"}')
    await run(command[0]!, command.slice(1), { cwd: folder, env, maxBuffer: 1 << 26 })
    return folder
  }
  const byNpm = ['npm', 'install', '--no-audit', '--no-fund']

  it.skipIf(!installed('redis-server'))(
    'is installed in an empty folder; its server scrapes the example exporter',
    { timeout: 900_000 },
    async () => {
      const folder = await install('exporter', [...byNpm, file])
      expect(await compile(folder, program)).toBe('')

      const redisPort = await freePort()
      const exporterPort = await freePort()
      const port = await freePort()
      const start = (command: string, ...args: string[]): void => void running.push(new Process(command, args))
      start('redis-server', '--port', String(redisPort), '--bind', '127.0.0.1', '--save', '', '--dir', folder)
      copyFileSync(
        join(folder, 'node_modules/promhive/examples/redis-exporter/redis-exporter.mjs'),
        join(folder, 'redis-exporter.mjs'),
      )
      start(
        process.execPath,
        join(folder, 'redis-exporter.mjs'),
        `--redis.address=127.0.0.1:${redisPort}`,
        `--web.listen-address=127.0.0.1:${exporterPort}`,
      )
      const target = `{job_name: redis, static_configs: [{targets: ['127.0.0.1:${exporterPort}']}]}`
      writeFileSync(join(folder, 'prometheus.yml'), `global: {scrape_interval: 1s}\nscrape_configs: [${target}]\n`)
      const flags = [
        `--config.file=${folder}/prometheus.yml`,
        `--storage.tsdb.path=${folder}/data`,
        `--web.listen-address=127.0.0.1:${port}`,
      ]
      start(process.execPath, join(folder, 'node_modules/.bin/promhive'), 'serve', ...flags)
      const value = await until(
        'Redis is seen',
        async () => {
          const answer = await fetch(`http://127.0.0.1:${port}/api/v1/query?query=redis_up`)
          return ((await answer.json()) as { data: { result: { value: [number, string] }[] } }).data.result[0]?.value[1]
        },
        60_000,
      )
      expect(value).toBe('1')
    },
  )

  it.each(['a file', 'a git address'])('is installed globally from %s', { timeout: 1_800_000 }, async (from) => {
    const prefix = join(directory.path, `prefix ${from}`)
    await run('npm', ['install', '--global', '--prefix', prefix, from === 'a file' ? file : `git+file://${root}`])
    expect(readdirSync(join(prefix, 'bin'))).toEqual(['promhive'])
    const port = await freePort()
    const flags = [`--storage.tsdb.path=${prefix}/data`, `--web.listen-address=127.0.0.1:${port}`]
    const server = new Process(join(prefix, 'bin/promhive'), flags)
    running.push(server)
    await until('it is ready', async () => (await fetch(`http://127.0.0.1:${port}/-/ready`)).ok, 120_000)
    expect(await server.stop()).toBe(0)
  })

  it(
    'is installed on Node 22 for its libraries, and its command says which Node it needs',
    { timeout: 900_000 },
    async () => {
      const env = { ...process.env, PATH: `${dirname(await nodeOf(22, directory.path))}:${process.env['PATH']}` }
      const folder = await install('on-node-22', [...byNpm, file], env)
      await run('node', ['--eval', `require('promhive/client')`], { cwd: folder, env })
      await expect(run(join(folder, 'node_modules/.bin/promhive'), ['--version'], { env })).rejects.toMatchObject({
        code: 2,
        stderr: expect.stringMatching(/^Promhive needs Node 26.*\n$/),
      })
    },
  )

  describe('in a project', () => {
    let pnpm: string
    beforeAll(async () => {
      pnpm = join(await install('pnpm', [...byNpm, '--ignore-scripts', 'pnpm@10']), 'node_modules/pnpm/bin/pnpm.cjs')
    }, 900_000)

    it.each([
      ['npm', 'a file'],
      ['pnpm', 'a file'],
      ['npm', 'a git address'],
    ])('is installed by %s from %s, scrapes and answers', { timeout: 1_800_000 }, async (manager, from) => {
      const source = from === 'a file' ? file : `git+file://${root}`
      const store = join(directory.path, 'store')
      const byPnpm = ['node', pnpm, 'add', `--store-dir=${store}`]
      const folder = await install(`${manager}-${from.replaceAll(' ', '-')}`, [
        ...(manager === 'npm' ? byNpm : byPnpm),
        source,
      ])
      const packages = readdirSync(join(folder, 'node_modules')).filter((name) => !name.startsWith('.'))
      expect(packages).toEqual(['promhive'])

      const port = await freePort()
      const flags = [`--storage.tsdb.path=${folder}/data`, `--web.listen-address=127.0.0.1:${port}`]
      const server = new Process(join(folder, 'node_modules/.bin/promhive'), ['serve', ...flags])
      running.push(server)
      const up = await until(
        'it has scraped itself',
        async () => {
          const answer = await fetch(`http://127.0.0.1:${port}/api/v1/query?query=up`)
          return ((await answer.json()) as { data: { result: { value: [number, string] }[] } }).data.result[0]?.value[1]
        },
        120_000,
      )
      expect(up).toBe('1')
      expect(server.log.split('\n').filter((line) => line !== '' && !line.startsWith('time='))).toEqual([])
      await server.stop()
    })
  })
})
