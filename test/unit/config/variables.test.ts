// Warnings about variables that stay in a configuration as text, and the variables in the fallback copy.
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import { finishSteps } from '../../../src/core/base/steps.ts'
import { loadAlertmanagerConfig } from '../../../src/config/alertmanager/alertmanager-config.ts'
import { parseObjstoreConfig } from '../../../src/config/objstore/config.ts'
import { loadConfigSteps } from '../../../src/config/prometheus-config.ts'
import { fallbackFiles } from '../../../src/server/fallback-files.ts'
import { routeDigests } from '../../../src/server/hive/managed/config-sharing.ts'
import { memoryFiles } from '../../support/config-files.ts'
import { temporaryDirectory } from '../../support/processes.ts'

afterEach(() => vi.unstubAllEnvs())

const jobs = (...lines) => `scrape_configs:\n${lines.map((line, i) => `  - job_name: j${i}\n    ${line}\n`).join('')}`
const load = (source, before?, file = 'p.yml') =>
  finishSteps(loadConfigSteps(file, { ...source, expandsEnv: true }, before?.knownJobs)).config

describe('warnings', () => {
  const suggested = ({ warnings }) => warnings.map((warning) => /\$\{env:(\w+)\}/.exec(warning)[1])

  it.each([
    ['${token}', ['token']],
    ['$TOKEN', ['TOKEN']],
    ['$(PD_KEY)', ['PD_KEY']],
    ['Bearer ${TOKEN:-a}', ['TOKEN']],
    ['$uperSecret1', ['NAME']],
    ['$ECRET123', ['NAME']],
    ['pa$WORD', []],
    ['$2y$10$abc', []],
  ])('the secret %s suggests %j in each kind of file', (secret, names) => {
    const job = jobs(`bearer_token: '${secret}'`)
    const receivers = [{ name: 'a', pagerduty_configs: [{ routing_key: secret }] }]
    const routes = memoryFiles({ 'a.yml': JSON.stringify({ route: { receiver: 'a' }, receivers }) })
    const bucket = { type: 'S3', config: { bucket: 'a', endpoint: '127.0.0.1:1', access_key: 'a', secret_key: secret } }

    for (const loaded of [
      load(memoryFiles({ 'p.yml': job })),
      load(memoryFiles({ 'p.yml': 'scrape_config_files: [jobs.yml]', 'jobs.yml': job })),
      loadAlertmanagerConfig('a.yml', { ...routes, mode: 'fallback' }).config,
      parseObjstoreConfig(JSON.stringify(bucket), 'b.yml'),
    ])
      expect(suggested(loaded)).toEqual(names)
  })

  it('names the variables of a file that is never expanded', () => {
    const files = { 'p.yml': 'scrape_config_files: [jobs.yml]', 'jobs.yml': jobs('bearer_token: ${env:A}${env:B}') }
    expect(suggested(load(memoryFiles(files)))).toEqual(['A', 'B'])
  })

  it('does not examine inserted values, and knows which of them are secrets', () => {
    const files = { 'p.yml': jobs('bearer_token: ${env:A}', 'metrics_path: ${env:B}') }
    expect(load(memoryFiles(files, { A: '$HUNTER', B: '/' })).variables).toEqual({
      warnings: [],
      secretNames: ['A'],
    })
  })

  it('has the right position at each reload', () => {
    const changed = memoryFiles({ 'p.yml': jobs('scheme: http', 'bearer_token: $A') })
    const reloaded = load(changed, load(memoryFiles({ 'p.yml': jobs('scheme: http') })))

    expect(reloaded.warnings).toEqual([expect.stringContaining('p.yml:5:19: scrape_configs[1].bearer_token')])
    expect(load(changed, reloaded).warnings).toEqual(reloaded.warnings)
  })
})

it("lets nodes compare the Alertmanager's variables, without changing the digest that older nodes know", () => {
  const digestsWith = (key, expandsEnv = true) => {
    vi.stubEnv('KEY', key)
    return routeDigests(Buffer.from('routing_key: ${env:KEY}'), expandsEnv)
  }
  const nodes = [digestsWith('a'), digestsWith('a'), digestsWith('b'), digestsWith('a', false)]

  expect(new Set(nodes.map(({ routesDigest }) => routesDigest)).size).toBe(1)
  expect(new Set(nodes.map(({ routeVariablesDigest }) => routeVariablesDigest)).size).toBe(3)
})

describe('the fallback copy', () => {
  function newServer() {
    const { path, remove } = temporaryDirectory()
    onTestFinished(remove)
    const file = join(path, 'p.yml')
    writeFileSync(file, jobs('scrape_interval: ${env:INTERVAL}'))

    const start = (interval) => {
      vi.stubEnv('INTERVAL', interval)
      const files = fallbackFiles(path, 'copy', { error() {} })
      const config = files.loadFirst(() => load(files, undefined, file) ?? expect.unreachable('invalid'))
      files.applied()
      return { files, intervalMs: config.scrapeJobs[0].options.intervalMs, reload: () => load(files, config, file) }
    }
    return { file, copy: join(path, 'copy.json'), start }
  }

  it.each(['30', undefined])('replaces the value %s at each start, but not in a reload', (invalid) => {
    const { start } = newServer()
    // This reload reuses the job, whose variable must still be saved
    const first = start('15s')
    first.reload()
    first.files.applied()

    expect(start(invalid).intervalMs).toBe(15_000)
    expect(start(invalid).reload()).toBe(null)
    expect(start('30s').intervalMs).toBe(30_000)
  })

  it('keeps the current variables if only a file is invalid, also with a copy of 0.7', () => {
    const { file, copy, start } = newServer()
    start('15s')
    writeFileSync(file, 'typo:')
    expect(start('20s').intervalMs).toBe(20_000)

    writeFileSync(copy, JSON.stringify({ ...JSON.parse(readFileSync(copy, 'utf8')), variables: undefined }))
    expect(() => start('30')).toThrow('invalid')
    expect(start('25s').intervalMs).toBe(25_000)
  })
})
