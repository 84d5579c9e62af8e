// `npm run test:install`: each way to install Promhive gives a server that works. Installs from git use the last
// commit. test/e2e/package.test.ts repeats some of them with pnpm and other versions of Node.
import { execFile } from 'node:child_process'
import { existsSync, globSync, mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { beforeAll, describe, expect, it } from 'vitest'
import { startWebhooks } from '../support/access/webhooks.ts'
import { freePort, Process, temporaryDirectory, until } from '../support/processes.ts'
import { node, root } from '../support/server.ts'
import { skipReason } from './skip-reason.ts'

let directory
const options = { timeout: 900_000, concurrent: true }
const run = async (cwd, command, ...args) =>
  (await promisify(execFile)(command, args, { cwd, maxBuffer: 1 << 26 })).stdout

function newFolder(name) {
  mkdirSync(join(directory.path, name))
  return join(directory.path, name)
}

/** The main job: a scrape, a query, a rule and a notification. @returns the build information of the server. */
async function expectServer(promhive, folder, env = {}, flags = []) {
  const address = `127.0.0.1:${await freePort()}`
  const config = join(folder, 'prometheus.yml')
  const pager = await startWebhooks()
  const jobs = [{ job_name: 'a', static_configs: [{ targets: [address] }] }]
  writeFileSync(
    config,
    JSON.stringify({
      global: { scrape_interval: '1s', evaluation_interval: '1s' },
      rule_files: ['rules.yml'],
      scrape_configs: jobs,
    }),
  )
  writeFileSync(
    join(folder, 'rules.yml'),
    `groups: [{ name: g, rules: [{ alert: Up, expr: 'up{job="a"} == 1', annotations: { job: '{{ $labels.job }}' } }] }]`,
  )
  writeFileSync(join(folder, 'alertmanager.yml'), pager.config('/'))
  const server = new Process(
    promhive,
    [
      `--config.file=${config}`,
      `--storage.tsdb.path=${folder}/data`,
      `--web.listen-address=${address}`,
      `--alertmanager.config.file=${folder}/alertmanager.yml`,
      '--alertmanager.web.listen-address=127.0.0.1:0',
      ...flags,
    ],
    env,
  )
  const get = async (path) => (await fetch(`http://${address}${path}`)).text()
  try {
    await until(
      'it has scraped itself',
      async () => server.ended || (await get('/api/v1/query?query=up')).includes(',"1"]'),
      120_000,
    )
    expect(server.ended, server.log).toBe(false)
    expect(await until('it has notified', () => pager.at('/')[0], 120_000)).toMatchObject({
      status: 'firing',
      commonAnnotations: { job: 'a' },
    })
    expect(await get('/overview')).toContain('<script type="module"')
    expect(await get('/manual?page=migration')).toContain('# Migration')
    expect(await get('/manual/search.json')).toContain('runbook#a-node-is-down')
    expect(await get('/manual/files/charts/promhive/rules/promhive.yaml')).toContain('alert:')
    return JSON.parse(await get('/api/v1/status/buildinfo')).data
  } finally {
    await server.stop('SIGKILL')
    await pager.stop()
  }
}

/** The tables of source places name the files that the bundler has really used. */
function expectLicences(dist) {
  const read = (path) => readFileSync(join(dist, path), 'latin1')
  const bundled = new Set(
    globSync('**/*.places', { cwd: dist }).flatMap(
      (path) => read(path).match(/(?<=node_modules\/)(@[\w.-]+\/)?[\w.-]+/g) ?? [],
    ),
  )
  const licences = read('THIRD-PARTY-LICENSES')
  expect(bundled).toContain('find-my-way')
  expect([...bundled, 'preact', 'uplot'].filter((name) => !licences.includes(`==> ${name} `))).toEqual([])
  expect(licences).toContain('Permission is hereby granted')
}

async function expectInstall(name, source, scope) {
  const folder = newFolder(`${name} ${scope}`)
  const isGlobal = scope === 'global'
  writeFileSync(join(folder, 'package.json'), '{}')
  await run(
    folder,
    'npm',
    'install',
    '--no-audit',
    '--no-fund',
    '--prefer-offline',
    ...(isGlobal ? ['--global', `--prefix=${folder}`] : []),
    source,
  )
  const packages = join(folder, isGlobal ? 'lib' : '', 'node_modules')
  expect(readdirSync(packages).filter((one) => !one.startsWith('.'))).toEqual(['promhive'])
  expect(existsSync(join(packages, 'promhive/node_modules'))).toBe(false)
  expectLicences(join(packages, 'promhive/dist'))
  await expectServer(join(folder, isGlobal ? 'bin' : 'node_modules/.bin', 'promhive'), folder)
}

const missing = skipReason('npm', 'git', 'dpkg-deb', 'nats-server')

describe.skipIf(missing)(`packages ${missing}`, () => {
  beforeAll(() => (directory = temporaryDirectory()).remove)

  it.each(['global', 'local'])('npm installs from git: %s', options, (scope) =>
    expectInstall('git', `git+file://${root}`, scope),
  )

  it('npm installs the packed file, globally and locally', options, async () => {
    // Without scripts, because a build would replace dist/ while other tests read it
    const file = await run(root, 'npm', 'pack', '--silent', '--ignore-scripts', `--pack-destination=${directory.path}`)
    for (const scope of ['global', 'local']) await expectInstall('file', join(directory.path, file.trim()), scope)
  })

  it(`the tarball runs a hive without Node or NATS, and the Debian package has the same program`, options, async () => {
    const folder = newFolder('own node')
    const find = (pattern) => join(folder, globSync(pattern, { cwd: folder })[0])
    const natsServer = (await run(root, 'which', 'nats-server')).trim()
    await run(root, node, 'scripts/package/main.ts', '--quick', `--nats-server=${natsServer}`, `--output=${folder}`)
    await run(folder, 'sh', '-ec', 'sha256sum --check *.sha256; tar -xf *.tar.gz; dpkg-deb --raw-extract *.deb debian')
    expect(await run(folder, 'sha256sum', '--check', 'sha256sums.txt')).toMatch(/\.tar\.gz: .*\n.*\.deb: /)
    const bin = newFolder('bin')
    for (const tool of ['dirname', 'readlink']) symlinkSync((await run(root, 'which', tool)).trim(), join(bin, tool))
    symlinkSync(find('promhive-*/promhive'), join(bin, 'promhive'))
    const asHive = [
      '--cluster.init',
      `--cluster.secret-file=${folder}/secret`,
      '--cluster.listen-address=127.0.0.1:7190',
    ]
    expect(await expectServer(join(bin, 'promhive'), folder, { PATH: bin }, asHive)).toMatchObject({
      revision: expect.stringMatching(/^[\da-f]{40}$/),
    })

    await run(folder, 'sh', '-ec', 'diff -r -x "*.code*" promhive-*/ debian/usr/lib/promhive')
    const listing = await run(folder, 'dpkg-deb', '--contents', find('*.deb'))
    expect(new Set(listing.match(/^\S+ \S+/gm))).toEqual(
      new Set(['drwxr-xr-x', '-rwxr-xr-x', '-rw-r--r--'].map((mode) => `${mode} root/root`)),
    )
    expect(listing).toContain('./usr/lib/systemd/system/promhive.service')
    expect(readFileSync(find('debian/usr/share/doc/promhive/copyright'), 'utf8')).toMatch(
      /==> node-linux[^]*==> fastify [^]*==> find-my-way [^]*==> nats-server/,
    )
  })
})
