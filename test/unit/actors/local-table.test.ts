// Saving the table blocks a node. If that made it look dead, others would take its work, and it would save again.
import { expect, it } from 'vitest'
import { LocalTable, readSavedTable, revisionsAhead } from '../../../actors/membership/local-table.ts'
import { tableFormat } from '../../../protocols/bus/cluster-table.ts'
import { silentLogger } from '../../../src/core/base/logger.ts'
import { seededRng } from '../../../src/core/base/rng.ts'
import { simulatedDisk } from '../../../src/core/ports/simulated/disk.ts'

const first = {
  format: tableFormat,
  revision: 1,
  hive: 'a'.repeat(16),
  secret: 'b'.repeat(64),
  copies: 2,
  nodes: [1, 2].map((number) => ({ number, name: `n${number}`, zone: '', address: 'http://a:1', state: 'member' })),
  rows: [{ ready: [1, 2], learning: [] }],
  work: [1, 2],
}
const roles = { rows: [{ ready: [2, 1], learning: [] }], work: [2, 2] }
const replicas = { rows: [{ ready: [2], learning: [] }] }

it.each([
  { name: 'new roles after a save of a second', change: roles, saveMs: 1_000, isSaved: true },
  { name: 'new roles after a longer save', change: roles, saveMs: 1_001, isSaved: false },
  { name: 'new roles a minute after a slow save', change: roles, saveMs: 8_000, pauseMs: 60_000, isSaved: true },
  { name: 'new roles while other syncs are slow', change: roles, saveMs: 0, isDiskSlow: true, isSaved: false },
  { name: 'new replicas on a slow disk', change: replicas, saveMs: 8_000, isDiskSlow: true, isSaved: true },
  { name: 'restored tables on a slow disk', change: { revision: revisionsAhead }, saveMs: 8_000, isSaved: true },
])('$name are saved: $isSaved', ({ change, saveMs, pauseMs = 0, isDiskSlow = false, isSaved }) => {
  let nowMs = 0
  const disk = simulatedDisk(seededRng(1))
  disk.syncDirectory = () => (nowMs += saveMs)
  const deps = { disk, clock: { monotonicMs: () => nowMs }, logger: silentLogger, path: '/table.json' }
  const local = new LocalTable({ ...deps, isDiskSlow: () => isDiskSlow }, true)

  local.learn(first)
  nowMs += pauseMs
  const second = { ...first, revision: 2, ...change }
  local.learn(second)

  expect(local.table.revision).toBe(second.revision)
  expect(readSavedTable(deps).revision).toBe(isSaved ? second.revision : first.revision)
})
