// Checks that all files are formatted. Prettier needs more than a minute for this tree, so oxfmt, which needs a second,
// goes first. The two differ in a few constructs, so Prettier decides on the files that oxfmt would change.
import { spawnSync } from 'node:child_process'
import { join } from 'node:path'

const root = join(import.meta.dirname, '../..')
const run = (program: string, argv: readonly string[], stdout: 'pipe' | 'inherit') =>
  spawnSync(process.execPath, [join('node_modules', program), ...argv], {
    cwd: root,
    encoding: 'utf8',
    stdio: ['ignore', stdout, 'inherit'],
  })

const oxfmt = run('oxfmt/bin/oxfmt', ['--config=.prettierrc.json', '--list-different', '.'], 'pipe')
if (oxfmt.status !== 0) {
  const listed = oxfmt.stdout.split('\n').filter((path) => path !== '')
  // oxfmt has failed, for example because it cannot parse a file, or has no build for this machine
  const paths = oxfmt.status === 1 && listed.length > 0 ? listed : ['.']
  process.exitCode = run('prettier/bin/prettier.cjs', ['--check', '--log-level=warn', ...paths], 'inherit').status ?? 1
}
