import { afterEach, describe, expect, it, vi } from 'vitest'
import {
  loadAlertmanagerConfig,
  parseAlertmanagerConfig,
} from '../../../src/config/alertmanager/alertmanager-config.ts'
import { loadConfig } from '../../../src/config/prometheus-config.ts'
import { printProblem } from '../../../src/core/schema/problem.ts'
import { withSections } from '../../../src/server/alertmanager/kubernetes-configs.ts'
import { configurationOf } from '../../../src/simulation/configuration.ts'
import { memoryFiles } from '../../support/config-files.ts'

afterEach(() => vi.unstubAllEnvs())

const job = (line) => `scrape_configs:\n  - job_name: a\n    ${line}\n`
const load = (text, env = {}, others = {}) =>
  loadConfig('p.yml', { ...memoryFiles({ 'p.yml': text, ...others }, env), expandsEnv: true })
const pathIn = ({ config }) => config.scrapeJobs[0].options.metricsPath

describe('prometheus.yml', () => {
  it.each([
    { written: '/${env:A}/${env:A}', expected: '/a/a' },
    { written: '/${env:A:-b}', expected: '/a' },
    { written: '/${env:UNSET:-b:-c}', expected: '/b:-c' },
    { written: '/${env:EMPTY:-b}', expected: '/b' },
    { written: '/${env:EMPTY}${env:UNSET:-}', expected: '/' },
    { written: '/$${env:UNSET}', expected: '/${env:UNSET}' },
    { written: '/$1${1}$A${A}$${{ $labels.a }}', expected: '/$1${1}$A${A}$${{ $labels.a }}' },
    { written: '/ # ${env:UNSET}', expected: '/' },
  ])('reads $written as $expected', ({ written, expected }) => {
    expect(pathIn(load(job(`metrics_path: ${written}`), { A: 'a', EMPTY: '' }))).toBe(expected)
  })

  it.each(['null', '010', 'a: b\nscheme: https', '"\' #', '[a, b]', '${env:A}', '$& $B $$'])(
    'keeps the value %j as text',
    (A) => {
      const loaded = load(job('metrics_path: ${env:A}') + 'global: {external_labels: {a: "$B-${env:A}"}}', {
        A,
        B: 'b',
      })

      expect(pathIn(loaded)).toBe(A)
      expect(loaded.config.global.externalLabels).toEqual(['a', `b-${A}`])
    },
  )

  it.each([
    { key: 'sample_limit', value: '500' },
    { key: 'honor_labels', value: 'true' },
    { key: 'scrape_interval', value: '17s' },
  ])('reads $key from a variable, also in quotes', ({ key, value }) => {
    expect(load(job(`${key}: '\${env:A}'`), { A: value }).config.yaml).toBe(load(job(`${key}: ${value}`)).config.yaml)
  })

  it.each([
    {
      line: 'scheme: ${env:UNSET}',
      problem: 'p.yml:3:13: scrape_configs[0].scheme: environment variable UNSET is not set',
    },
    { line: 'scheme: ${env:A', problem: 'invalid reference' },
    { line: 'scheme: ${env:A:http}', problem: 'invalid reference' },
    { line: 'scheme: ${env:UNSET:-${env:A}}', problem: 'invalid reference' },
    { line: 'sample_limit: ${env:EMPTY}', problem: 'cannot unmarshal the text from the environment into uint' },
    { line: 'basic_auth: ${env:A}', problem: 'cannot unmarshal the text from the environment' },
    { line: 'static_configs: [{targets: [${env:A}]}]', problem: 'needs quotes' },
    { line: '${env:A}: 1', problem: 'field ${env:A} not found' },
  ])('refuses $line', ({ line, problem }) => {
    const printed = load(job(line), { A: 'hunter2', EMPTY: '' }).problems.map(printProblem).join()

    expect(printed).toContain(problem)
    expect(printed).not.toContain('hunter2')
  })

  it('expands nothing without the flag, nor in included files', () => {
    const text = job('metrics_path: /${env:A}')

    expect(pathIn(loadConfig('p.yml', memoryFiles({ 'p.yml': text }, { A: 'a' })))).toBe('/${env:A}')
    expect(pathIn(load('scrape_config_files: [jobs.yml]', { A: 'a' }, { 'jobs.yml': text }))).toBe('/${env:A}')
  })

  it('lets nodes share their work only if the variables in use are equal', () => {
    const checksum = (line, value, flags = ['--config.expand-env']) => {
      vi.stubEnv('A', value)
      return configurationOf({ '/prometheus.yml': job(line) }, flags).loaded.sharedChecksum
    }

    expect(checksum('metrics_path: /${env:A}', 'a')).not.toBe(checksum('metrics_path: /${env:A}', 'b'))
    expect(checksum('# ${env:A}', 'a')).toBe(checksum('# ${env:A}', 'b', []))
  })
})

it('expands alertmanager.yml, but not the resources from Kubernetes that are added to it', () => {
  const receiver = (name, more) => ({ name, webhook_configs: [{ url: 'http://127.0.0.1:1/${env:TOKEN}', ...more }] })
  const file = JSON.stringify({
    route: { receiver: 'own' },
    receivers: [receiver('own', { max_alerts: '${env:MOST}' })],
  })
  const { config } = loadAlertmanagerConfig('a.yml', {
    ...memoryFiles({ 'a.yml': file }, { TOKEN: 'hunter2', MOST: '7' }),
    mode: 'fallback',
  })

  const sections = [{ routes: [], receivers: [receiver('team')], inhibitRules: [], timeIntervals: [] }]
  const merged = parseAlertmanagerConfig(withSections(config.text, sections), 'a.yml').config
  const [team, own] = merged.receivers.map(({ webhook_configs }) => webhook_configs[0])

  expect(team.url.reveal()).toBe('http://127.0.0.1:1/${env:TOKEN}')
  expect(own.url.reveal()).toBe('http://127.0.0.1:1/hunter2')
  expect(own.max_alerts).toBe(7)
  expect(merged.yaml).not.toContain('hunter2')
})
