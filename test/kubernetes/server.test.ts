// The life of a default installation, under writes and outages. Each test continues from the one before.
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { mergeValues } from '../../src/config/chart/helm-values.ts'
import { Installation, patiently, previousImage, skipped, stepMs } from '../support/kubernetes/installation.ts'
import {
  deployWithWorkload,
  expectNoFalseAlerts,
  expectNothingLost,
  workloadValues,
} from '../support/kubernetes/workload-checks.ts'
import { releases } from '../support/releases.ts'

describe.skipIf(skipped)(`one server ${skipped}`, { timeout: stepMs }, () => {
  const installation = new Installation()
  const deploy = (values) => installation.deploy(mergeValues(workloadValues, values))
  // The short range leaves out the series of pods that have been replaced
  const reloadsSuccessful = () =>
    installation.values('last_over_time({__name__=~"(prometheus|alertmanager)_config_last_reload_successful"}[45s])')

  const install = () => (previousImage ? installation.deployEarlier(releases.at(-1), workloadValues) : deploy({}))
  beforeAll(() => deployWithWorkload(installation, install), stepMs)
  afterAll(() => installation.remove(), stepMs)

  it.skipIf(!previousImage)('is upgraded from the last release', async () => {
    await installation.upgrade()
    await expectNothingLost(installation, ['promhive-0'])
  })

  it('refuses a route without its receiver', async () => {
    const values = { alertmanager: { config: { receivers: [{ name: 'team' }] } } }
    await expect(deploy(values)).rejects.toThrow('names the receiver "default"')
  })

  it('reports a wrong configuration and keeps paging, also after a restart', async () => {
    await deploy({ extraConfig: { typo: 1 }, alertmanager: { config: { route: { group_wait: 'soon' } } } })
    await expect.poll(reloadsSuccessful, patiently).toEqual([0, 0])
    await installation.restart('promhive', 'promhive-alertmanager')
    await expectNothingLost(installation, ['promhive-0'])

    await deploy({})
    await expect.poll(reloadsSuccessful, patiently).toEqual([1, 1])
  })

  it('becomes a hive in two steps', async () => {
    const hive = (replicaCount) => ({ hive: { enabled: true }, server: { replicaCount } })
    await expect(deploy(hive(3))).rejects.toThrow('must run as a hive before other pods start')
    await deploy(hive(1))
    await deploy(hive(3))
    await expect(deploy({})).rejects.toThrow('cannot start alone')
    await expectNothingLost(installation, ['promhive-0', 'promhive-1', 'promhive-2'])
  })

  it('has no false alerts afterwards', () => expectNoFalseAlerts(installation))
})
