// Our amtool beside the real one, both on our Alertmanager: the same words give the same output and exit code.
import { execFile } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { freePort, missingPrograms, Process, temporaryDirectory, until } from '../support/processes.ts'
import { node, program } from '../support/server.ts'

const stock = '/usr/bin/amtool'
const missing = missingPrograms(stock)
type Result = Readonly<{ code: number; out: string }>

describe.skipIf(missing !== '')(`amtool beside the real one${missing === '' ? '' : ` (${missing})`}`, () => {
  const { path: root, remove } = temporaryDirectory()
  const configuration = join(root, 'am.yml')
  let server: Process
  let url = ''

  const run = (command: readonly string[], words: readonly string[]): Promise<Result> =>
    new Promise((resolve) => {
      execFile(command[0]!, [...command.slice(1), `--alertmanager.url=${url}`, ...words], (thrown, out) =>
        resolve({ code: thrown === null ? 0 : Number(thrown.code), out }),
      )
    })
  const ours = (...words: string[]): Promise<Result> => run([node, program, 'amtool'], words)

  beforeAll(async () => {
    const routes = [
      { matchers: ['severity="page"'], receiver: 'b', continue: true, routes: [{ matchers: ['team=~"x|y"'] }] },
      { receiver: 'c', match: { severity: 'page' } },
    ]
    writeFileSync(
      configuration,
      JSON.stringify({ route: { receiver: 'a', routes }, receivers: [{ name: 'a' }, { name: 'b' }, { name: 'c' }] }),
    )
    const port = await freePort()
    const flags = [
      `--config.file=${configuration}`,
      `--storage.path=${root}/data`,
      `--web.listen-address=127.0.0.1:${port}`,
    ]
    server = new Process(node, [program, 'alertmanager', ...flags, '--cluster.listen-address='])
    url = `http://127.0.0.1:${port}`
    await until('it is ready', async () => (await fetch(`${url}/-/ready`)).ok, 20_000)
    for (const words of [
      ['alert', 'add', 'Down', 'instance=a', 'severity=page', '--annotation=summary=it is <down> ü'],
      ['alert', 'add', 'alertname=Up', 'instance=longer', '--end=2030-01-01T00:00:00+02:00'],
      ['silence', 'add', 'Up', 'instance!~a.*', '-c', 'why', '-a', 'me', '-d', '2h'],
    ]) {
      expect(await ours(...words)).toMatchObject({ code: 0 })
    }
  })
  afterAll(async () => {
    await server.stop()
    remove()
  })

  // the configuration that a server of today shows has keys the installed amtool may not know: it reads the file
  it.concurrent.each([
    '-o extended alert query', '-o json silence', 'alert query Down', '-o extended silence', 'silence -q --within 90m', '-o extended cluster show', 'config',
    'config routes --config.file=CONFIG', 'config routes test --config.file=CONFIG --tree --verify.receivers=a severity=page team=x', 'check-config CONFIG', 'silence add x=y',
  ])('%s', async (line: string) => {
    const words = line.split(' ').map((word) => (word.replace('CONFIG', configuration)))
    const [expected, found] = await Promise.all([run([stock], words), ours(...words)])
    expect(found).toEqual(expected)
  }) // prettier-ignore
})
