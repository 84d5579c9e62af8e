// When a node declares itself slow, and when the others take its work.
import { describe, expect, it } from 'vitest'
import { SlowNodes } from '../../../actors/membership/slow-nodes.ts'
import { silentLogger } from '../../../src/core/base/logger.ts'

const quickMs = 10
const slowMs = 4_000

/** A hive with one node for each duration of a sync. The first node is number 1. */
function hiveOf(syncsMs) {
  let nowMs = 0
  const clock = { nowMs: () => nowMs, monotonicMs: () => nowMs }
  const nodes = syncsMs.map((syncMs, i) => ({ number: i + 1, state: 'member', syncMs }))
  for (const node of nodes) {
    Object.assign(node, { table: { nodes }, isAlive: (number) => !nodes[number - 1].isDown })
    node.detector = new SlowNodes(node, () => node.syncMs, clock, silentLogger)
  }

  function exchangeHeartbeats() {
    for (const { number, detector, hasNoReport } of nodes) {
      const latency = hasNoReport ? undefined : detector.report()
      for (const receiver of nodes) receiver.detector.noteHeartbeat({ number, latency })
    }
  }

  /** Runs checks, and returns the part that the first node then declares slow. */
  function check(count, { syncMs = nodes[0].syncMs, everyMs = 1_000 } = {}) {
    nodes[0].syncMs = syncMs
    for (let i = 0; i < count; i++) {
      nowMs += everyMs
      exchangeHeartbeats()
      for (const { detector } of nodes) detector.poll()
    }
    return nodes[0].detector.report().slow
  }

  function minutesToRecover() {
    check(10, { syncMs: slowMs })
    let minutes = 1
    while (minutes < 100 && check(1, { syncMs: quickMs, everyMs: 60_000 }) !== undefined) minutes++
    return minutes
  }

  return { nodes, check, minutesToRecover }
}

describe('a node', () => {
  it.each([
    { name: 'is not slow with syncs of a second', syncsMs: [1_000, quickMs, quickMs], part: undefined },
    { name: 'is slow with longer syncs', syncsMs: [1_001, quickMs, quickMs], part: 'disk' },
    { name: 'is not slow at four times the others', syncsMs: [2_000, 500, 500], part: undefined },
    { name: 'is slow above four times the others', syncsMs: [2_001, 500, 500], part: 'disk' },
    { name: 'is not slow if only a minority is quick', syncsMs: [slowMs, slowMs, quickMs], part: undefined },
    { name: 'is never slow in a hive of two', syncsMs: [slowMs, quickMs], part: undefined },
  ])('$name', ({ syncsMs, part }) => {
    expect(hiveOf(syncsMs).check(10)).toBe(part)
  })

  it('knows at once that its disk is slow, also in a hive of two', () => {
    expect(hiveOf([1_001, 1_000]).nodes.map(({ detector }) => detector.isDiskSlow)).toEqual([true, false])
  })

  it('needs ten slow checks in a row, so a quick one starts the count again', () => {
    const { check } = hiveOf([slowMs, quickMs, quickMs])
    expect(check(9)).toBeUndefined()

    check(1, { syncMs: quickMs })
    expect(check(9, { syncMs: slowMs })).toBeUndefined()
    expect(check(1)).toBe('disk')
  })

  it('does not judge itself while it is partitioned', () => {
    const { nodes, check } = hiveOf([slowMs, quickMs, quickMs])
    nodes[0].isPartitioned = true
    expect(check(10)).toBeUndefined()
  })

  it('recovers only at a quick check, two minutes after it was last slow', () => {
    const { check } = hiveOf([slowMs, quickMs, quickMs])
    check(20)

    expect(check(1, { syncMs: quickMs, everyMs: 119_999 })).toBe('disk')
    expect(check(1, { syncMs: slowMs })).toBe('disk')
    expect(check(1, { syncMs: quickMs })).toBeUndefined()
  })

  it('takes twice as long to recover after each relapse, until an hour passes without one', () => {
    const { check, minutesToRecover } = hiveOf([slowMs, quickMs, quickMs])
    expect(Array.from({ length: 7 }, minutesToRecover)).toEqual([2, 4, 8, 16, 32, 60, 60])

    // The ten slow checks complete the hour
    check(1, { everyMs: 3_590_000 })
    expect(minutesToRecover()).toBe(2)
  })

  it('echoes only the heartbeats of other live nodes', () => {
    const { nodes, check } = hiveOf([quickMs, quickMs, quickMs])
    nodes[1].isDown = true

    for (let i = 0; i < 3; i++) {
      check(1)
      expect(nodes[0].detector.report().echo.node).toBe(3)
    }
  })
})

it.each([
  { name: 'both hand over their work', lastNode: {}, relieved: [2, 3] },
  { name: 'one keeps its work if another node is down', lastNode: { isDown: true }, relieved: [2] },
  { name: 'one keeps its work if another node is draining', lastNode: { state: 'draining' }, relieved: [2] },
  { name: 'both keep their work beside a node without a report', lastNode: { hasNoReport: true }, relieved: [] },
])('with two slow nodes of five, $name', ({ lastNode, relieved }) => {
  const { nodes, check } = hiveOf([quickMs, slowMs, slowMs, quickMs, quickMs])
  check(10)

  Object.assign(nodes.at(-1), lastNode)
  check(1)
  expect([1, 2, 3, 4, 5].filter((number) => nodes[0].detector.partOf(number) === 'disk')).toEqual(relieved)
})

it('gives work back to a recovering node when another of three becomes slow', () => {
  const { nodes, check } = hiveOf([slowMs, quickMs, quickMs])
  const relieved = () => [1, 2, 3].filter((number) => nodes[2].detector.partOf(number) === 'disk')
  check(11)
  check(5, { syncMs: quickMs })
  expect(relieved()).toEqual([1])

  nodes[1].syncMs = slowMs
  check(11)
  expect(relieved()).toEqual([2])
})
