// What a backup has besides samples, from the files of several nodes. Saved documents are in
// test/sim/saved-documents.quick.test.ts.
import { expect, it } from 'vitest'
import { splitDelimited } from '../../../protocols/alertmanager/delimited.ts'
import { decodeNotification, encodeNotification } from '../../../protocols/alertmanager/notification.ts'
import { msToNs } from '../../../protocols/alertmanager/timestamp.ts'
import { readPushedText } from '../../../protocols/exposition/families.ts'
import { AlertIdentity } from '../../../src/alerting/alertmanager/alerts/alert.ts'
import { acknowledgementDraft } from '../../../src/alerting/alertmanager/muting/acknowledgements.ts'
import { utf8Bytes } from '../../../src/core/base/bytes.ts'
import { seededRng } from '../../../src/core/base/rng.ts'
import { mergeState } from '../../../src/cli/tool/backup-state.ts'
import { restoreBackup } from '../../../src/cli/tool/restore-backup.ts'
import { directoryOf } from '../../../src/core/ports/disk.ts'
import { simulatedClock } from '../../../src/core/ports/simulated/clock.ts'
import { simulatedDisk } from '../../../src/core/ports/simulated/disk.ts'
import { readGroups, writeGroups } from '../../../src/ingest/pushgateway/persistence.ts'
import { PushStore } from '../../../src/ingest/pushgateway/store.ts'
import { noVersions, versionsAfter } from '../../../src/ingest/pushgateway/versions.ts'
import { copyState } from '../../../src/server/storage/backup-state.ts'
import { draft, openSilences } from '../../support/alertmanager/shared-state.ts'
import { writeBlock } from '../../support/tsdb/blocks.ts'

/** Backs up nodes with these sources, and restores them to /restored. */
async function restore(disk, nodes, nowMs = 0) {
  const parts = nodes.map((_, i) => `/parts/${i}`)
  for (const [i, sources] of nodes.entries())
    copyState({ disk, dataDirectory: `/${i}`, alertmanagerDirectory: '', ...sources }, parts[i])
  mergeState(disk, parts, '/backup')
  await restoreBackup('/backup', '/restored', { disk, progress() {}, nowMs })
}

it.each([
  ['alertmanager/alerts', '/elsewhere/alerts'],
  ['rule-state/records', '/1/rule-state/records'],
])('restores the complete entries of %s of all nodes that have the file', async (file, second) => {
  const disk = simulatedDisk(seededRng(1))
  for (const [path, bytes] of Object.entries({ [`/0/${file}`]: [1, 7, 5, 0], [second]: [2, 8, 9] })) {
    disk.makeDirectory(directoryOf(path))
    disk.write(path, Uint8Array.from(bytes))
  }
  await restore(disk, [{}, { alertmanagerDirectory: '/elsewhere' }, {}])
  expect([...disk.read(`/restored/${file}`)]).toEqual([1, 7, 2, 8, 9])
})

it.each([
  [30, false],
  [90, true],
])('after a restore %d minutes later, alerts that still fire are due again: %s', async (minutes, isDue) => {
  const disk = simulatedDisk(seededRng(1))
  const takenMs = 1.7e12
  const firing = BigUint64Array.of(7n)
  const sent = {
    groupKey: 'g',
    receiver: { groupName: 'r', integration: 'webhook', index: 0 },
    firing,
    resolved: new BigUint64Array(),
    data: {},
  }
  for (const path of ['/0/alertmanager', '/backup']) disk.makeDirectory(path)
  disk.write(
    '/0/alertmanager/nflog',
    encodeNotification({ ...sent, sentAtNs: msToNs(takenMs), expiresAtNs: msToNs(2 * takenMs) }),
  )
  writeBlock(disk, '/backup', [{ labels: { __name__: 'up' }, samples: [[takenMs, 0]] }])
  await restore(disk, [{}], takenMs + minutes * 60_000)
  const entries = []
  splitDelimited(disk.read('/restored/alertmanager/nflog'), ({ message }) => entries.push(decodeNotification(message)))
  expect(entries.map((entry) => [entry.firing, entry.sentAtNs < msToNs(takenMs - 120 * 3_600_000)])).toEqual([
    [firing, isDue],
  ])
})

it.each([
  [30, ['ann', 'test']],
  [90, ['test']],
])('after a restore %d minutes later, the silences of %j are active', async (minutes, authors) => {
  const disk = simulatedDisk(seededRng(1))
  const clock = simulatedClock(1.7e12)
  const alert = { identity: new AlertIdentity(['alertname', 'Down']), latestStartMs: 0 }
  const endsAtMs = 1.8e12
  const original = openSilences(clock)
  const restored = openSilences(clock)
  await original.set(acknowledgementDraft(alert, { name: 'ann', note: '', endsAtMs }))
  await original.set(draft(clock, { endsAtMs }))
  for (const path of ['/0/alertmanager', '/backup']) disk.makeDirectory(path)
  disk.write('/0/alertmanager/silences', original.encode())
  writeBlock(disk, '/backup', [{ labels: { __name__: 'up' }, samples: [[clock.nowMs(), 0]] }])
  await clock.advance(minutes * 60_000)
  await restore(disk, [{}], clock.nowMs())
  for (const state of [original.encode(), disk.read('/restored/alertmanager/silences')]) restored.merge(state, false)
  expect(restored.matching(alert.identity.labels).map(({ createdBy }) => createdBy)).toEqual(authors)
})

/**
 * The state of a node that has received only these changes: the time, the kind of change, the job, and the name of a
 * metric.
 */
function pushedTo(node, changes) {
  const store = new PushStore(() => null, true)
  const versions = new Map()
  for (const [timeMs, kind, job, name] of changes) {
    const labels = new Map([['job', job]])
    if (kind === 'deleted') store.delete(labels)
    else store.push(labels, readPushedText(utf8Bytes(`${name} 1\n`)), kind === 'replaced', timeMs)
    versions.set(
      job,
      versionsAfter(versions.get(job) ?? noVersions(labels), name ? { kind, names: [name] } : { kind }, timeMs, node),
    )
  }
  return { pushedGroups: writeGroups(store.groups, [...versions.values()]) }
}

it.each([false, true])(
  'merges the pushed groups of nodes that have missed changes; in reverse: %s',
  async (isReversed) => {
    const disk = simulatedDisk(seededRng(1))
    const nodes = [
    pushedTo(1, [[1, 'added', 'deleted', 'a'], [1, 'added', 'replaced', 'a'], [1, 'added', 'added', 'a']]),
    pushedTo(2, [[2, 'deleted', 'deleted'], [2, 'replaced', 'replaced', 'b'], [2, 'added', 'added', 'b']]),
  ] // prettier-ignore
    await restore(disk, isReversed ? nodes.toReversed() : nodes)
    const { groups } = readGroups(disk.read('/restored/pushgateway/metrics'))
    const names = groups.map(({ labels, families }) => [labels.get('job'), [...families.keys()]])
    expect(Object.fromEntries(names)).toEqual({ replaced: ['b'], added: ['a', 'b'] })
  },
)
