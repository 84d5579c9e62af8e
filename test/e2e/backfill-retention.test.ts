// A backfill into the directory of a server whose retention would remove it.
import { readdirSync } from 'node:fs'
import { expect, it, onTestFinished } from 'vitest'
import { Process } from '../support/processes.ts'
import { node, program, ServerHome } from '../support/server.ts'

const daysAgo = (days: number): number => Math.floor(Date.now() / 1000 - days * 86_400)

it('is refused without --force, and writes no block', { timeout: 120_000 }, async () => {
  const home = new ServerHome({ config: '' })
  const server = await home.start()
  onTestFinished(() => server.stop('SIGKILL').then(() => home.remove()))
  const blocks = () => readdirSync(home.dataDirectory).filter((name) => /^[\dA-Z]{26}$/.test(name))
  const create = async (...words: string[]) => {
    const command = new Process(node, [program, 'tool', 'tsdb', 'create-blocks-from', ...words])
    return { code: await command.exited, log: command.log }
  }
  const backfill = (days: number, ...flags: string[]) => {
    home.write('old.txt', `old 1 ${daysAgo(days)}\n# EOF\n`)
    return create('openmetrics', `${home.path}/old.txt`, home.dataDirectory, ...flags)
  }
  const refused = { code: 1, log: expect.stringMatching(/retention is 15d.*--force/) }

  home.write('old.yml', 'groups: [{ name: g, rules: [{ record: r, expr: vector(1) }] }]')
  const rulesFlags = [`--url=${server.url}`, `--output-dir=${home.dataDirectory}`, `--start=${daysAgo(20)}`]
  expect(await create('rules', `${home.path}/old.yml`, ...rulesFlags)).toEqual(refused)
  expect(await backfill(20)).toEqual(refused)
  expect(blocks()).toEqual([])

  expect(await backfill(14)).toEqual({ code: 0, log: expect.not.stringContaining('WARNING') })
  expect(await backfill(20, '--force')).toEqual({ code: 0, log: expect.stringContaining('WARNING') })
})
