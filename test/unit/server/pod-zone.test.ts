// The zone of a pod: from its own label, or from that of its machine.
import { expect, it } from 'vitest'
import { silentLogger } from '../../../src/core/base/logger.ts'
import { seededRng } from '../../../src/core/base/rng.ts'
import { utf8Bytes } from '../../../src/core/base/bytes.ts'
import { simulatedClock } from '../../../src/core/ports/simulated/clock.ts'
import { simulatedDisk } from '../../../src/core/ports/simulated/disk.ts'
import { simulatedNetwork } from '../../../src/core/ports/simulated/http.ts'
import { podZone } from '../../../src/server/hive/pod-zone.ts'

const onMachine = { PROMHIVE_POD_ZONE: '', PROMHIVE_KUBERNETES_NODE: 'm1' }

it.each([
  ['outside Kubernetes', {}, null, ''],
  ['a labelled pod needs no permission', { ...onMachine, PROMHIVE_POD_ZONE: 'east' }, null, 'east'],
  ['a labelled machine', onMachine, { 'topology.kubernetes.io/zone': 'west' }, 'west'],
  ['a cluster without zones', onMachine, {}, ''],
  ['no permission', onMachine, null, null],
])('%s', async (_, environment, labels, expected) => {
  const clock = simulatedClock(0)
  const network = simulatedNetwork(clock, seededRng(1))
  const body = utf8Bytes(JSON.stringify({ metadata: { labels } }))
  network.serve('api', ({ url }) =>
    labels !== null && url.pathname === '/api/v1/nodes/m1' ? { status: 200, body } : { status: 403 },
  )
  const disk = simulatedDisk(seededRng(1))
  const kubeconfig = {
    'current-context': 'c',
    contexts: [{ name: 'c', context: { cluster: 'c' } }],
    clusters: [{ name: 'c', cluster: { server: 'http://api' } }],
  }
  disk.write('/kubeconfig', utf8Bytes(JSON.stringify(kubeconfig)))
  const zone = podZone('/kubeconfig', { disk, http: network.http('pod'), environment, logger: silentLogger })
  await clock.advance(1_000)
  expect(await zone).toBe(expected)
})
