// A month without a false blind spot, on a server and on a hive. Each day has some ordinary events, and every third day
// a real fault, which lasts for hours.
//
// A real month would take hours to simulate, because of its scrapes and of the timers that run each second. So one
// lookback stands for an hour, and all configured times are in proportion to it. The server has the default lookback,
// and thus runs for 60 hours. Failovers and restarts keep their real lengths.
//
//   DAYS  of the month (30)
import { it, onTestFinished } from 'vitest'
import { Estate } from '../support/blind-spots/estate.ts'
import { Month } from '../support/blind-spots/month.ts'

const days = Number(process.env['DAYS'] ?? 30)
/** In lookbacks. */
const day = 24
const downtime = 'the servers are down for long'

it.each([
  { name: 'a server', isHive: false, lookbackMs: 300_000 },
  { name: 'a hive', isHive: true, lookbackMs: 21_000 },
])('$name has a quiet month', { timeout: 3_600_000 }, async ({ isHive, lookbackMs }) => {
  const dayMs = day * lookbackMs
  const estate = new Estate({ isHive, lookbackMs, expectAfter: 2, intervalsPerLookback: 3, retentionMs: 15 * dayMs })
  onTestFinished(() => estate.world.end())
  const month = new Month(estate)
  const { [downtime]: longDowntime, ...events } = month.events(day)
  const ordinary = Object.entries(events)
  const faults = Object.entries(month.faults())
  const elapsedDays = (): number => estate.world.clock.monotonicMs() / dayMs

  estate.start()
  await month.expectQuiet('the start', 4)
  for (let today = 0, turn = 0; today < days; today++) {
    for (let i = 0; i < 2; i++) await month.liveEvent(...ordinary[turn++ % ordinary.length])
    if (today % 3 === 0) await month.liveFault(...faults[(today / 3) % faults.length], 4)
    if (today === Math.floor(days / 2)) await month.liveEvent(downtime, longDowntime)
    await month.expectQuiet(`day ${today}`, (today + 1 - elapsedDays()) * day)
  }
})
