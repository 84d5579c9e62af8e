// A month without a false blind spot, on a server and on a hive. Each day has some ordinary events, and every third day
// a real fault, which lasts for hours.
//
// The server has the default flags. The heartbeats of a hive would take hours to simulate for a month, so its days and
// all its configured times are a tenth as long. Failovers and restarts keep their real lengths.
//
//   DAYS  of the month (30)
import { it, onTestFinished } from 'vitest'
import { Estate } from '../support/blind-spots/estate.ts'
import { Month } from '../support/blind-spots/month.ts'

const days = Number(process.env['DAYS'] ?? 30)
/** In lookbacks. */
const day = 288
const downtime = 'the servers are down for long'

it('a hive has each event and each fault once', { timeout: 1_800_000 }, async () => {
  const estate = new Estate({ isHive: true, lookbackMs: 30_000, expectAfter: 2 })
  onTestFinished(() => estate.world.end())
  const month = new Month(estate)
  estate.start()
  await month.expectQuiet('the start', 4)
  for (const [name, event] of Object.entries(month.events(45))) await month.liveEvent(name, event)
  for (const [name, fault] of Object.entries(month.faults())) await month.liveFault(name, fault, 3)
})

it.each([
  { name: 'a server', isHive: false, lookbackMs: 300_000 },
  { name: 'a hive', isHive: true, lookbackMs: 30_000 },
])('$name has a quiet month', { timeout: 6 * 3_600_000 }, async ({ isHive, lookbackMs }) => {
  const dayMs = day * lookbackMs
  const estate = new Estate({ isHive, lookbackMs, expectAfter: 12, retentionMs: 15 * dayMs })
  onTestFinished(() => estate.world.end())
  const month = new Month(estate)
  const { [downtime]: longDowntime, ...events } = month.events(day)
  const ordinary = Object.entries(events)
  const faults = Object.entries(month.faults())
  const elapsedDays = (): number => estate.world.clock.monotonicMs() / dayMs

  estate.start()
  await month.expectQuiet('the start', 24)
  for (let today = 0, turn = 0; today < days; today++) {
    for (let i = 0; i < 4; i++) await month.liveEvent(...ordinary[turn++ % ordinary.length])
    if (today % 3 === 0) await month.liveFault(...faults[(today / 3) % faults.length], day / 4)
    if (today === Math.floor(days / 2)) await month.liveEvent(downtime, longDowntime)
    await month.expectQuiet(`day ${today}`, (today + 1 - elapsedDays()) * day)
  }
})
