// Changes of a server's configuration, one after the other: before the start, while it runs, and after its end.
import { expect, it } from 'vitest'
import { silentLogger } from '../../../src/core/base/logger.ts'
import { MetricsRegistry } from '../../../src/core/base/metrics.ts'
import { notices } from '../../../src/web/api/prometheus/notifications.ts'
import { simulatedClock } from '../../../src/core/ports/simulated/clock.ts'
import { ConfigurationInUse } from '../../../src/server/prometheus/configuration-in-use.ts'

const files = (name) => ({ name, config: { ruleFiles: [], scrapeConfigFiles: [] }, files: [], warnings: [] })

function configuration() {
  const clock = simulatedClock(5_000)
  const done = []
  const shown = new Set()
  const next = { read: () => files('second') }
  const inUse = new ConfigurationInUse({
    loaded: files('first'),
    *read(before) {
      yield
      return next.read(before)
    },
    apply: async ({ effective }, before) => {
      await clock.sleep(10)
      done.push(`${before.name} becomes ${effective.name}`)
    },
    applyJobsAndRules: async ({ name }) => void done.push(`follow ${name}`),
    file: 'prometheus.yml',
    clock,
    metrics: new MetricsRegistry(),
    notifications: { add: (notice) => shown.add(notice), remove: (notice) => shown.delete(notice) },
    logger: silentLogger,
  })
  return { inUse, clock, done, shown, next }
}

it('makes changes in their order, and none before the start', async () => {
  const { inUse, clock, done } = configuration()
  const reloads = [inUse.reload(), inUse.reload()]
  void inUse.apply()
  await clock.advance(100)
  expect(done).toEqual(['first becomes first'])
  expect([inUse.appliedMs, inUse.isReloaded]).toEqual([5_010, true])
  inUse.begin()
  await clock.advance(100)
  await Promise.all(reloads)
  expect(done.slice(1)).toEqual(['first becomes second', 'second becomes second'])
})

it('stays as it is where files are wrong, and says so until they are right', async () => {
  const { inUse, clock, shown, next } = configuration()
  const read = next.read
  next.read = () => {
    throw new Error('line 3 is wrong')
  }
  inUse.begin()
  await expect(inUse.reload()).rejects.toThrow('line 3 is wrong')
  expect([inUse.effective.name, inUse.isReloaded, [...shown]]).toEqual(['first', false, [notices.reloadFailed]])
  next.read = read
  const reload = inUse.reload()
  await clock.advance(100)
  await reload
  expect([inUse.effective.name, inUse.isReloaded, shown.size]).toEqual(['second', true, 0])
})

it('refuses to reload when the server ends, also where it was asked before', async () => {
  const { inUse } = configuration()
  const before = inUse.reload()
  inUse.end()
  await expect(before).rejects.toMatchObject({ code: 'UNAVAILABLE' })
  await expect(inUse.reload()).rejects.toMatchObject({ code: 'UNAVAILABLE' })
})

it('adds what Kubernetes has to the configuration of the files', async () => {
  const { inUse, clock, done } = configuration()
  let jobs = 0
  let onChange = null
  inUse.followMonitors((_, changed) => {
    onChange = changed
    return {
      status: () => ({ jobs }),
      stop: () => (jobs = -1),
      inherit: () => {},
      addTo: ({ name }) => files(`${name}+${jobs}`),
    }
  })
  inUse.begin()
  jobs = 2
  await onChange()
  expect([inUse.effective.name, inUse.monitors()]).toEqual(['first+2', { jobs: 2 }])
  const reload = inUse.reload()
  await clock.advance(100)
  await reload
  inUse.end()
  await onChange()
  expect(done).toEqual(['follow first+2', 'first becomes second+2'])
  expect(jobs).toBe(-1)
})
