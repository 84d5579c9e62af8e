// The decisions of `promhive migrate`. test/install/migrate.test.ts runs the command with systemd.
import { describe, expect, it } from 'vitest'
import { encodeSilence } from '../../../protocols/alertmanager/silence.ts'
import { serviceArguments } from '../../../src/cli/init/service-arguments.ts'
import { sendsAlertsTo } from '../../../src/cli/migrate/alert-destination.ts'
import { mergeEntries } from '../../../src/cli/migrate/alertmanager-state.ts'
import { differencesOf } from '../../../src/cli/migrate/differences.ts'
import {
  readFlags,
  translateAlertmanager,
  translatePrometheus,
  withOwnListener,
  type Flag,
} from '../../../src/cli/migrate/flags.ts'
import { observe } from '../../../src/cli/migrate/observation.ts'
import type { Observation } from '../../../src/cli/migrate/plan.ts'
import {
  checkTemporaryDirectories,
  checkUnits,
  flagsText,
  sharedEnvironment,
} from '../../../src/cli/migrate/unit-settings.ts'

const flagsOf = (line: string, help = ''): Flag[] =>
  readFlags({ argv: line.split(' '), help, workingDirectory: '/srv' })

describe('flags', () => {
  it('adds default paths, and makes paths absolute', () => {
    const help = '  --config.file="prometheus.yml"  File.\n  --storage.tsdb.path="data/"\n  --web.config.file=""\n'
    expect(flagsOf('--storage.tsdb.path ../tsdb', help)).toEqual([
      { name: 'storage.tsdb.path', value: '/tsdb' },
      { name: 'config.file', value: '/srv/prometheus.yml' },
    ])
  })

  it.each([
    { given: '--storage.tsdb.retention 1y', expected: '--storage.tsdb.retention.time=1y' },
    {
      given: '--storage.tsdb.retention=1d --storage.tsdb.retention.time=1y',
      expected: '--storage.tsdb.retention.time=1y',
    },
    {
      given: '--enable-feature=remote-write-receiver --web.enable-remote-write-receiver',
      expected: '--web.enable-remote-write-receiver',
    },
    { given: '--enable-feature=promql-at-modifier,exemplar-storage', expected: '--enable-feature=exemplar-storage' },
    {
      given: '--storage.tsdb.use-lockfile --storage.tsdb.max-block-duration=1d',
      expected: '--storage.tsdb.max-block-duration=1d',
    },
  ])("translates Prometheus' $given", ({ given, expected }) => {
    expect(translatePrometheus(flagsOf(given), '/a.yml', '/var/lib/promhive').args).toEqual([
      '--config.file=/a.yml',
      '--storage.tsdb.path=/var/lib/promhive',
      expected,
    ])
  })

  it.each([
    { given: '--enable-feature=agent', message: 'as an agent' },
    { given: '--storage.tsdb.max-block-duration=2h', message: 'Thanos sidecar' },
    { given: '--web.enable-lifecycle @more', message: 'is not a flag' },
  ])("refuses Prometheus' $given", ({ given, message }) => {
    expect(() => translatePrometheus(flagsOf(given), '/a.yml', '/var/lib/promhive')).toThrow(message)
  })

  const listens = '--alertmanager.cluster.listen-address=0.0.0.0:9094'
  it.each([
    {
      given: '--web.route-prefix=/ --web.timeout=0s',
      hasPeers: false,
      expected: ['--alertmanager.web.route-prefix=/'],
    },
    { given: '--cluster.peer=b:9094', hasPeers: false, expected: ['--alertmanager.cluster.peer=b:9094', listens] },
    { given: '--log.level=warn', hasPeers: true, expected: [listens] },
  ])("translates Alertmanager's $given", ({ given, hasPeers, expected }) => {
    expect(translateAlertmanager(flagsOf(given), { hasPeers }).args).toEqual(expected)
  })

  it.each(['--cluster.tls-config=a', '--unknown'])("refuses Alertmanager's %s", (given) => {
    expect(() => translateAlertmanager(flagsOf(given), { hasPeers: false })).toThrow('--keep-alertmanager')
  })

  it.each([
    { given: '--web.listen-address=0.0.0.0:9090', added: [] },
    { given: '--web.listen-address=127.0.0.1:9090', added: ['--alertmanager.web.listen-address=:9093'] },
    { given: '--web.config.file=/web.yml', added: ['--alertmanager.web.config.file='] },
  ])("keeps the Alertmanager's senders beside a Prometheus with $given", ({ given, added }) => {
    const args = ['--alertmanager.config.file=/am.yml', given]
    expect(withOwnListener(args)).toEqual([...args, ...added])
    expect(withOwnListener([given])).toEqual([given])
  })

  it('writes flags that the tools read back', () => {
    const words = [`--web.page-title=Kim's "shop" $1`, '--web.cors.origin=a\\.b\\', '--web.external-url=']
    expect(serviceArguments({ readFile: () => Buffer.from(flagsText(words, { A: '"' })) })).toEqual(words)
  })
})

describe('units', () => {
  const unit = (properties: Record<string, string>, environment: Record<string, string> = {}) => ({
    unit: 'a.service',
    properties: { UnitFileState: 'enabled', WantedBy: 'multi-user.target', DynamicUser: 'no', ...properties },
    environment,
  })

  it('accepts a check by promtool before the start, but no unknown command', () => {
    const check = '{ path=/usr/bin/promtool ; argv[]=/usr/bin/promtool check config a.yml }'
    expect(() => checkUnits([unit({ ExecStartPre: check })])).not.toThrow()
    expect(() => checkUnits([unit({ ExecStartPre: `${check}\n{ path=/bin/render }` })])).toThrow('ExecStartPre=')
  })

  it.each([
    { RuntimeDirectory: 'prometheus' },
    { ExecStartPre: '{ path=/bin/mkdir ; argv[]=/bin/mkdir -p /data /var/run/prometheus/ ; ignore_errors=no }' },
    { ExecStartPre: '{ path=install ; argv[]=install -o a -d /run/prometheus ; ignore_errors=no }' },
  ])('accepts %j unless the temporary directory is used', (properties) => {
    const service = unit(properties, { RUNTIME_DIRECTORY: '/run/prometheus' })
    expect(() => checkUnits([service])).not.toThrow()
    expect(() => checkTemporaryDirectories(service, ['/data', '/run/prometheus-sd/a.yml'])).not.toThrow()
    expect(() => checkTemporaryDirectories(service, ['files: [/run/prometheus/*.yml]'])).toThrow('only its own unit')
  })

  it('refuses if another service would start the old one again', () => {
    expect(() => checkUnits([unit({ WantedBy: 'multi-user.target grafana.service' })])).toThrow(
      'grafana.service depends on a.service',
    )
  })

  it("refuses to put the pager behind Prometheus' address filter", () => {
    const confined = unit({ IPAddressDeny: '0.0.0.0/0 ::/0', IPAddressAllow: '10.0.0.0/8' })
    const reordered = unit({ IPAddressDeny: '::/0 0.0.0.0/0', IPAddressAllow: '192.0.2.0/24' })

    expect(() => checkUnits([confined, unit({ IPAddressDeny: '' })])).toThrow('IPAddressDeny=')
    expect(() => checkUnits([confined, reordered])).not.toThrow()
    expect(() => checkUnits([confined])).not.toThrow()
  })

  it('joins environments unless they conflict', () => {
    expect(sharedEnvironment([unit({}, { HOME: '/a', A: '1' }), unit({}, { HOME: '/b', A: '1', B: '2' })])).toEqual({
      A: '1',
      B: '2',
    })
    expect(() => sharedEnvironment([unit({}, { A: '1' }), unit({}, { A: '2' })])).toThrow('$A')
  })
})

it.each([
  { target: 'localhost:9093', ips: [], isLocal: true },
  { target: ':9093', ips: [], isLocal: true },
  { target: '[::1]:9093', ips: ['::1'], isLocal: true },
  { target: 'hostname:9093', ips: ['127.0.1.1'], isLocal: true },
  { target: 'alias:9093', ips: ['192.0.2.1'], isLocal: true },
  { target: 'central:9093', ips: ['192.0.2.2'], isLocal: false },
  { target: 'localhost:9094', ips: ['127.0.0.1'], isLocal: false },
])('alerts for $target reach the local Alertmanager: $isLocal', async ({ target, ips, isLocal }) => {
  const network = { lookUp: async () => ips, ownAddresses: () => ['192.0.2.1'] }
  expect(await sendsAlertsTo('http://127.0.0.1:9093', [`http://${target}/api/v2/alerts`], network)).toBe(isLocal)
})

describe('the comparison', () => {
  const target = { name: 'a', job: 'j', health: 'up', error: '' }
  const rule = { name: 'r', health: 'ok', error: '', query: 'm' }
  const before: Observation = {
    atMs: 0,
    pastMs: 0,
    intervalMsMax: 0,
    targets: [target],
    rules: [rule, rule],
    selectors: [{ selector: 'm', jobs: ['j'] }],
    silences: [{ id: 's', isExpired: false }],
    oldResults: ['up 1'],
    alertmanagerUrls: [],
  }

  it.each([
    { after: { targets: [{ ...target, name: 'a:80' }] }, expected: 'The target a is missing. The target a:80 is new.' },
    { after: { targets: [{ ...target, health: 'down', error: 'refused' }] }, expected: 'The target a fails: refused' },
    { after: { rules: [rule] }, expected: 'The rule r is missing.' },
    { after: { rules: [rule, { ...rule, health: 'err', error: 'why' }] }, expected: 'The rule r fails: why' },
    { after: { selectors: [] }, expected: 'A rule needs m, which job j no longer has.' },
    { after: { silences: [] }, expected: 'The silence s is missing.' },
    { after: { oldResults: ['up 0'] }, expected: 'An old query lacks a result. up 1' },
  ])('reports: $expected', ({ after, expected }) => {
    expect(differencesOf(before, { ...before, ...after }).join(' ')).toBe(expected)
  })

  it('takes no check of an earlier migration for a new target', async () => {
    const observeTargets = (...allLabels: object[]): Promise<Observation> => {
      const activeTargets = allLabels.map((labels) => ({ discoveredLabels: labels, labels, health: 'up' }))
      const data = { activeTargets, groups: [], result: [], activeAlertmanagers: [] }
      const request = async () => ({ status: 200, headers: {}, body: Buffer.from(JSON.stringify({ data })) })
      const host = { clock: { nowMs: () => 0 }, http: { client: () => ({ request, async close() {} }) } }
      return observe(host, { prometheus: { url: 'http://127.0.0.1:9090', httpConfigFile: '' }, alertmanager: null })
    }
    const after = await observeTargets({ job: 'checks', __promhive_check__: 'true' }, { job: 'other' })
    expect(differencesOf(await observeTargets(), after)).toEqual(['The target {job="other"} is new.'])
  })

  it('does not compare the metrics of a job that has yet to be scraped', () => {
    const slow = { ...target, name: 'b', job: 'slow' }
    const both = { ...before, targets: [target, slow], selectors: [{ selector: 'm', jobs: ['j', 'slow'] }] }
    const after = { ...before, targets: [target, { ...slow, health: 'unknown' }], selectors: [] }
    expect(differencesOf(both, after)).toEqual(['A rule needs m, which job j no longer has.'])
  })

  it('accepts a target that was already down, and a silence that has ended meanwhile', () => {
    const down = { ...before, targets: [{ ...target, health: 'down' }] }
    expect(differencesOf(down, { ...down, silences: [{ id: 's', isExpired: true }] })).toEqual([])
  })
})

it('merges the newest version of each silence, without the torn end of a file', () => {
  const entry = (id: string, updatedAtNs: bigint): Uint8Array => {
    const silence = {
      id,
      matcherSets: [],
      startsAtMs: 0,
      endsAtMs: 0,
      updatedAtMs: 0,
      createdBy: '',
      comment: '',
      annotations: {},
    }
    return encodeSilence({
      silence,
      startsAtNs: 1n,
      endsAtNs: 9n,
      updatedAtNs,
      expiresAtNs: 9n,
      rememberNs: 0n,
      unknown: new Uint8Array(),
    })
  }
  const theirs = Buffer.concat([entry('a', 2n), entry('b', 1n)])
  const ours = Buffer.concat([entry('a', 1n), entry('b', 2n), entry('c', 1n).subarray(0, 5)])

  expect(mergeEntries('silences', [theirs, ours])).toEqual({
    bytes: Buffer.concat([entry('a', 2n), entry('b', 2n)]),
    isDamaged: true,
  })
})
