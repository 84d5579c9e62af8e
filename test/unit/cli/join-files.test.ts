// `promhive join` copies the files and flags of a member to the new machine.
import { chmodSync, mkdirSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { serviceArguments } from '../../../src/cli/init/service-arguments.ts'
import { fetchFiles, mayHaveSingleSignOn } from '../../../src/cli/join/member-files.ts'
import { parseServiceFlags, inheritedArgs, withArguments } from '../../../src/cli/join/service-flags.ts'
import { namedPaths } from '../../../src/config/node/named-paths.ts'
import { readServiceFiles } from '../../../src/server/hive/managed/service-files.ts'
import { nodeConfigFiles } from '../../../src/server/prometheus/config-files.ts'
import { ServerHome } from '../../support/server.ts'

function directoryWith(files: Record<string, string>): string {
  const home = new ServerHome({ config: '', files })
  onTestFinished(() => home.remove())
  mkdirSync(join(home.path, 'targets/machines'), { recursive: true })
  return home.path
}

describe('the files of a service', () => {
  it('leave out the secret and what belongs to one machine', () => {
    const root = directoryWith({
      'cluster.secret': '',
      'cluster.secret.bak': '',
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
    const flags = parseServiceFlags([
      `--config.file=${root}/main.yml`,
      '--config.expand-env',
      '--web.config.file',
      '/absent/web',
    ])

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
    const words = inheritedArgs([`--web.external-url=${url}`], '10.0.0.2', { memberHosts: ['first', '10.0.0.1'] })
    expect(words).toContain(`--web.external-url=${expected}`)
  })

  it.each([
    { access: 'grants: []', expected: 'http://10.0.0.2:9090' },
    {
      access: 'grants: []\noidc: { issuer: "https://login.example.org", client_id: a }',
      expected: 'http://first:9090',
    },
  ])('link to a member only for single sign-on: $access', ({ access, expected }) => {
    const args = ['--web.external-url=http://first:9090', '--web.access.file=/etc/promhive/access.yml']
    const hasSingleSignOn = mayHaveSingleSignOn({
      outside: { files: [] },
      args,
      files: [{ path: 'access.yml', base64: btoa(access) }],
    })
    const words = inheritedArgs(args, '10.0.0.2', { memberHosts: ['first'], hasSingleSignOn })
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
    const text = withArguments('# note\nARGS="--old \\\n  --older"\nOTHER=1\n', inheritedArgs(theirs, '10.0.0.2'))

    expect(text).toMatch(/^# note\nARGS=[^]*"\nOTHER=1\n$/)
    expect(serviceArguments({ readFile: () => Buffer.from(text) })).toEqual([
      '--storage.tsdb.path=/var/lib/promhive',
      '--web.listen-address=10.0.0.2:9090',
      ...theirs.slice(3),
    ])
  })
})
