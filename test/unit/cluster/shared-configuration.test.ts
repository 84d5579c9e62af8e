import { chmodSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, symlinkSync, utimesSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { targetItem } from '../../../cluster/placement/work-item.ts'
import { ownerOf } from '../../../cluster/placement/work-owner.ts'
import { TargetFiles } from '../../../src/cli/add/target-files.ts'
import { serviceArguments } from '../../../src/cli/init/local-service.ts'
import { fetchFiles } from '../../../src/cli/join/member-files.ts'
import { flagsOf, inheritedWords, withArguments } from '../../../src/cli/join/service-flags.ts'
import { namedPaths } from '../../../src/config/node/named-paths.ts'
import { hiveEndpoints } from '../../../cluster/generations/hive-endpoints.ts'
import { nodeRouteTester } from '../../../src/core/ports/node/http/route-tester.ts'
import { readServiceFiles } from '../../../src/server/hive/managed/service-files.ts'
import { SharedTargets } from '../../../src/config/node/shared-targets.ts'
import { nodeConfigFiles } from '../../../src/server/prometheus/config-files.ts'
import { ServerHome } from '../../support/server.ts'

function directoryWith(files: Record<string, string>): string {
  const home = new ServerHome({ config: '', files })
  onTestFinished(() => home.remove())
  mkdirSync(join(home.path, 'targets/machines'), { recursive: true })
  return home.path
}

describe('targets of promhive add', () => {
  const path = 'targets/machines/db.yml'

  function nodeWith(text: string | null, modifiedSeconds = 1) {
    const root = directoryWith(text === null ? {} : { [path]: text })
    const file = join(root, path)
    if (text !== null) utimesSync(file, modifiedSeconds, modifiedSeconds)
    return { root, file, targets: new SharedTargets(root) }
  }

  /** Returns the text that both nodes have afterwards. */
  function exchange(a: ReturnType<typeof nodeWith>, b: typeof a): string | null {
    a.targets.merge(b.targets.scan())
    b.targets.merge(a.targets.scan())
    expect(a.targets.digest).toBe(b.targets.digest)
    return existsSync(b.file) ? readFileSync(b.file, 'utf8') : null
  }

  it('reach a node with an empty directory', () => expect(exchange(nodeWith('db'), nodeWith(null))).toBe('db'))
  it('take the newer version', () => expect(exchange(nodeWith('old', 1), nodeWith('new', 2))).toBe('new'))
  it('agree on versions of the same time', () => expect(exchange(nodeWith('a'), nodeWith('b'))).toBe('b'))

  it('stay removed when a node returns, until they are added again', () => {
    const remover = nodeWith('db', 1)
    remover.targets.mark('first')
    new TargetFiles(remover.root, nodeConfigFiles).remove(remover.file)

    expect(exchange(remover, nodeWith('db', 2))).toBe(null)
    expect(exchange(nodeWith('again', Date.now() / 1000 + 1), remover)).toBe('again')
  })

  it('are not removed with their directory', () => {
    const emptied = nodeWith('db')
    emptied.targets.scan()
    rmSync(join(emptied.root, 'targets'), { recursive: true })
    expect(nodeWith('db').targets.merge(emptied.targets.scan())).toEqual([])
  })

  it.each(['rules.yml', 'targets/machines/../../rules.yml', 'targets/machines/.shared'])('cannot be %s', (other) => {
    const { root, targets } = nodeWith(null)
    targets.merge([{ path: other, modifiedMs: 1, base64: '' }])
    expect(readdirSync(root, { recursive: true, encoding: 'utf8' }).sort()).toEqual([
      'prometheus.yml',
      'targets',
      'targets/machines',
    ])
  })
})

describe('the files of a service', () => {
  it('leave out the secret and what belongs to one machine', () => {
    const root = directoryWith({
      'cluster.secret': '',
      'local/key.pem': '',
      '.git/config': '',
      'targets/machines/a.yml': '',
      'rules/a.yml': '',
    })
    symlinkSync(root, join(root, 'loop'))
    const { files, skipped } = readServiceFiles(root)

    expect(files.map(({ path }) => path)).toEqual(['prometheus.yml', 'rules/a.yml'])
    expect(skipped).toEqual(['loop'])
  })

  it('are secret if they are links into a private directory', () => {
    const root = directoryWith({ 'local/token': '' })
    chmodSync(join(root, 'local'), 0o700)
    symlinkSync(join(root, 'local/token'), join(root, 'token'))

    expect(readServiceFiles(root).files).toMatchObject([{ isSecret: false }, { path: 'token', isSecret: true }])
  })

  it('are secret in a directory that others can list but not enter', () => {
    const root = directoryWith({ 'tokens/a': '' })
    chmodSync(join(root, 'tokens'), 0o744)

    expect(readServiceFiles(root).files).toMatchObject([{ isSecret: false }, { path: 'tokens/a', isSecret: true }])
  })

  it.each(['../other', '/other', 'rules/../../other', 'cluster.secret', 'targets/sites/a'])(
    'cannot include %s',
    async (path) => {
      const client = { send: async () => ({ files: [{ path, base64: '' }], skipped: [] }) }
      await expect(fetchFiles(client, {}, {})).rejects.toThrow('forbidden path')
    },
  )

  it.each(['relative', '/etc/prometheus/../cron.d/a', '/etc/promhive/cluster.secret'])(
    'cannot include %s as a file in another directory',
    async (path) => {
      const client = { send: async () => ({ files: [], skipped: [], outside: { files: [{ path }] } }) }
      await expect(fetchFiles(client, {}, {})).rejects.toThrow('forbidden path')
    },
  )

  it('name what they need from elsewhere', () => {
    const root = directoryWith({
      'main.yml': `\ufeffglobal: { query_log_file: /logs/queries, external_labels: { log_file: /label } }\r
# key_file: /comment\r
scrape_config_files: [jobs/*.yml]\r
remote_write: [{ tls_config: { ca_file: "\${env:CA}", cert_file: /own.pem, key_file: null } }]`,
      'jobs/a.yml':
        'scrape_configs: [{ file_sd_configs: [{ files: [../sd/*.json] }], http_headers: { A: { files: [a] } } }]',
    })
    const flags = flagsOf([`--config.file=${root}/main.yml`, '--config.expand-env', '--web.config.file', '/absent/web'])

    expect(namedPaths(flags, nodeConfigFiles, () => '/absent/ca')).toEqual({
      files: [`${root}/main.yml`, '/absent/ca', '/absent/web', `${root}/jobs/a.yml`, `${root}/jobs/a`],
      certificates: ['/own.pem'],
      globs: [`${root}/jobs/*.yml`, `${root}/sd/*.json`],
      logs: ['/logs/queries'],
    })
  })

  it.each([
    { url: 'http://first.example.org:9090/a', expected: 'http://10.0.0.2:9090/a' },
    { url: 'http://10.0.0.1:9090', expected: 'http://10.0.0.2:9090' },
    { url: 'http://10.0.0.11:9090' },
    { url: 'http://balancer:9090' },
    { url: 'http://first:8080' },
    { url: 'https://first:9090' },
  ])('link to the new machine only in place of a member: $url', ({ url, expected = url }) => {
    const words = inheritedWords([`--web.external-url=${url}`], '10.0.0.2', ['first', '10.0.0.1'])
    expect(words).toContain(`--web.external-url=${expected}`)
  })

  it('get the flags of the new machine, and keep their other lines', () => {
    const theirs = [
      '--cluster.name',
      'a',
      '--web.listen-address=10.0.0.1:9090',
      '--web.listen-address=[::1]:9090',
      '--web.page-title=a "$b"',
    ]
    const text = withArguments('# note\nARGS="--old \\\n  --older"\nOTHER=1\n', inheritedWords(theirs, '10.0.0.2'))

    expect(text).toMatch(/^# note\nARGS=[^]*"\nOTHER=1\n$/)
    expect(serviceArguments({ readFile: () => Buffer.from(text) })).toEqual([
      '--storage.tsdb.path=/var/lib/promhive',
      '--web.listen-address=10.0.0.2:9090',
      ...theirs.slice(3),
    ])
  })
})

function endpointsOf(targets, http = {}) {
  const jobs = () => ['a', 'node'].map((jobName) => ({ jobName, http }))
  return hiveEndpoints({ targets: async () => targets, jobs, receivers: async () => [], tester: nodeRouteTester({}) })
}

it("a new machine learns a job's proxy, but not its password for the targets", async () => {
  const proxy = { proxyUrl: 'http://proxy:3128' }
  const targets = [{ scrapePool: 'a', scrapeUrl: 'https://localhost/metrics', health: 'up' }]
  const route = { server: { host: 'localhost', port: 443 }, isHttps: true, proxy }

  expect(await endpointsOf(targets, { ...proxy, basicAuth: { password: 'secret' } })).toEqual([
    { host: 'proxy', port: 3128, kind: 'remote', route },
  ])
})

it('a new machine tests only what works, and what it would have to scrape', async () => {
  const endpoints = await endpointsOf([
    { scrapePool: 'a', scrapeUrl: 'https://db/metrics', health: 'up' },
    { scrapePool: 'a', scrapeUrl: 'http://dead:1/metrics', health: 'down' },
    { scrapePool: 'a', scrapeUrl: 'http://127.0.0.1:9187/metrics', health: 'up' },
    { scrapePool: 'a', scrapeUrl: 'http://127.0.0.1:9115/probe?target=a', health: 'up' },
    { scrapePool: 'node', scrapeUrl: 'http://localhost:9100/', health: 'up', labels: ['instance', 'localhost:9100'] },
    { scrapePool: 'node', scrapeUrl: 'http://127.0.0.1:9100/', health: 'up', labels: ['instance', 'first:9100'] },
  ])
  expect(endpoints).toEqual([
    { host: 'db', port: 443, kind: 'remote' },
    { host: '127.0.0.1', port: 9115, kind: 'prober' },
    { host: '127.0.0.1', port: 9100, kind: 'nodeExporter' },
  ])
})

it.each([
  { name: 'belongs to the node of its name', instance: 'second:9100', live: [1, 2, 3], owner: 2 },
  { name: 'has no stand-in for that node', instance: 'second:9100', live: [1, 3], owner: 0 },
  { name: 'goes to a replacement of that name', instance: 'second:9100', live: [1, 3, 4], owner: 4 },
  { name: 'stays with the first node if it has no such name', instance: 'localhost:9100', live: [1, 2, 3], owner: 1 },
  { name: 'has a stand-in for the first node', instance: 'localhost:9100', live: [2, 3], owner: 3 },
  { name: 'moves freely if it is a probe', instance: 'second:9100', query: '?target=a', live: [1, 2, 3], owner: 3 },
])('a loopback target that is not pinned $name', ({ instance, query = '', live, owner }) => {
  const machines = ['first', 'second', 'third', 'second'].map((name, i) => ({ name, number: i + 1 }))
  const nodes = machines.map((node) => ({
    ...node,
    absence: live.includes(node.number) ? undefined : 'down',
    inventory: null,
    failingJobs: [],
  }))
  const item = targetItem('node', { url: `http://127.0.0.1:9100/${query}`, labels: ['instance', instance], key: '' })

  expect(ownerOf({ slots: [3], nodes, prefersFirstNode: true }, item).node).toBe(owner)
  expect(ownerOf({ slots: [3], nodes }, item).node, 'with external NATS').toBe(3)
})
