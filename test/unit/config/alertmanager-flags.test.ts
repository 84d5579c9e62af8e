import { expect, it } from 'vitest'
import { parseAlertmanagerFlags } from '../../../src/config/alertmanager/alertmanager-flags.ts'

const parse = (...argv: string[]) => parseAlertmanagerFlags(argv, { name: 'am', version: 'am 1' })

it("has Alertmanager's defaults", () => {
  const parsed = parse()
  expect(parsed.kind === 'flags' && parsed.flags).toMatchObject({
    'config.file': 'alertmanager.yml',
    'storage.path': 'data/',
    'data.retention': 432_000_000,
    'web.listen-address': [':9093'],
    'cluster.listen-address': '0.0.0.0:9094',
    'cluster.peer-timeout': 15_000,
    'cluster.reconnect-timeout': 21_600_000,
  })
})

it('reads features and refuses what makes no sense', () => {
  const parsed = parse(
    '--cluster.listen-address=',
    '--enable-feature=classic-mode,receiver-name-in-metrics',
    '--cluster.peer=a:1',
    '--cluster.peer=b:1',
  )
  expect(
    parsed.kind === 'flags' && [
      [...parsed.features],
      parsed.flags['cluster.listen-address'],
      parsed.flags['cluster.peer'],
    ],
  ).toEqual([['classic-mode', 'receiver-name-in-metrics'], '', ['a:1', 'b:1']])
  expect(parse('--enable-feature=x')).toEqual({ kind: 'problem', message: "unknown option 'x' for --enable-feature" })
  expect(parse('--enable-feature=classic-mode,utf8-strict-mode')).toMatchObject({ kind: 'problem' })
  expect(parse('--data.retention=0s')).toEqual({ kind: 'problem', message: '--data.retention must be above 0' })
  expect(parse('--kubernetes.configs.selector=a')).toMatchObject({
    message: expect.stringContaining('without --kubernetes.configs'),
  })
  expect(parse('--clustr.peer=x')).toMatchObject({ message: expect.stringContaining("did you mean '--cluster.peer'") })
})
