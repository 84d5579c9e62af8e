import { expect, it } from 'vitest'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { AlertQueue } from '../../../../src/alerting/notifier/alert-queue.ts'

it('keeps the newest alerts in order, like an array', () => {
  const queue = new AlertQueue(150)
  const rng = seededRng(1)
  const model = []
  for (let step = 0; step < 60; step++) {
    const added = Array.from({ length: rng.below(200) }, (_, i) => `${step}.${i}`)
    const dropped = model.splice(0, model.push(...added) - 150)
    const count = rng.below(150)
    expect([queue.add(added), queue.take(count).join(), queue.length]).toEqual([
      dropped.length,
      model.splice(0, count).join(),
      model.length,
    ])
  }
})

// Each alert is its tenant, its name and a number
it.each([
  ['bX1 aX1 aX2', 'bX1 aX1 aX2'],
  ['bX1 aX1 aX2 aX3 aX4', 'bX1 aX2 aX3 aX4'],
  ['aY1 aX1 aX2 aX3 bX1', 'aY1 aX2 aX3 bX1'],
  ['aX1 aX2 aX3 bX1 bX2 bX3 bX4', 'aX2 aX3 bX3 bX4'],
])('of %s, four places keep %s', (added, kept) => {
  const queue = new AlertQueue(4, () => 'team')
  const alerts = added.split(' ').map((id) => ({ id, labels: ['alertname', id[1], 'team', id[0]] }))
  expect(queue.add(alerts.slice(0, 2)) + queue.add(alerts.slice(2))).toBe(Math.max(0, alerts.length - 4))
  expect(queue.take(9).map(({ id }) => id)).toEqual(kept.split(' '))
})
