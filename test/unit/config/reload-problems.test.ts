import { expect, it } from 'vitest'
import { PromhiveError } from '../../../src/core/base/errors.ts'
import { parseConfig } from '../../../src/config/prometheus-config.ts'
import { printProblem } from '../../../src/core/schema/problem.ts'
import { reloadProblems } from '../../../src/server/reload-problems.ts'

const failureOf = (lines) =>
  new PromhiveError('CONFIG_INVALID', `cannot load p.yml: some problems\n${lines.join('\n')}`)

it.each([
  'basic_auth: hunter2',
  'basic_auth: {password: *hunter2}',
  'basic_auth: !hunter2 x',
  'proxy_url: "http://a:hunter2@b c/"',
  'proxy_url: "ftp://a:hunter2@b/%zz"',
])('shows the position of %s, but not the secret', (line) => {
  const text = `remote_write:\n  - url: http://127.0.0.1/\n    ${line}`
  const lines = parseConfig(text, 'p.yml', { env: () => '' }).problems.map(printProblem)
  // The password of a URL does not even reach the log
  expect(lines.join().includes('hunter2')).toBe(!line.startsWith('proxy_url'))
  expect(reloadProblems(failureOf(lines))[0]).toMatch(/^p\.yml:3:\d+: (?!.*hunter2)\w/)
})

it('shows twenty problems, and counts the others', () => {
  const lines = (count) => reloadProblems(failureOf(Array.from({ length: count }, (_, i) => `p.yml:${i}:1: wrong`)))
  expect([lines(20).at(-1), lines(22).at(-1)]).toEqual(['p.yml:19:1: wrong', '2 more problems are in the log'])
  expect(reloadProblems(new Error('cannot open the query log'))).toEqual(['cannot open the query log'])
})
