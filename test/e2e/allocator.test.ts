// A server runs with the settings that save memory, in the process that was started.
import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { describe, expect, it, onTestFinished } from 'vitest'
import { missingSettings, shellSettings } from '../../src/cli/allocator.js'
import { node, program, ServerHome } from '../support/server.ts'

const usual = [
  'MALLOC_ARENA_MAX=2',
  'MALLOC_MMAP_THRESHOLD_=131072',
  'MALLOC_TRIM_THRESHOLD_=1048576',
  'NODE_OPTIONS=--max-semi-space-size=4',
]
const own = [
  'MALLOC_ARENA_MAX=8',
  'MALLOC_MMAP_THRESHOLD_=999999',
  'MALLOC_TRIM_THRESHOLD_=0',
  'NODE_OPTIONS=--max_semi_space_size=32',
]
const unset = usual.flatMap((setting) => ['-u', setting.split('=')[0]])

describe.skipIf(process.platform !== 'linux').each([
  { name: 'no settings', given: [], expected: usual },
  { name: 'all settings of the user', given: own, expected: own },
  {
    name: 'some settings of the user',
    given: ['MALLOC_ARENA_MAX=8', 'NODE_OPTIONS=--no-warnings'],
    expected: [
      'MALLOC_ARENA_MAX=8',
      'MALLOC_MMAP_THRESHOLD_=131072',
      'NODE_OPTIONS=--max-semi-space-size=4 --no-warnings',
    ],
  },
])('with $name', ({ given, expected }) => {
  it('the program adds the missing ones', async () => {
    const home = new ServerHome({ config: 'global: {}\n', wrap: () => ['env', ...unset, ...given] })
    onTestFinished(() => home.remove())
    const server = await home.start()
    expect(readFileSync(`/proc/${server.process.pid}/environ`, 'utf8').split('\0')).toEqual(
      expect.arrayContaining(expected),
    )
    expect(await server.stop()).toBe(0)
  })

  it('the launchers add the same', () => {
    const printed = execFileSync('env', [...unset, ...given, 'sh', '-euc', `${shellSettings}\nenv`], {
      encoding: 'utf8',
    })
    expect(printed.split('\n')).toEqual(expect.arrayContaining(expected))
  })
})

it('`promhive start` has the settings of `promhive serve`', () => {
  expect(Object.entries(missingSettings({}, 'start')).map((setting) => setting.join('='))).toEqual(usual)
})

it('the image has the settings of the package', () => {
  expect(readFileSync(new URL('../../image/launcher.sh', import.meta.url), 'utf8')).toContain(shellSettings)
})

it.each([
  [
    'the limit is removed at each start, as by glibc',
    '--import=data:text/javascript,delete(process.env.MALLOC_ARENA_MAX)',
  ],
  ['it may not start programs', '--permission --allow-fs-read=* --allow-fs-write=* --allow-worker'],
])('the program runs if %s', (_, options) => {
  const env = { NODE_OPTIONS: options }
  expect(execFileSync(node, [program, '--version'], { env, encoding: 'utf8', timeout: 20_000 })).toContain('version')
})
