import { expect, it } from 'vitest'
import { loadConfig } from '../../../src/config/prometheus-config.ts'
import { printProblem } from '../../../src/core/schema/problem.ts'

const config = '# café\rscrape_configs:\r- job_name: café\r  static_configs: [{targets: ["a:1",\r"b:1"]}]\r'
const load = (bytes: Uint8Array) => loadConfig('p.yml', { readFile: () => bytes, glob: () => [], env: () => undefined })

it('a configuration counts as it is saved: other line ends and UTF-16 with a mark', () => {
  for (const bytes of [
    Buffer.from(config),
    Buffer.from(`\ufeff${config}`),
    Buffer.from(`\ufeff${config.replaceAll('\r', '\r\n')}`, 'utf16le'),
  ]) {
    const { config: loaded } = load(bytes)
    expect(loaded!.scrapeJobs.map(({ options }) => options.jobName)).toEqual(['café'])
  }
})

it('bytes of a legacy code page are a problem with a place, not other text', () => {
  expect(load(Buffer.from(config, 'latin1')).problems.map(printProblem)).toEqual([
    'p.yml:1:6: invalid UTF-8 (byte 0xe9): save the file as UTF-8',
  ])
})

it('UTF-16 without a mark names the cause', () => {
  expect(load(Buffer.from(config.replaceAll('é', 'e'), 'utf16le')).problems.map(printProblem)).toEqual([
    'p.yml:1:2: yaml: control characters are not allowed: is this UTF-16 without a byte-order mark?',
  ])
})
