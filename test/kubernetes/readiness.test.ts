// A hive's pods wait for their replicas, but that must never leave the Service without pods.
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { small } from '../support/kubernetes/helm.ts'
import { Installation, patiently, skipped, stepMs } from '../support/kubernetes/installation.ts'

const pods = ['promhive-0', 'promhive-1', 'promhive-2']

describe.skipIf(skipped)(`pods become ready ${skipped}`, { timeout: stepMs }, () => {
  const installation = new Installation()
  const hasSamples = () => expect.poll(() => installation.query('up[1h]'), patiently).not.toEqual([])

  async function replace(...names) {
    await installation.kubectl(`delete pod ${names.join(' ')}`)
    await installation.ready(...pods)
  }

  beforeAll(() => installation.deploy({ ...small, hive: { enabled: true }, server: { replicaCount: 3 } }), stepMs)
  afterAll(() => installation.remove(), stepMs)

  it('in a first installation, without a crash', async () => {
    for (const pod of pods)
      expect((await installation.object(`pod/${pod}`)).status.containerStatuses).toMatchObject([{ restartCount: 0 }])
    await hasSamples()
  })

  it('after a restart of all', async () => {
    await replace('--all')
    await hasSamples()
  })

  it('without NATS', async () => {
    await installation.kubectl('scale statefulset promhive-nats --replicas=0')
    await installation.kubectl('wait --for=delete pod --selector=app.kubernetes.io/component=nats --timeout=2m')
    await replace(...pods)
    await installation.kubectl('scale statefulset promhive-nats --replicas=3')
    await installation.ready('promhive-nats-0', 'promhive-nats-1', 'promhive-nats-2')
    await hasSamples()
  })

  it('when both replicas of some shards are gone', async () => {
    await installation.kubectl('delete pvc data-promhive-1 data-promhive-2 --wait=false')
    await replace('promhive-1', 'promhive-2')
    // Queries that need the lost samples fail by default
    const targetsUp = () => installation.get('services/promhive:9090', '/api/v1/query?query=up&partial_response=true')
    await expect.poll(async () => (await targetsUp()).data.result, patiently).not.toEqual([])
  })
})
