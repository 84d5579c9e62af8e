// What `promhive migrate` does with the directives and variables of the old units, and which directives we write.
import { readFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { blackbox } from '../../../src/cli/init/service.ts'
import { changeUnits } from '../../../src/cli/join/change-units.ts'
import { nodeFiles } from '../../../src/cli/join/node-service.ts'
import { unitSettingsFor } from '../../../src/cli/join/unit-access.ts'
import { checkSharedVariables } from '../../../src/cli/migrate/shared-variables.ts'
import { inheritedDependencies } from '../../../src/cli/migrate/unit-dependencies.ts'
import { parseUnitFile } from '../../../src/cli/migrate/unit-file.ts'
import { migrationDropInFile } from '../../../src/cli/init/setup.ts'
import { serviceFilesFor } from '../../../src/cli/migrate/unit-settings.ts'
import { monitoredMachine } from '../../support/host/monitored-machine.ts'

const unitOf = (unit: string, text: string, properties = {}) => ({
  unit,
  properties,
  directives: parseUnitFile(text),
  environment: {},
})

it('reads continued lines, comments and cleared values', () => {
  const text = '[Unit]\nAfter = a \\\n# note\n  b\r\nAfter=\n; Before=c\n[Service]\nExecStop=/a\nExecStop=\nNice=1'
  expect(Object.fromEntries(parseUnitFile(text))).toEqual({ After: ['a    b'], ExecStop: [], Nice: ['1'] })
})

describe('dependencies', () => {
  it.each([
    ['After=a.service\nWants=b.service', 'After=a.service c.mount', ['Wants=b.service', 'After=a.service c.mount']],
    ['Requires=a.mount b.service', 'Requires=a.mount', ['Requires=a.mount', 'Wants=b.service']],
    ['Requires=alias.service\nAfter=alertmanager.service promhive.service', '', []],
    ['RequiresMountsFor="/a b" /%i', '', ['RequiresMountsFor="/a b" /main']],
    ['', 'OnFailure=a@%n.service', ['OnFailure=a@%n.service', expect.stringMatching(/^#/), 'StartLimitIntervalSec=60']],
  ])('of %j and %j become %j', (prometheus, alertmanager, lines) => {
    const units = [
      unitOf('prometheus@main.service', prometheus),
      unitOf('alertmanager.service', alertmanager, { Names: 'alertmanager.service alias.service' }),
    ]
    expect(inheritedDependencies(units)).toEqual(lines)
  })

  it.each([
    ['no', '5s', '10s', true],
    ['always', '100ms', '10s', true],
    ['always', '15s', '1min 30s', true],
    ['always', '5s', 'infinity', true],
    ['always', '5s', '10s', false],
    ['on-failure', '100ms', '0', false],
  ])(
    'of Restart=%s after %s, with five starts in %s, have a start limit: %s',
    (Restart, RestartUSec, StartLimitIntervalUSec, hasLimit) => {
      const properties = { Restart, RestartUSec, StartLimitIntervalUSec, StartLimitBurst: '5' }
      const lines = inheritedDependencies([unitOf('prometheus.service', 'OnFailure=page.service', properties)])
      expect([lines[0], lines.includes('StartLimitIntervalSec=60')]).toEqual(['OnFailure=page.service', hasLimit])
    },
  )

  it('include linked services, and an Alertmanager that stays', () => {
    const properties = { Requires: 'system.slice alertmanager.service', Wants: 'tmp.mount linked.service' }
    expect(inheritedDependencies([unitOf('prometheus.service', 'Requires=alertmanager.service', properties)])).toEqual([
      'Requires=alertmanager.service',
      'Wants=linked.service',
    ])
  })
})

it('carries over or names every directive', async () => {
  const { write, systemd, migrate, root } = await monitoredMachine()
  const lines = ['OnFailure=page.service', 'BindsTo=vpn.service', 'ExecStopPost=/bin/page', 'OfTheFuture=1']
  write('/etc/systemd/system/prometheus.service.d/own.conf', lines.join('\n'))
  await systemd.reloadUnits()

  const output = await migrate()
  expect(output).toContain('\n  OnFailure=page.service\n')
  expect(output).toContain('Not carried over from prometheus.service: BindsTo=, ExecStopPost=, OfTheFuture=.')
  expect(readFileSync(root + migrationDropInFile, 'utf8')).toMatch(/^\[Unit\]\nOnFailure=page.service$/m)
})

it.each(['BindPaths=/a', 'IPAddressDeny=any'])('sees %s if `systemctl show` omits it', async (line) => {
  const { write, migrate } = await monitoredMachine()
  // Without a reload, the line is only in the text of the unit
  write('/etc/systemd/system/prometheus.service.d/own.conf', line)
  await expect(migrate({ dryRun: true })).rejects.toThrow(line.replace(/=.*/, '='))
})

describe('a variable of one service', () => {
  const check = (variables: Record<string, string>, configuration: string, otherVariables = {}): string[] =>
    checkSharedVariables([
      { unit: 'a', variables, configuration: 'ec2_sd_configs: [{proxy_from_environment: true}]' },
      { unit: 'b', variables: otherVariables, configuration },
    ])

  it.each([
    [{ AWS_ACCESS_KEY_ID: 'k' }, 'sns_configs: []', 'sns_configs'],
    [{ https_proxy: 'p' }, 'proxy_from_environment: true', 'proxy_from_environment'],
    [{ HTTPS_PROXY: 'p' }, 'tracing:\n  endpoint: a', 'tracing'],
    [{ NO_PROXY: 'p' }, 'remote_write: [{sigv4: {}}]', 'remote_write'],
    [{ SSL_CERT_FILE: 'f', SSL_CERT_DIR: 'd' }, '', 'the TLS connections'],
  ])('%j is refused if the other has %j', (variables, configuration, affected) => {
    expect(() => check(variables, configuration)).toThrow(`would also apply to ${affected} of b`)
    expect(check(variables, configuration, variables)).toEqual([])
  })

  it.each([
    ['AWS_ACCESS_KEY_ID', 'slack_configs: []'],
    ['HTTPS_PROXY', 'sns_configs: [{sigv4: {}, http_config: {proxy_from_environment: false}}]'],
    ['HTTPS_PROXY', 'scrape_configs: [{job_name: tracing, static_configs: [{targets: [tracing:8888]}]}]'],
    ['SSL_CERT_FILE', 'slack_configs: []'],
  ])('%s is named if the other has %j', (name, configuration) => {
    expect(check({ [name]: 'x' }, configuration)).toEqual([
      `Only a has ${name}, which will also apply to the work of b.`,
    ])
  })
})

it('writes only directives that the oldest supported systemd knows', () => {
  const read = (path: string): string => readFileSync(new URL(`../../../${path}`, import.meta.url), 'utf8')
  const filters = { AmbientCapabilities: 'a', IPAddressAllow: 'a', IPAddressDeny: 'a' }
  const migrated = serviceFilesFor([unitOf('a.service', 'Requires=a\nWants=b\nAfter=c\nOnFailure=d', filters)], {
    account: { uid: 1, gid: 1, groups: [] },
    args: [],
    writableDirectories: ['/home/a'],
    commands: [['true']],
  })
  const joined = nodeFiles(
    ['secret'],
    unitSettingsFor({ files: [], certificates: [], globs: [], logs: ['/home/a'] }, [80]),
  )
  const texts = [
    read('examples/promhive.service'),
    ...[...migrated, ...joined, ...changeUnits('/data'), blackbox.dropIn]
      .filter(({ path }) => path.includes('/systemd/'))
      .map(({ text }) => text),
  ]

  const listed = read('docs/internals/platforms.md').split('## Directives')[1]!.split('\n## ')[0]!
  const written = [...parseUnitFile(texts.join('\n')).keys()]
  expect(written.sort()).toEqual(listed.match(/(?<=`)\w+(?==`)/g)!.sort())
})
