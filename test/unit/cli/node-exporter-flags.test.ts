import { expect, it } from 'vitest'
import { withAllDisks } from '../../../src/cli/init/node-exporter-flags.ts'

const helpOf = (flag: string, folders: string): string => `  --collector.filesystem.${flag}="^/(${folders})($|/)"  \n`
const debian = helpOf('mount-points-exclude', 'dev|mnt|media|var/lib/docker/.+')
const flag = '--collector.filesystem.mount-points-exclude=^/(dev|var/lib/docker/.+)($|/)'

it.each([
  ['# Flags\nARGS=""\n', debian, `# Flags\nARGS="${flag}"\n`],
  ['ARGS="--web.listen-address=:9101"\n# Mine', debian, `ARGS="--web.listen-address=:9101 ${flag}"\n# Mine`],
  [
    'ARGS=""',
    helpOf('ignored-mount-points', 'dev|mnt|media'),
    'ARGS="--collector.filesystem.ignored-mount-points=^/(dev)($|/)"',
  ],
])('includes /mnt and /media in %j', (text, help, expected) => {
  expect(withAllDisks(text, help)).toBe(expected)
})

it.each([
  ['the exporter includes them', 'ARGS=""', helpOf('mount-points-exclude', 'dev|proc')],
  ['the flag is set', `ARGS="${flag}"`, debian],
  ['another file may have the flag', 'ARGS="@/etc/flags"', debian],
  ['a later line counts', 'ARGS=""\nARGS=--collector.systemd', debian],
  ['the value has escapes', String.raw`ARGS="--collector.netdev.device-exclude=\\d"`, debian],
  ['the value has several lines', 'ARGS="--a \\\n --b"', debian],
])('changes nothing if %s', (_, text, help) => {
  expect(withAllDisks(text, help)).toBeNull()
})
