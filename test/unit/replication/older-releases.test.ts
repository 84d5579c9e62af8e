// Messages as the first release with hives sends them.
import { expect, it } from 'vitest'
import { currentResponse } from '../../../src/replication/older-releases/peer-responses.ts'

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
