import type { Command } from 'commander'
import { expect, it } from 'vitest'
import { backupCommand } from '../../../src/cli/backup/command.ts'
import { commandLine as chaosCommand } from '../../../src/cli/chaos/main.ts'
import { initCommand } from '../../../src/cli/init/command.ts'
import { joinCommand } from '../../../src/cli/join/commands.ts'
import { migrateCommand } from '../../../src/cli/migrate/command.ts'
import { commandLine as simCommand } from '../../../src/cli/sim/main.ts'
import { dismissCommand, statusCommand } from '../../../src/cli/status/command.ts'
import { clusterCommands } from '../../../src/cli/tool/cluster.ts'
import { toolCommands } from '../../../src/cli/tool/commands.ts'
import { toolIo } from '../../../src/cli/tool/tool-io.ts'
import { userCommand } from '../../../src/cli/user/command.ts'

const builders = {
  backup: backupCommand,
  chaos: chaosCommand,
  cluster: clusterCommands,
  dismiss: dismissCommand,
  init: initCommand,
  join: joinCommand,
  migrate: migrateCommand,
  sim: simCommand,
  status: statusCommand,
  tool: toolCommands,
  user: userCommand,
}

/** The values of the flags of a command line, whose action is not run. */
function flagsOf(line: string): Record<string, unknown> {
  const [name, ...args] = line.split(' ')
  let flags = {}
  const disarm = (command: Command): Command => {
    command.commands.forEach(disarm)
    return command.configureOutput({ writeErr() {} }).action(() => void (flags = command.opts()))
  }
  disarm(builders[name](toolIo(), () => {})).parse(args, { from: 'user' })
  return flags
}

it.each([
  'init --email=ann@example.org --email=bob@example.org',
  'init --interval=1s --interval=2s',
  'backup to --directory=a --directory=b',
  'chaos --seconds=1 --seconds=2',
  'cluster status --url=a --url=b',
  'cluster invite --cluster.name=a --cluster.name=b',
  'dismiss --job=a --job=b',
  'join member --cluster.zone=a --cluster.zone=b',
  'migrate --prometheus-unit=a --prometheus-unit=b',
  'sim --seed=1 --seed=2',
  'status --url=a --url=b',
  'tool backtest rules.yml --last=1h --last=2h',
  'tool tsdb repair-resets --start=1 --start=2',
  'user add ann --role=viewer --role=admin',
])('refuses %s', (line) => {
  expect(() => flagsOf(line)).toThrow(`Give ${/--[^=]+/.exec(line)![0]} once.`)
})

it.each([
  ['init --interval=1s --interval=1s', { interval: 1000 }],
  ['join member --copy-into=a --copy-into=b', { copyInto: ['a', 'b'] }],
  ['cluster pull a --copy-into=a --copy-into=b', { copyInto: ['a', 'b'] }],
  ['chaos --pid=1 --pid=2', { pid: [1, 2] }],
  ['tool backtest rules.yml --header=a=1 --header=b=2', { header: { a: '1', b: '2' } }],
  ['tool tsdb repair-resets --match=a --match=b', { match: ['a', 'b'] }],
])('accepts %s', (line, flags) => {
  expect(flagsOf(line)).toMatchObject(flags)
})

it('still checks the value', () => {
  expect(() => flagsOf('user add ann --role=king')).toThrow('Allowed choices')
})
