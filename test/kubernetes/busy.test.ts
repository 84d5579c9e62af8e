// A hive with the default jobs and rules, whose nodes get a tenth of a core each.
import { setTimeout as sleep } from 'node:timers/promises'
import { describe, expect, it, onTestFinished } from 'vitest'
import { mergeValues } from '../../src/config/chart/helm-values.ts'
import { Installation, skipped, stepMs } from '../support/kubernetes/installation.ts'
import { deployWithWorkload, expectNothingLost, workloadValues } from '../support/kubernetes/workload-checks.ts'

const pods = ['promhive-0', 'promhive-1', 'promhive-2']
const observedMs = 300_000

/** For a listening socket (state 0A), rx_queue counts the connections that wait to be accepted. 2382 is port 9090. */
async function acceptQueueLength(installation, pod) {
  // The pod may be restarting
  const sockets = await installation.kubectl(`exec ${pod} -- cat /proc/net/tcp /proc/net/tcp6`).catch(String)
  const found = /:2382 \S+ 0A \w+:(\w+)/.exec(sockets)
  return found === null ? [] : [parseInt(found[1], 16)]
}

describe.skipIf(skipped)(`busy nodes ${skipped}`, { timeout: stepMs }, () => {
  it('get few connections, are not killed, and keep paging', async () => {
    const installation = new Installation()
    onTestFinished(() => installation.remove(), stepMs)
    const values = mergeValues(workloadValues, { hive: { enabled: true }, server: { replicaCount: 3 } })
    await deployWithWorkload(installation, () => installation.deploy(values))
    await installation.kubectl('set resources statefulset/promhive --limits=cpu=100m --requests=cpu=100m')

    const lengths = []
    const endMs = performance.now() + observedMs
    while (performance.now() < endMs) {
      for (const pod of pods) lengths.push(...(await acceptQueueLength(installation, pod)))
      await sleep(5_000)
    }
    console.log(`waiting connections: ${lengths.join(' ')}`)
    expect(lengths.length).toBeGreaterThan(10)
    expect.soft(Math.max(...lengths)).toBeLessThan(100)
    expect(await installation.kubectl('get events')).not.toMatch(/failed \w+ probe, will be restarted/)

    await installation.kubectl('rollout status statefulset promhive --timeout=5m')
    await expectNothingLost(installation, pods)
  })
})
