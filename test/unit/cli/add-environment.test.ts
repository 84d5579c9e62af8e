// `promhive add` reads prometheus.yml as a server with --config.expand-env does.
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, expect, it, onTestFinished, vi } from 'vitest'
import { TargetFiles } from '../../../src/cli/add/target-files.ts'
import { temporaryDirectory } from '../../support/processes.ts'

afterEach(() => vi.unstubAllEnvs())

function addressesWith(job) {
  const { path, remove } = temporaryDirectory()
  onTestFinished(remove)
  writeFileSync(join(path, 'prometheus.yml'), JSON.stringify({ scrape_configs: [{ job_name: 'a', ...job }] }))

  return new TargetFiles(path, { readFile: readFileSync, glob: () => [] }).list().map(({ address }) => address)
}

it('replaces variables even if the file is valid without them', () => {
  vi.stubEnv('SHOP', 'shop')
  expect(addressesWith({ static_configs: [{ targets: ['${env:SHOP}:${env:UNSET:-80}'] }] })).toEqual(['shop:80'])
})

it('works without a password that only the server has', () => {
  expect(addressesWith({ bearer_token: '${env:UNSET}', static_configs: [{ targets: ['shop:80'] }] })).toEqual([
    'shop:80',
  ])
})

it('names a variable without which the file is invalid', () => {
  expect(() => addressesWith({ scrape_interval: '${env:UNSET}' })).toThrow('UNSET is not set')
})
