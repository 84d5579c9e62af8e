// What a storage passes on to its backups, and what it concludes about the origin of its own samples.
import { expect, it, vi } from 'vitest'
import { seededRng } from '../../../../src/core/base/rng.ts'
import {
  inheritDeletions,
  noteRunWithoutBucket,
  noteStart,
  originOf,
  unknownOriginOf,
} from '../../../../src/storage/data-directory/origin.ts'
import {
  noIdentity,
  readIdentityFile,
  writeIdentityFile,
} from '../../../../src/storage/bucket/identity/identity-file.ts'
import { makeDurableDirectory } from '../../../../src/core/ports/disk.ts'
import { simulatedDisk } from '../../../../src/core/ports/simulated/disk.ts'
import { readOrigin, writeOrigin } from '../../../../src/storage/shards/shared/origin-file.ts'
import { loggerInto } from '../../../support/observed.ts'
import { afterPowerCut } from '../../../support/storage/disk-checks.ts'

const history = '/data/promhive/history'
const labels = ['site', 'a']
const deletions = [{ id: 'd', matchers: [], bucket: '/bucket' }]

function start({ identity, origin }) {
  const disk = simulatedDisk(seededRng(1))
  const lines = []
  const logger = loggerInto(lines)
  makeDurableDirectory(disk, origin ? '/data' : history)
  if (identity) writeIdentityFile(disk, history, { ...noIdentity, ...identity })
  if (origin) writeOrigin(disk, '/data/promhive', { labels: [], deletions: [], ...origin })
  return {
    disk,
    dataDirectory: '/data',
    clock: { nowMs: () => 900 },
    lines,
    logger,
    stored: () => readOrigin(afterPowerCut(disk), '/data', logger),
  }
}

it.each([
  [{}, null],
  [{ identity: { labels, id: 'id', renewedMs: 100 } }, { labels, id: 'id', takenMs: 900 }],
  [{ identity: { id: 'i', renewedMs: 100, startedMs: 200 } }, { id: 'i', takenMs: 100 }],
  [{ identity: { id: 'i', renewedMs: 100, startedMs: 200, tokens: ['t'] } }, { id: 'i', takenMs: 200 }],
  [{ identity: { id: 'i', startedMs: 200 } }, { id: 'i', takenMs: 200 }],
  [{ origin: { id: 'i', deletions } }, { id: 'i', deletions }],
  [{ origin: { labels, deletions } }, { labels, deletions: [{ ...deletions[0], owner: labels, isInherited: true }] }],
])('a storage with %j passes on %j', async (given, origin) => {
  expect(await originOf(start(given), { requestAll: async () => [] })).toEqual(
    origin && { labels: [], id: '', takenMs: 900, deletions: [], ...origin },
  )
})

it.each([
  { name: 'not noted without a claim', given: { identity: {} }, startedMs: 0 },
  { name: 'kept once it is noted', given: { identity: { renewedMs: 1, startedMs: 2 } }, startedMs: 2 },
  { name: 'noted for a restored backup', given: { origin: { labels, takenMs: 1 } }, startedMs: 900 },
])('the first start since a claim is $name', ({ given, startedMs }) => {
  const files = start(given)
  noteStart(files, 900, files.logger)
  expect(readIdentityFile(afterPowerCut(files.disk), history).value).toMatchObject({ startedMs })
})

it.each([
  {
    name: 'samples in a hive is unknown until settled',
    identity: {},
    hasSamples: true,
    isInHive: true,
    isUnknown: true,
  },
  {
    name: 'an empty lone server is unknown until settled',
    identity: {},
    hasSamples: false,
    isInHive: false,
    isUnknown: true,
  },
  { name: 'an empty node is known', identity: {}, hasSamples: false, isInHive: true, isUnknown: false },
  { name: 'a storage with labels is known', identity: { labels }, hasSamples: true, isInHive: false, isUnknown: false },
  {
    name: 'a storage with a renewed claim is known',
    identity: { renewedMs: 1 },
    hasSamples: true,
    isInHive: false,
    isUnknown: false,
  },
])('the origin of $name', ({ identity, hasSamples, isInHive, isUnknown }) => {
  const files = start({ identity })
  const isRemembered = () => afterPowerCut(files.disk).exists(`${history}/unknown-origin`)
  const unknown = unknownOriginOf(files, { hasSamples, isInHive, isAlone: !isInHive })
  expect([unknown !== null, isRemembered()]).toEqual([isUnknown, isUnknown])
  unknown?.settle()
  expect(isRemembered()).toBe(false)
})

it.each([
  [{}, 'new'],
  [{ id: 'old' }, 'old'],
  [{ labels }, undefined],
])('without a bucket, the origin %j gets the id %s', (origin, id) => {
  const files = start({ origin: { ...origin, deletions } })
  noteRunWithoutBucket(files, 'new', files.logger)
  expect([files.stored().id, files.stored().deletions]).toEqual([id, deletions])
})

it.each([
  ['durable', [], 0],
  ['pending', deletions, 0],
  ['failed', deletions, 1],
])('forgets inherited deletions only if the log has them: %s', async (outcome, left, warnings) => {
  const files = start({ origin: { deletions } })
  const appendDeletion = vi.fn(() => (outcome === 'failed' ? Promise.reject(new Error('broken')) : Promise.resolve()))
  await inheritDeletions(
    files,
    { appendDeletion, barrier: async () => ({ pending: outcome === 'pending' }) },
    files.logger,
  )
  expect(appendDeletion.mock.calls).toMatchObject([[{ request: { id: 'd' } }]])
  expect([files.stored().deletions, files.lines.length]).toEqual([left, warnings])
})

it.each([undefined, {}])('does not wait for the log with the origin %j', async (origin) => {
  const files = start({ origin })
  const barrier = vi.fn()
  await inheritDeletions(files, { barrier }, files.logger)
  expect(barrier).not.toHaveBeenCalled()
})
