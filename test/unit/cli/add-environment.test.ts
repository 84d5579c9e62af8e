// `promhive add` reads prometheus.yml as a server with --config.expand-env does.
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, expect, it, onTestFinished, vi } from 'vitest'
import { targetContext } from '../../../src/cli/add/context.ts'
import { findInstallation } from '../../../src/cli/init/installation.ts'
import { listTargets } from '../../../src/server/targets/mod.ts'
import { temporaryDirectory } from '../../support/processes.ts'

afterEach(() => vi.unstubAllEnvs())

async function addressesWith(job) {
  const { path, remove } = temporaryDirectory()
  onTestFinished(remove)
  writeFileSync(join(path, 'prometheus.yml'), JSON.stringify({ scrape_configs: [{ job_name: 'a', ...job }] }))

  const files = { readFile: readFileSync, glob: () => [] }
  return (await listTargets(targetContext(findInstallation(path, files, 'config.file'), files, 'read'))).map(
    ({ address }) => address,
  )
}

it('replaces variables even if the file is valid without them', async () => {
  vi.stubEnv('SHOP', 'shop')
  expect(await addressesWith({ static_configs: [{ targets: ['${env:SHOP}:${env:UNSET:-80}'] }] })).toEqual(['shop:80'])
})

it('works without a password that only the server has', async () => {
  expect(await addressesWith({ bearer_token: '${env:UNSET}', static_configs: [{ targets: ['shop:80'] }] })).toEqual([
    'shop:80',
  ])
})

it('names a variable without which the file is invalid', async () => {
  await expect(addressesWith({ scrape_interval: '${env:UNSET}' })).rejects.toThrow('UNSET is not set')
})
