// Messages as the first release with hives sends them.
import { expect, it } from 'vitest'
import { currentHeartbeat, knowsOfJoin, sharesByChecksum } from '../../../actors/membership/older-nodes.ts'
import { currentResponse } from '../../../src/replication/older-releases/peer-responses.ts'

it('completes an old heartbeat, and leaves a current one as it is', () => {
  const old = currentHeartbeat({ number: 2, wallMs: 5, configuration: 'a' })
  expect(old).toMatchObject({ checksum: 'a', firsts: [], trustedMs: 0, revision: 0 })
  expect([sharesByChecksum(old), knowsOfJoin(old, 9)]).toEqual([true, true])
  const sent = { number: 2, wallMs: 5, configuration: 'a', checksum: '', firsts: [1], trustedMs: 3, revision: 8 }
  expect(currentHeartbeat(sent)).toEqual(sent)
  expect([sharesByChecksum(sent), knowsOfJoin(sent, 8), knowsOfJoin(sent, 9)]).toEqual([false, true, false])
})

it.each([
  [
    { kind: 'look', shards: [3] },
    { isCutOff: false, ends: [7], table: null },
    { ends: [7], acked: [0], isSure: [false], places: [] },
  ],
  [{ kind: 'copy' }, { copy: 'a', files: [] }, { copy: 'a', until: 0 }],
  [{ kind: 'copy' }, { copy: 'a', files: [], until: 4 }, { until: 4 }],
  [{ kind: 'early' }, null, []],
  [{ kind: 'snapshot' }, null, []],
])('completes the response to %j', (request, response, expected) => {
  expect(currentResponse(2, request, response)).toMatchObject(expected)
})

it.each(['window', 'gossip', 'verify', 'pushgateway'])('fails the unknown request %s', (kind) => {
  expect(() => currentResponse(2, { kind, step: 'digests' }, undefined)).toThrow(
    expect.objectContaining({ code: 'UNAVAILABLE' }),
  )
})
