// Whether a pod that ends comes back: what a StatefulSet says.
import { expect, it } from 'vitest'
import { silentLogger } from '../../../src/core/base/logger.ts'
import { seededRng } from '../../../src/core/base/rng.ts'
import { utf8Bytes } from '../../../src/core/base/bytes.ts'
import { simulatedClock } from '../../../src/core/ports/simulated/clock.ts'
import { simulatedDisk } from '../../../src/core/ports/simulated/disk.ts'
import { simulatedNetwork } from '../../../src/core/ports/simulated/http.ts'
import { isScaledAway } from '../../../src/server/hive/scale-down.ts'

it.each([
  ['p-2', { spec: { replicas: 1 } }, true],
  ['p-1', { spec: { replicas: 1 } }, true],
  ['p-0', { spec: { replicas: 1 } }, false],
  ['p-1', { spec: { replicas: 3 } }, false],
  ['p-1', { spec: { replicas: 0 } }, false],
  ['p-1', { metadata: { deletionTimestamp: 'now' }, spec: { replicas: 1 } }, false],
  ['p-1', null, false],
  ['host', { spec: { replicas: 1 } }, false],
])('%s of %j: %s', async (pod, answer, expected) => {
  const clock = simulatedClock(0)
  const network = simulatedNetwork(clock, seededRng(1))
  const asked: string[] = []
  network.serve('api', ({ url }) => {
    asked.push(url.pathname)
    return answer === null ? { status: 403 } : { status: 200, body: utf8Bytes(JSON.stringify(answer)) }
  })
  const disk = simulatedDisk(seededRng(1))
  const kubeconfig = {
    'current-context': 'c',
    contexts: [{ name: 'c', context: { cluster: 'c' } }],
    clusters: [{ name: 'c', cluster: { server: 'http://api' } }],
  }
  disk.write('/kubeconfig', utf8Bytes(JSON.stringify(kubeconfig)))
  const parts = { disk, http: network.http('pod'), environment: {}, logger: silentLogger }
  const scaled = isScaledAway('monitoring/p', pod, '/kubeconfig', parts)
  await clock.advance(1_000)
  expect(await scaled).toBe(expected)
  if (pod !== 'host') expect(asked).toEqual(['/apis/apps/v1/namespaces/monitoring/statefulsets/p'])
})
