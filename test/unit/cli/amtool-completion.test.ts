import { execFileSync } from 'node:child_process'
import { Command } from 'commander'
import { expect, it } from 'vitest'
import { generatedText } from '../../../src/cli/amtool/completion.ts'

const program = new Command('promhive amtool').description('looks at things').option('--output <format>', 'how')
program.command('silence').command('add').option('--comment <text>', 'why')
program.command('alert')

it.each([
  [['a'], 'alert'],
  [['silence', ''], 'add'],
  [['silence', '-'], '--output'],
  [['--output', 'json', 'silence', 'add', '--c'], '--comment'],
])('bash completes %j', (words, expected) => {
  const script = `${generatedText(program, ['--completion-script-bash'])!}
COMP_WORDS=(amtool ${words.map((word) => `'${word}'`).join(' ')}); COMP_CWORD=${words.length}; _promhive_amtool; echo "\${COMPREPLY[@]}"`
  expect(execFileSync('bash', ['-c', script], { encoding: 'utf8' }).trim()).toBe(expected)
})

it('a manual page has every command; other command lines are none of its business', () => {
  expect(generatedText(program, ['--help-man'])).toMatch(/^\.TH amtool 1\n[^]*looks at things[^]*--comment/)
  expect(generatedText(program, ['alert'])).toBeNull()
})
