// What the embedded Alertmanager and Pushgateway take from the server's flags.
import { expect, it } from 'vitest'
import { parseServeFlags } from '../../../src/config/serve-flags.ts'

function flagsOf(commandLine: string) {
  const parts = '--alertmanager.config.file=am.yml --pushgateway.web.listen-address=:9091'
  return parseServeFlags(`${parts} ${commandLine}`.trim().split(' '), { program: 'serve', version: '' }).flags
}

it.each([
  ['', 'web.yml', 'web.yml'],
  ['--alertmanager.web.config.file=', '', 'web.yml'],
  ['--alertmanager.web.config.file=other.yml', 'other.yml', 'web.yml'],
  ['--pushgateway.web.config.file=', 'web.yml', ''],
  ['--alertmanager.web.config.file=web.yml --web.access.file=a.yml', 'web.yml', 'web.yml'],
  // As `init` and `user` of 0.11 have left them
  ['--alertmanager.web.config.file=web.yml', 'web.yml', ''],
  ['--web.access.file=a.yml --web.access.except-separate-listeners', '', ''],
])('with %j, the Alertmanager has the users of %j, and the Pushgateway of %j', (more, alertmanager, pushgateway) => {
  expect(flagsOf(`--web.config.file=web.yml ${more}`)).toMatchObject({
    'alertmanager.web.config.file': alertmanager,
    'pushgateway.web.config.file': pushgateway,
  })
})

it.each([
  ['', [':9093']],
  ['--web.listen-address=localhost:1', ['localhost:9093']],
  ['--web.listen-address=10.0.0.1:1', ['10.0.0.1:9093', '127.0.0.1:9093']],
  ['--web.listen-address=[2001:db8::1]:1', ['[2001:db8::1]:9093', '127.0.0.1:9093']],
  ['--web.listen-address=monitor:1', ['monitor:9093']],
  ['--web.listen-address=[::1]:1 --web.listen-address=10.0.0.1:1', ['[::1]:9093', '10.0.0.1:9093']],
  ['--web.listen-address=127.0.0.1:1 --web.listen-address=127.0.0.1:2', ['127.0.0.1:9093']],
  ['--web.listen-address=127.0.0.1:1 --web.listen-address=[::]:2', [':9093']],
  ['--web.listen-address=127.0.0.1:1 --alertmanager.web.listen-address=:2', [':2']],
])('with %j, the Alertmanager listens on %j', (commandLine, addresses) => {
  expect(flagsOf(commandLine)['alertmanager.web.listen-address']).toEqual(addresses)
})
