import { expect, test } from 'vitest'
import { firing, hiveOf } from '../../../support/alertmanager/embedded-hive.ts'

const states = ({ nodes }) => nodes.map(({ alertmanager }) => alertmanager.deliveries.list()[0])
const failing = (hive) => states(hive).map(({ isFailing }) => isFailing)

test('all nodes show a failing receiver, also after a restart, until a test on one of them succeeds', async () => {
  const hive = await hiveOf(3)
  hive.pager.accepts = () => false
  hive.post(hive.nodes[0], 50)
  await hive.clock.advance(300_000)
  expect(failing(hive)).toEqual([true, true, true])

  hive.crash(hive.nodes[0])
  await hive.start(hive.nodes[0])
  await hive.clock.advance(10_000)
  expect(new Set(states(hive).map(({ failure }) => failure.sinceMs)).size).toBe(1)

  hive.pager.accepts = () => true
  const alert = { labels: {}, annotations: {}, isResolved: false }
  const tested = hive.nodes[2].alertmanager.testReceiver(null, { receiver: 'r', integration: null, alert })
  await hive.clock.advance(1_000)
  expect(await tested).toEqual([{ integration: 'webhook[0]', error: null }])
  expect(failing(hive)).toEqual([false, false, false])
  expect(states(hive).map(({ lastSuccess }) => lastSuccess.isTest)).toEqual([true, true, true])
})

test.each([400, 503])('a receiver is not failing if one node gets %i, and the next one delivers', async (status) => {
  const hive = await hiveOf(2)
  Object.assign(hive.pager, { accepts: (from) => from !== 'n0', refusal: status })
  hive.post(hive.nodes[0], 3_600)
  await hive.clock.advance(900_000)
  expect(hive.pager.pages).toEqual(firing)
  expect(states(hive).map(({ failure }) => failure)).toEqual([null, null])
})

test('a receiver that answers 503 is failing once its notification is given up', async () => {
  const hive = await hiveOf(1)
  Object.assign(hive.pager, { accepts: () => false, refusal: 503 })
  hive.post(hive.nodes[0], 3_600)
  await hive.clock.advance(20_000)
  expect(states(hive)).toMatchObject([{ isFailing: false, failure: { hasGivenUp: false } }])
  await hive.clock.advance(60_000)
  expect(states(hive)).toMatchObject([{ isFailing: true, failure: { hasGivenUp: true } }])
})
