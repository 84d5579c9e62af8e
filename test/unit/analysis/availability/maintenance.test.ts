// Maintenance windows: which targets they cover, how they follow real silences and schedules, and their limit.
import { expect, it } from 'vitest'
import { acknowledgementAnnotation } from '../../../../protocols/http/acknowledgements.ts'
import { maintenanceLimits } from '../../../../protocols/http/availability/maintenance.ts'
import { occurrenceId } from '../../../../protocols/http/schedules.ts'
import { readMatchers } from '../../../../src/alerting/alertmanager/matching/matchers.ts'
import { covers, outageAlertNames } from '../../../../src/analysis/availability/maintenance/coverage.ts'
import { ownOutageRules } from '../../../../src/analysis/availability/maintenance/outage-rules.ts'
import { SilenceRecorder } from '../../../../src/analysis/availability/maintenance/silence-recorder.ts'
import { MaintenanceStore } from '../../../../src/analysis/availability/maintenance/store.ts'
import { builtInRules } from '../../../../src/config/built-in-rules/table.ts'
import { silentLogger } from '../../../../src/core/base/logger.ts'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { labelsFromObject } from '../../../../src/core/model/labels.ts'
import { promisesOnly, simulatedClock } from '../../../../src/core/ports/simulated/clock.ts'
import { simulatedDisk } from '../../../../src/core/ports/simulated/disk.ts'
import { dayMs, openSchedulingPeer, scheduleDraft } from '../../../support/alertmanager/schedules.ts'
import { draft, hourMs } from '../../../support/alertmanager/shared-state.ts'

/** A Saturday. */
const startMs = Date.UTC(2027, 0, 2)
const marked = { promhive_maintenance: 'true' }
const ownRule = (name, expr) => ({ kind: 'alert', name, expr, labels: ['severity', 'page'], annotations: [] })
const labelling = {
  externalLabels: ['cluster', 'prod'],
  outageRules: ownOutageRules([
    { labels: [], rules: [ownRule('InstanceDown', 'up{job="node"} == 0'), ownRule('FewUp', 'sum(up) < 1')] },
  ]),
}

async function begin() {
  const clock = simulatedClock(startMs, promisesOnly())
  const disk = simulatedDisk(seededRng(1))
  const openStore = (path = '/data/shared/maintenance.json') =>
    new MaintenanceStore({ clock, disk, logger: silentLogger, path })
  const store = openStore()
  const { silences, schedules } = await openSchedulingPeer(clock)
  const record = (records) => new SilenceRecorder({ silences, records, clock, labelling: () => labelling })
  record(store.records)
  /** The windows in hours since the start. */
  const hours = async (of = store) => {
    await clock.advance(0)
    return of.list(-Infinity, Infinity).map((one) => [(one.startMs - startMs) / hourMs, (one.endMs - startMs) / hourMs])
  }
  const edit = (id, change) => silences.set({ ...silences.get(id), ...change })
  return { clock, store, openStore, record, silences, schedules, hours, edit }
}

const site = { kind: 'site', labels: labelsFromObject({ job: 'checks', instance: 'shop', team: 'web' }) }
const machine = { kind: 'machine', labels: labelsFromObject({ job: 'node', instance: 'db:9100', machine: 'db' }) }

it.each([
  ['instance="shop"', [site]],
  ['machine="db"', [machine]],
  ['team=~"web|ops"', [site]],
  ['job=~".+", team!="web"', [machine]],
  ['alertname="SiteDown"', [site]],
  ['alertname=~".*Down"', [site, machine]],
  ['alertname="DiskAlmostFull", machine="db"', []],
  ['machine="db", alertname!="TargetDown", alertname!="InstanceDown"', []],
  ['severity="critical"', [site, machine]],
  ['severity="warning"', []],
  ['alertname="SiteDown", severity="warning"', []],
  ['alertname="SiteDown", instance="shop", severity="warning", cluster="prod"', [site]],
  ['alertname="SiteDown", instance="shop", tenant="other"', []],
  ['cluster="staging"', []],
  ['alertname="InstanceDown", severity="page"', [machine]],
  ['alertname="FewUp"', []],
])('%s covers the targets whose outage it would mute', async (text, expected) => {
  const { clock, silences, store, hours } = await begin()
  await silences.set(draft(clock, { matcherSets: [readMatchers(text, 'fallback').matchers], annotations: marked }))
  await hours()
  const [window] = store.list(-Infinity, Infinity)
  expect([site, machine].filter((target) => covers(window, target))).toEqual(expected)
})

it('knows the built-in alerts for outages', () => {
  const rules = builtInRules({ downAfterMs: 300_000, scrapeIntervalMs: 15_000, diskPercent: 90, jobs: new Set() })
  const names = rules.filter((rule) => rule.annotations?.promhive_target_down === 'true').map(({ name }) => name)
  expect(new Set(Object.values(outageAlertNames).flat())).toEqual(new Set([...names, 'CronJobFailed']))
})

it('follows a silence that is extended, given other matchers and ended, and outlives it', async () => {
  const { clock, silences, hours, edit, openStore, store } = await begin()
  await silences.set(draft(clock, { comment: 'maintenance, but not marked' }))
  const id = await silences.set(draft(clock, { annotations: { promhive_public_text: 'New disks' } }))
  expect(await hours()).toEqual([[0, 1]])

  // This client drops annotations
  await edit(id, { endsAtMs: startMs + 5 * hourMs, annotations: {} })
  expect(await hours()).toEqual([[0, 5]])
  await clock.advance(2 * hourMs)
  const next = await edit(id, { matcherSets: [[{ name: 'instance', kind: '=', value: 'shop' }]] })
  await clock.advance(hourMs)
  await silences.expire(next)
  await clock.advance(30 * dayMs)

  expect([silences.get(id), await hours(openStore())]).toEqual([null, [[0, 2], [2, 3]]]) // prettier-ignore
  expect(store.list(-Infinity, Infinity).map(({ publicText }) => publicText)).toEqual(['New disks', 'New disks'])
})

it('follows a silence that is marked later, unmarked and marked again', async () => {
  const { clock, silences, hours, edit } = await begin()
  const id = await silences.set(draft(clock))
  for (const [mark, expected] of [['true', [[0, 1]]], ['false', []], ['true', [[0, 1]]]]) {
    await edit(id, { annotations: { promhive_maintenance: mark } })
    expect(await hours()).toEqual(expected)
  } // prettier-ignore
})

it('records the windows of a schedule, as they are skipped, extended and ended', async () => {
  const { clock, schedules, hours, edit } = await begin()
  await schedules.add(scheduleDraft({ annotations: { promhive_maintenance: 'false' } }))
  const { id, next } = await schedules.add(scheduleDraft({ cron: '0 2 * * *' }))
  expect(await hours()).toEqual([[2, 4]])

  await clock.advance(3 * hourMs)
  await edit(next[0].silenceId, { endsAtMs: startMs + 6 * hourMs })
  await schedules.skip(id, { kind: 'day', day: '2027-01-03' })
  await clock.advance(2 * dayMs)
  await schedules.end(id)
  expect(await hours()).toEqual([[2, 3], [3, 6], [50, 51]]) // prettier-ignore
})

it('never takes an acknowledgement for maintenance', async () => {
  const { clock, silences, hours } = await begin()
  const comment = 'Acknowledged (alert 5ef77f1f8a3ecaa4, firing since 2026-01-02T03:04:05.000Z)'
  const annotations = { ...marked, [acknowledgementAnnotation]: '5ef77f1f8a3ecaa4 1767323045000' }
  await silences.set(draft(clock, { comment, annotations }))
  expect(await hours()).toEqual([])
})

it.each([
  [{ promhive_maintenance: 'yes' }, 'must be true or false'],
  [{ promhive_maintenance: 'false', promhive_public_text: 'x' }, 'only maintenance can have a public text'],
  [{ promhive_public_text: 'x'.repeat(301) }, 'exceeds 300 characters'],
])('refuses the annotations %j', async (annotations, message) => {
  const { clock, silences, schedules } = await begin()
  await expect(silences.set(draft(clock, { annotations }))).rejects.toThrow(message)
  await expect(schedules.add(scheduleDraft({ annotations }))).rejects.toThrow(message)
})

it('agrees between nodes in any order, and keeps a window unmarked although its silence changes', async () => {
  const { clock, silences, store, hours, edit, openStore, record } = await begin()
  const states = []
  const [first, second] = [0, 1].map(() => silences.set(draft(clock, { annotations: marked })))
  const keep = async () => states.push((await hours(), store.records.encode()))
  await keep()
  store.records.put([{ ...store.records.get(await first), unmarked: { author: 'ann', reason: 'real', atMs: startMs } }])
  await keep()
  for (const id of [await first, await second]) await edit(id, { endsAtMs: startMs + 2 * hourMs })
  const late = openStore(null)
  record(late.records)
  states.push(late.records.encode())

  for (const order of [states, states.toReversed()]) {
    const node = openStore(null)
    for (const state of order) node.records.merge(state)
    expect(await hours(node)).toEqual([[0, 2]])
  }
})

it('at the limit, removes only the oldest windows of the largest schedule, and says so', async () => {
  const { clock, silences, store, hours } = await begin()
  const id = await silences.set(draft(clock, { annotations: marked }))
  await hours()
  const { windowsMax } = maintenanceLimits
  const frequent = Array.from({ length: windowsMax + 47 }, (_, i) => {
    const fromMs = startMs + (i + 1) * hourMs
    const times = { startMs: fromMs, endMs: fromMs + 1 }
    return { ...store.records.get(id), ...times, id: occurrenceId('1f0c2a9e-77b1-8c3d-9a10-000000000000', fromMs) }
  })
  store.records.put(frequent.slice(0, 100))
  expect(store.warnings(0)).toEqual([])

  store.records.put(frequent)
  const windows = await hours()
  expect([windows.length, windows[0][0], windows[1][0]]).toEqual([windowsMax, 0, 49])
  expect(store.warnings(startMs)).toEqual([expect.stringContaining('maintenance before 2027-01-04')])
  expect(store.warnings(startMs + 3 * dayMs)).toEqual([])
})
