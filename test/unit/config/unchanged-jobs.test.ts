// A reload takes over unchanged jobs, and gives what a start with the same files would.
import { expect, it } from 'vitest'
import { finishSteps } from '../../../src/core/base/steps.ts'
import { loadConfig, loadConfigSteps } from '../../../src/config/prometheus-config.ts'
import { manyJobs } from '../../support/bench/many-jobs.ts'

const optionsOf = (files) => ({
  readFile: (path) => Buffer.from(files[path]),
  glob: () => Object.keys(files).filter((path) => path !== 'p.yml'),
  env: () => undefined,
})

/** The names of the jobs that were taken over, or 'invalid'. */
function reload(before, after) {
  const { config: first } = loadConfig('p.yml', optionsOf(before))
  const result = finishSteps(loadConfigSteps('p.yml', optionsOf(after), first.knownJobs))
  expect(result).toEqual(loadConfig('p.yml', optionsOf(after)))
  const kept = result.config?.scrapeJobs.filter((job) => first.scrapeJobs.includes(job))
  return kept?.map(({ options }) => options.jobName).join('') ?? 'invalid'
}

const a = '  - job_name: a\n    static_configs:\n    - targets: [x,\ny]\n'
const b = '  - job_name: b\n    metrics_path: "/m\n  - n"\n'
const c = '  - job_name: c\n    basic_auth:\n      password: |+\n        # p\n'
const jobs = (...items) => `scrape_configs:\n${items.join('')}`
const all = jobs(a, b, c)

it.each([
  ['nothing', all, 'abc'],
  ['the order, comments and other sections', `rule_files: [r]\n${jobs(c, '# new\n', a, b)}storage: {}`, 'cab'],
  ['an added and a removed job', jobs(a, '  - job_name: d\n', c), 'ac'],
  ['a value', all.replace('- n', '- o'), 'ac'],
  ['a secret that looks like a comment', all.replace('# p', '# q'), 'ab'],
  ['an empty line that belongs to a secret', `${all}\n`, 'ab'],
  ['what jobs inherit', `${all}global: {scrape_interval: 5s}`, ''],
  ['an anchor', `${all}rule_files: &x []`, ''],
  ['a second document', `{}\n---\n${all}`, ''],
  ['a repeated job', jobs(a, b, a), 'invalid'],
  ['a mistake after known jobs', `${all}  - job_nam: d\n`, 'invalid'],
  ['a wrong indentation after known jobs', `${all} - job_name: d\n`, 'invalid'],
  ['a list that is aliased', `${all.replace(':', ': &x')}rule_files: *x`, 'invalid'],
  ['a repeated section', all + all, 'invalid'],
])('after a change of %s', (_, text, kept) => {
  expect(reload({ 'p.yml': all }, { 'p.yml': text })).toBe(kept)
})

it('takes over included jobs, unless they have moved to another file', () => {
  const main = { 'p.yml': `scrape_config_files: ['*']\n${jobs(a)}` }
  expect(reload({ ...main, 'x/i': jobs(b, c) }, { ...main, 'x/i': jobs(b), 'y/i': jobs(c) })).toBe('ab')
  expect(reload({ ...main, 'x/i': jobs(b) }, { ...main, 'x/i': jobs(b, a) })).toBe('invalid')
})

it('reads many jobs in steps, and needs few for an added one', () => {
  const stepsOf = (count, before) =>
    [...loadConfigSteps('p.yml', optionsOf({ 'p.yml': manyJobs(count) }), before)].length
  const { knownJobs } = loadConfig('p.yml', optionsOf({ 'p.yml': manyJobs(100) })).config
  const first = stepsOf(101)
  const again = stepsOf(101, knownJobs)
  // Each job takes two steps even if it is known, and has about 500 lexemes
  expect(again).toBeLessThan(2 * 101 + 20)
  expect(first - again).toBeGreaterThan(50)
})
