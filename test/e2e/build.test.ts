// The built program as it is installed: what `npm pack` puts into the package, in the node_modules of an otherwise
// empty folder, and neither sources nor other packages.
import { execFileSync, spawnSync } from 'node:child_process'
import { chmodSync, cpSync, existsSync, mkdirSync, readFileSync, renameSync, statSync, symlinkSync } from 'node:fs'
import { createServer } from 'node:net'
import { join, relative } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest'
import { isBuilt } from '../../src/cli/build-inputs.js'
import { oldestNode } from '../../src/cli/node-version.js'
import { isLong } from '../support/long-tests.ts'
import { freePort, Process, temporaryDirectory, until } from '../support/processes.ts'
import { node, root, ServerHome, type Server } from '../support/server.ts'

const { path: folder, remove } = temporaryDirectory()
const image = join(folder, 'node_modules/promhive')
/** What `npx promhive` runs. */
const launcher = join(folder, 'node_modules/.bin/promhive')
let home: ServerHome
let server: Server
beforeAll(async () => {
  // npm would take many seconds to read node_modules/ and to compress dist/, so it gets a copy without them
  const copy = join(folder, 'copy')
  cpSync(root, copy, {
    recursive: true,
    verbatimSymlinks: true,
    filter: (path) => !/^(\.git|node_modules|dist.*|data|test)$/.test(relative(root, path)),
  })
  const packed = execFileSync('npm', ['pack', '--dry-run', '--json', '--ignore-scripts'], {
    cwd: copy,
    encoding: 'utf8',
    stdio: 'pipe',
  })
  const [{ files }] = Object.values(JSON.parse(packed) as Record<string, { files: { path: string }[] }>) as [
    { files: { path: string }[] },
  ]
  for (const { path } of files) cpSync(join(root, path), join(image, path))
  const { bin } = JSON.parse(readFileSync(join(image, 'package.json'), 'utf8')) as { bin: { promhive: string } }
  mkdirSync(join(launcher, '..'))
  symlinkSync(join(image, bin.promhive), launcher)
  chmodSync(launcher, 0o755)
  if (isBuilt(root) && !isLong)
    cpSync(join(root, 'dist'), join(image, 'dist'), { recursive: true, preserveTimestamps: true })
  else execFileSync(node, [join(root, 'scripts/build/main.js'), join(image, 'dist')], { stdio: 'pipe' })
  home = new ServerHome({
    config: 'global: {scrape_interval: 1s}\n',
    launcher,
    flags: ['--web.enable-remote-write-receiver'],
  })
  server = await home.start()
}, 180_000) // a busy machine needs a multiple of the ten seconds
afterAll(async () => {
  await server?.stop()
  home?.remove()
  remove()
})

it('serves requests, also those whose code is loaded on demand', async () => {
  expect(await server.value('vector(1)')).toBe(1)
  // a parameter that needs the router, and a file of the inspector's
  expect(await server.api('label/a.b/values')).toEqual([])
  expect((await fetch(`${server.url}/debug/pprof/heap`)).status).toBe(200)
  const page = await (await fetch(`${server.url}/query`)).text()
  const script = /src="(assets\/main-[^"]+)"/.exec(page)
  expect((await fetch(`${server.url}/${script![1]}`)).headers.get('content-type')).toContain('javascript')
})

it('has the Kafka client with its WebAssembly, and needs no package for it', { timeout: 60_000 }, async () => {
  let request = ''
  const brokerPort = await freePort()
  const port = await freePort()
  const broker = createServer((socket) =>
    socket.on('error', () => {}).on('data', (bytes) => (request += bytes.toString('latin1'))),
  )
  broker.listen(brokerPort, '127.0.0.1')
  const kafka_outputs = [{ name: 'k', brokers: [`127.0.0.1:${brokerPort}`], topic: 't', client_id: 'my-client' }]
  home.write(
    'kafka.yml',
    JSON.stringify({ route: { receiver: 'r' }, receivers: [{ name: 'r' }], event_recorder: { kafka_outputs } }),
  )
  const flags = [
    `--config.file=${home.path}/kafka.yml`,
    `--storage.path=${home.path}/kafka`,
    `--web.listen-address=127.0.0.1:${port}`,
  ]
  const child = new Process(node, [
    launcher,
    'alertmanager',
    ...flags,
    '--cluster.listen-address=',
    '--enable-feature=event-recorder',
  ])
  onTestFinished(async () => {
    await child.stop('SIGKILL')
    broker.close()
  })
  await until(
    'a request or an error',
    () => request !== '' || child.ended || child.log.includes('cannot be sent'),
    50_000,
  )
  expect(request, child.log).toContain('my-client')
})

it('starts from the compiled code of the build, and compiles nothing again', async () => {
  const changeTimes = (): number[] =>
    [
      'serve/main',
      'serve/start',
      'serve/storage',
      'serve/api',
      'serve/roles',
      'serve/server',
      'serve/thread',
      'worker',
      'tool/main',
    ].map((name) => statSync(join(image, `dist/cli/${name}.cjs.code`)).mtimeMs)
  const before = changeTimes()
  // A program without usable compiled code would write its own, at the latest when it ends
  await server.stop()
  expect(changeTimes()).toEqual(before)
  server = await home.start()
})

it('names the sources in log lines, stacks and profiles', async () => {
  expect(server.log).toMatch(/source=server\.ts:\d+ msg="Server is ready/)
  const answer = fetch(`${server.url}/debug/pprof/profile?seconds=1`)
  for (const start = Date.now(); Date.now() - start < 1_000;) await server.value('vector(1)')
  const profile = gunzipSync(await (await answer).bytes()).toString('latin1')
  expect(profile).toContain('src/web/api/')
  expect(profile).not.toContain('/dist/cli/')
})

/** Runs a program as if its Node had this version. */
function onNode(version: string, program: string, argv: readonly string[]) {
  const pretended = `Object.defineProperty(process,'versions',{value:{...process.versions,node:'${version}'}})`
  return spawnSync(node, ['--import', `data:text/javascript,${pretended}`, program, ...argv], { encoding: 'utf8' })
}

it.each(['24.21.0', '26.9.0', '26.14.9'])(
  'on Node %s, the program and the build say which Node they need',
  (version) => {
    const stderr = `Promhive needs Node 26.15 or newer, but ${node} is ${version}. Install it from https://nodejs.org/en/download\n`
    expect(onNode(version, launcher, ['serve'])).toMatchObject({ status: 2, stderr })
    expect(onNode(version, join(root, 'scripts/build/main.js'), [join(folder, 'never')])).toMatchObject({
      status: 2,
      stderr,
    })
    expect(existsSync(join(folder, 'never'))).toBe(false)
  },
)

it.each(['26.15.0', '26.100.0', '27.0.0'])('runs on Node %s', (version) => {
  expect(onNode(version, launcher, ['tool', '--version'])).toMatchObject({ status: 0, stderr: '' })
})

it('a build without the development packages says so in one line', () => {
  const checkout = join(folder, 'checkout')
  for (const path of ['src/cli', 'scripts/build']) cpSync(join(root, path), join(checkout, path), { recursive: true })
  cpSync(join(root, 'package.json'), join(checkout, 'package.json'))
  const { status, stderr } = spawnSync(node, [join(checkout, 'scripts/build/main.js')], { encoding: 'utf8' })
  expect([status, stderr]).toEqual([1, expect.stringMatching(/^.*npm ci --include=dev.*\n$/)])
})

it('`engines` says which Node runs it', () => {
  const { engines } = JSON.parse(readFileSync(join(image, 'package.json'), 'utf8')) as { engines: { node: string } }
  expect(engines.node).toBe(`>=${oldestNode}`)
})

it('says how to install it where an install from git was not allowed to build', () => {
  renameSync(join(image, 'dist'), join(folder, 'dist'))
  const { status, stderr } = spawnSync(node, [launcher, 'tool', '--version'], { encoding: 'utf8' })
  renameSync(join(folder, 'dist'), join(image, 'dist'))
  expect(status).toBe(2)
  expect(stderr).toContain('Install the file that `npm pack` makes')
})

it('without a configuration scrapes itself, wherever it listens', async () => {
  const port = await freePort()
  const own = new Process(node, [
    launcher,
    `--web.listen-address=127.0.0.1:${port}`,
    '--web.route-prefix=/p',
    `--storage.tsdb.path=${join(folder, 'data')}`,
  ])
  const targets = await until(
    'a scrape',
    async () => {
      const answer = (await (await fetch(`http://127.0.0.1:${port}/p/api/v1/targets`)).json()) as {
        data: { activeTargets: { health: string; scrapeUrl: string }[] }
      }
      return answer.data.activeTargets.every(({ health }) => health !== 'unknown') && answer.data.activeTargets
    },
    30_000,
  )
  expect(targets).toMatchObject([{ health: 'up', scrapeUrl: `http://127.0.0.1:${port}/p/metrics` }])
  await own.stop()
}, 40_000)

it('runs tools', () => {
  const tool = (...argv: readonly string[]): string =>
    execFileSync(node, [launcher, 'tool', ...argv], { encoding: 'utf8', stdio: ['ignore', 'pipe', 'pipe'] })
  expect(tool('check', 'config', join(image, 'examples/prometheus.yml'))).toContain('SUCCESS')
  // with a storage, and on its directory
  home.write('series.json', '{"__name__":"m","i":"1"}\n{"__name__":"m","i":"2"}\n')
  const out = join(home.path, 'bench')
  expect(
    tool('tsdb', 'bench', 'write', `--out=${out}`, '--metrics=2', '--scrapes=250', join(home.path, 'series.json')),
  ).toContain('500')
  expect(tool('tsdb', 'dump', join(out, 'storage')).trimEnd().split('\n')).toHaveLength(500)
})
