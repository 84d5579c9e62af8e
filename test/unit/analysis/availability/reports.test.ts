// Which series make up a target, on samples in memory. Times are minutes since midnight, and each has a check.
import { expect, it } from 'vitest'
import { noMaintenance } from '../../../../src/analysis/availability/maintenance/window.ts'
import { AvailabilityReports } from '../../../../src/analysis/availability/reports.ts'
import type { ReportSource } from '../../../../src/analysis/availability/source.ts'
import { Cancel } from '../../../../src/core/base/cancel.ts'
import { PromhiveError } from '../../../../src/core/base/errors.ts'
import { labelsFromObject, labelValue } from '../../../../src/core/model/labels.ts'
import { compileMatchers } from '../../../../src/core/model/matching.ts'
import { runsOfSamples } from '../../../../src/core/model/runs/sample-runs.ts'

const midnightMs = Date.parse('2027-01-09T00:00:00Z')
const at = (minute: number) => midnightMs + minute * 60_000
const now = 600
const caller = { scope: null, cancellation: new Cancel() }

/** Has samples in [from, to), and a staleness marker at `to`, unless that is now. */
function series(name: string, labels: object, from: number, to: number, valueAt = (_minute: number) => 1) {
  const samples = Array.from({ length: to - from }, (_, i) => [at(from + i), valueAt(from + i)])
  return {
    labels: labelsFromObject({ __name__: name, job: 'checks', ...labels }),
    samples: to < now ? [...samples, [at(to), NaN]] : samples,
  }
}
const downIn = (from: number, to: number) => (minute: number) => Number(minute < from || minute >= to)
const probe = (labels: object, from = 0, to = now, valueAt = downIn(0, 0)) =>
  series('probe_success', labels, from, to, valueAt)

function configured(labels, more = {}) {
  const formerNames = Object.entries(more['former'] ?? {}).map(([instance, minute]) => ({
    job: 'checks',
    instance,
    machine: '',
    untilMs: at(minute as number),
  }))
  return {
    labels: labelsFromObject({ job: 'checks', ...labels }),
    address: '',
    kind: 'site',
    objectivePercent: null,
    formerNames,
    ...more,
  }
}

function reportsOf(
  stored: ReturnType<typeof series>[],
  targets: object[] = [],
  more: Partial<ReportSource> = {},
  windows: object[] = [],
) {
  const select = (selector, { startMs, endMs }) => {
    const matchers = compileMatchers(selector)
    return stored
      .filter(({ labels }) => matchers.every((matcher) => matcher.matches(labelValue(labels, matcher.name))))
      .map(({ labels, samples }) => ({ labels, samples: samples.filter(([ms]) => ms >= startMs && ms < endMs) }))
      .filter(({ samples }) => samples.length > 0)
  }
  const selectAll = (selectors, range) => selectors.flatMap((selector) => select(selector, range))
  const source = {
    configured: targets,
    exporterSignals: [{ metric: 'nginx_up', alert: 'NginxDown' }],
    isHive: false,
    replicaLabels: ['replica'],
    tenantLabel: '',
    series: async (selectors, range) => selectAll(selectors, range).map(({ labels }) => labels),
    liveSeries: async (selectors, range) =>
      selectAll(selectors, range).flatMap(({ labels, samples }) => (Number.isNaN(samples.at(-1)[1]) ? [] : [labels])),
    async runs(selector, range, runsMax = Infinity) {
      const found = select(selector, range)
      // Makes reports divide their batches
      if (found.length > 1 && runsMax < Infinity) throw new PromhiveError('TOO_LARGE', 'too many runs')
      return found.map(({ labels, samples }) => {
        const [times, values] = [0, 1].map((column) => Float64Array.from(samples, (sample) => sample[column]))
        return { labels, runs: runsOfSamples({ times, values, length: samples.length }) }
      })
    },
    incidents: async () => [],
    pause: async () => {},
    warnings: () => [],
    ...more,
  } as ReportSource
  const keptHistory = { command: () => null }
  return new AvailabilityReports({
    nowMs: () => at(now),
    openSource: () => source,
    maintenance: { ...noMaintenance, list: () => windows as never },
    keptHistory,
  })
}

/** Each target as `name team: up/down`, in minutes. */
async function check(reports: AvailabilityReports, request = {}) {
  const { report } = await reports.report({ period: { days: 1 }, ...request }, caller)
  return report.targets.map(({ name, team, isRemoved, total }) => {
    const title = [name, team, isRemoved ? 'removed' : ''].filter(Boolean).join(' ')
    return `${title}: ${total.upMs / 60_000}/${total.downMs / 60_000}`
  })
}

it('follows renames, and finds a target by a former name or its address', async () => {
  const stored = [
    probe({ instance: 'a' }, 0, 101, downIn(90, 101)),
    probe({ instance: 'b' }, 100, 200),
    probe({ instance: 'c' }, 200),
  ]
  const reports = reportsOf(stored, [
    configured({ instance: 'c' }, { former: { a: 100, b: 200 }, address: 'https://c/' }),
  ])
  for (const targets of [undefined, ['a'], ['b'], ['c'], ['https://c']])
    expect(await check(reports, { targets })).toEqual(['c: 590/10'])
  expect(await check(reports, { period: { since: '2027-01-09', until: '2027-01-09T01:00:00Z' } })).toEqual(['c: 60/0'])
})

it('follows the rename of a machine that was removed later, and finds it by either name', async () => {
  const [web1, web2] = ['web1', 'web2'].map((machine) => ({ instance: `${machine}:9100`, machine }))
  const record = { ...web2, change: '1', former_job: 'checks', former_instance: 'web1:9100' }
  const reports = reportsOf([
    series('up', web1, 0, 100, downIn(10, 20)),
    series('up', web2, 100, 200),
    series('promhive_target_former_name_timestamp_seconds', record, 100, 200, () => at(100) / 1000),
  ])
  for (const targets of [undefined, ['web1'], ['web2'], ['web1:9100']])
    expect(await check(reports, { targets })).toEqual(['web2:9100 removed: 190/10'])
})

it('does not give the history of a name to the target that takes it', async () => {
  const stored = [probe({ instance: 'a' }, 0, now, downIn(100, now)), probe({ instance: 'b' }, 100)]
  const reports = reportsOf(stored, [
    configured({ instance: 'a' }),
    configured({ instance: 'b' }, { former: { a: 100 } }),
  ])
  expect(await check(reports)).toEqual(['a: 0/500', 'b: 600/0'])
  expect(await check(reports, { targets: ['a'] })).toEqual(['a: 0/500'])
})

it('does not let the target that takes a name divide the outage of the renamed one', async () => {
  const [old, taken] = [probe({ instance: 'a' }, 0, 100, downIn(90, now)), probe({ instance: 'a' }, 101)]
  const stored = [
    { ...old, samples: [...old.samples, ...taken.samples] },
    probe({ instance: 'b' }, 100, now, downIn(0, 110)),
  ]
  const reports = reportsOf(stored, [
    configured({ instance: 'a' }),
    configured({ instance: 'b' }, { former: { a: 100.5 } }),
  ])
  expect(await check(reports)).toEqual(['a: 499/0', 'b: 580/20'])
})

it('divides an old name between two targets at the staleness marker', async () => {
  // The rename takes effect after one more check, and another target takes the name 15 s later
  const [old, taken] = [probe({ instance: 'a' }, 0, 101, downIn(100, now)), probe({ instance: 'a' }, 100.5, 200.5)]
  const samples = [...old.samples.with(-1, [at(100.25), NaN]), ...taken.samples]
  const intervals = series('promhive_target_interval_seconds', { instance: 'a' }, 0, 202, () => 60)
  const stored = [{ ...old, samples }, intervals, probe({ instance: 'b' }, 101)]
  const targets = [configured({ instance: 'a' }), configured({ instance: 'b' }, { former: { a: 99.75 } })]
  expect(await check(reportsOf(stored, targets))).toEqual(['a: 100/0', 'b: 599/1'])
})

it('keeps apart targets that one server has checked side by side, however briefly', async () => {
  for (const label of ['site', 'team']) {
    const stored = [probe({ instance: 'a', [label]: '1' }, 0, 101), probe({ instance: 'a', [label]: '2' }, 99.5, 600.5)]
    expect(await check(reportsOf(stored)), label).toHaveLength(2)
    expect(await check(reportsOf(stored, [], { isHive: true })), label).toHaveLength(1)
  }
})

it('counts an exporter as down while it cannot reach its service', async () => {
  const web = { instance: 'web:9113' }
  const stored = [
    series('up', web, 0, now, downIn(100, 110)),
    series('nginx_up', { ...web, own: 'label' }, 0, 100, downIn(10, 40)),
    series('up', { instance: 'other:9113' }, 0, now),
  ]
  expect(await check(reportsOf(stored))).toEqual(['other:9113: 600/0', 'web:9113: 560/40'])

  const matcherSets = [[{ name: 'alertname', kind: '=', value: 'NginxDown' }]]
  const window = { id: '1', matcherSets, startMs: at(20), endMs: at(now), externalLabels: [], outageRules: [] }
  expect(await check(reportsOf(stored, [], {}, [window]))).toEqual(['other:9113: 600/0', 'web:9113: 560/20'])
})

it('follows a change of the team, but keeps apart what two teams have at once', async () => {
  const moved = [probe({ instance: 'a', team: 'x' }, 0, 100), probe({ instance: 'a', team: 'y' }, 100)]
  const twins = [probe({ instance: 'b', team: 'x' }), probe({ instance: 'b', team: 'y' }, 0, now, downIn(0, 5))]
  const reports = reportsOf([...moved, ...twins])
  expect(await check(reports)).toEqual(['a y: 600/0', 'b x: 600/0', 'b y: 595/5'])
  expect(await check(reports, { teams: ['y'] })).toEqual(['a y: 600/0', 'b y: 595/5'])
  expect(await check(reportsOf(moved, [], { tenantLabel: 'team' }))).toEqual(['a x removed: 100/0', 'a y: 500/0'])
})

it('keeps apart what two teams had at once, after one has removed its target', async () => {
  const ofTeam = (team: string, from: number, to = now) =>
    probe({ instance: 'a', team }, from, to, team === 'x' ? downIn(0, now) : undefined)
  const reports = reportsOf([ofTeam('x', 0, 100), ofTeam('y', 0)])
  expect(await check(reports)).toEqual(['a x removed: 0/100', 'a y: 600/0'])
  expect(await check(reports, { teams: ['y'] })).toEqual(['a y: 600/0'])
  const { report } = await reports.report({ period: { days: 1 } }, caller)
  expect(await check(reports, { targets: [report.targets[0].id] })).toEqual(['a x removed: 0/100'])

  expect(await check(reportsOf([ofTeam('x', 0, 100), ofTeam('y', 90)]))).toEqual(['a x removed: 0/100', 'a y: 510/0'])
  const bothRemoved = [ofTeam('x', 0, 100), ofTeam('y', 0, 100)]
  expect(await check(reportsOf(bothRemoved))).toEqual(['a x removed: 0/100', 'a y removed: 100/0'])

  const [start, rest] = [ofTeam('y', 0, 20), ofTeam('y', 580)]
  const takenBack = [{ ...start, samples: [...start.samples, ...rest.samples] }, ofTeam('x', 20, 580)]
  expect(await check(reportsOf(takenBack))).toEqual(['a y: 40/560'])
})

it('follows a change of another label, if one series begins as the other ends', async () => {
  const withEnv = (env: string, from: number, to = now) => probe({ instance: 'a', env }, from, to, downIn(10, 20))
  const changed = [withEnv('1', 0, 101), withEnv('2', 100, 200), withEnv('3', 205)]
  expect(await check(reportsOf(changed))).toEqual(['a: 585/10'])
  const before = { period: { since: '2027-01-09', until: '2027-01-09T01:00:00Z' } }
  expect(await check(reportsOf(changed), before)).toEqual(['a: 50/10'])

  const [start, rest] = [withEnv('1', 0, 100), withEnv('1', 200)]
  const takenBack = [{ ...start, samples: [...start.samples, ...rest.samples] }, withEnv('2', 100, 200)]
  expect(await check(reportsOf(takenBack))).toEqual(['a: 590/10'])

  expect(await check(reportsOf([withEnv('1', 0, 100), withEnv('2', 200)]))).toEqual(['a removed: 90/10', 'a: 400/0'])
  expect(await check(reportsOf(changed, [], { tenantLabel: 'env' }))).toHaveLength(3)
})

it('follows a label that is changed twice within minutes', async () => {
  const withEnv = (env: string, from: number, to = now) => probe({ instance: 'a', env }, from, to)
  const stored = [withEnv('test', 0, 100), withEnv('prdo', 100, 103), withEnv('prod', 103)]
  expect(await check(reportsOf(stored))).toEqual(['a: 600/0'])
})

it('does not join targets that ran side by side', async () => {
  const atSite = (site: string, from: number, to = now) => probe({ instance: 'a', site }, from, to)
  const overlapping = [atSite('1', 0, 110), atSite('2', 100)]
  expect(await check(reportsOf(overlapping))).toEqual(['a removed: 110/0', 'a: 500/0'])
  const restarted = (site: string, to?: number) => {
    const [before, after] = [atSite(site, 90, 98), atSite(site, 100, to)]
    return { ...before, samples: [...before.samples, ...after.samples] }
  }
  expect(await check(reportsOf([restarted('1', 102), restarted('2')]))).toEqual(['a removed: 10/0', 'a: 508/0'])
  const replacedByOne = [atSite('1', 0, 100), atSite('2', 0, 98), atSite('3', 100)]
  expect(await check(reportsOf(replacedByOne))).toEqual(['a removed: 100/0', 'a removed: 98/0', 'a: 500/0'])
})

it.each([
  ['its name', { instance: 'b' }, { former: { a: 100 } }],
  ['its team', { instance: 'a', team: 'x' }, {}],
  ['another label', { instance: 'a', env: 'prod' }, {}],
])('does not divide an outage during which a target changes %s', async (_, labels, more) => {
  const outagesIfResumedAt = async (minute: number, intervalSeconds = 60) => {
    const stored = [
      probe({ instance: 'a' }, 0, 100, downIn(90, 110)),
      probe(labels, minute, now, downIn(90, 110)),
      series('promhive_target_interval_seconds', labels, minute, now, () => intervalSeconds),
    ]
    const reports = reportsOf(stored, [configured(labels, more)])
    const { list } = await reports.outages(labels.instance, { days: 1 }, caller)
    return list.outages.map(({ startMs, endMs }) => (endMs - startMs) / 60_000)
  }
  expect(await outagesIfResumedAt(101)).toEqual([20])
  expect(await outagesIfResumedAt(105), 'after more than two intervals').toEqual([5, 10])
  expect(await outagesIfResumedAt(105, 300), 'with a longer interval').toEqual([20])
})

it('counts the servers of a pair once, and the targets of two agents twice', async () => {
  const pair = [
    probe({ instance: 'a', replica: '1' }, 0, 300, downIn(10, 20)),
    probe({ instance: 'a', replica: '2' }, 0, now, downIn(11, 21)),
  ]
  const agents = [series('up', { instance: 'b', site: '1' }, 0, now), series('up', { instance: 'b', site: '2' }, 0, 50)]
  expect(await check(reportsOf([...pair, ...agents]))).toEqual(['a: 589/11', 'b: 600/0', 'b removed: 50/0'])
})

it('does not take a dead blackbox exporter for an outage of its sites', async () => {
  const stored = [probe({ instance: 'a' }, 0, 100), series('up', { instance: 'a' }, 0, now, downIn(100, now))]
  expect(await check(reportsOf(stored, [configured({ instance: 'a' }, { kind: null })]))).toEqual(['a: 100/0'])
  expect(await check(reportsOf(stored))).toEqual(['a: 100/0'])
})

it('reports a group as down while any of its targets is', async () => {
  const reports = reportsOf([
    probe({ instance: 'a' }, 0, now, downIn(10, 20)),
    probe({ instance: 'b' }, 15, now, downIn(15, 30)),
  ])
  const request = { period: { days: 1 }, targets: ['a', 'b', 'c'], groups: [['a', 'b'], ['c']] }
  const { groups, unknownTargets } = await reports.report(request, caller)
  expect(groups.map(({ total }) => [total.upMs / 60_000, total.downMs / 60_000])).toEqual([
    [580, 20],
    [0, 0],
  ])
  expect(unknownTargets).toMatchObject([{ target: 'c' }])
})

it('takes the budget from the 30 days before the end of the period', async () => {
  const reports = reportsOf(
    [probe({ instance: 'a' }, -9_400, now, downIn(-100, -96))],
    [configured({ instance: 'a' }, { objectivePercent: 99.9 })],
  )
  const { report } = await reports.report({ period: { days: 1 } }, caller)
  // 4 of 43.2 minutes, although the target is only a week old
  expect(report.targets[0].objective).toMatchObject({ percent: 99.9, isMet: true, remainingBudget: 0.907 })
})

it('counts the runs of a cron job', async () => {
  // It is due every 100 minutes, with a grace of 10. The third run fails, the fourth is late, and two more are missing
  const reportsAt = [5, 105, 205, 350]
  const last =
    (times: number[], offset = 0) =>
    (minute: number) =>
      at(times.findLast((time) => time <= minute)! + offset) / 1000
  const job = { instance: 'backup' }
  const stored = [
    probe(job),
    series('promhive_check_last_report_timestamp_seconds', job, 5, now, last(reportsAt)),
    series('promhive_check_last_success_timestamp_seconds', job, 5, now, last([5, 105, 350])),
    series('promhive_check_deadline_timestamp_seconds', job, 5, now, last(reportsAt, 110)),
    series('promhive_check_missed_deadline_timestamp_seconds', job, 461, now, last([460, 560])),
  ]
  const { report } = await reportsOf(stored, [configured(job, { kind: 'cron' })]).report(
    { period: { days: 1 } },
    caller,
  )
  expect(report.targets[0].runs!.total).toEqual({ onTime: 2, late: 3, failed: 1 })
})

it.each([
  ['punctual', 205, { onTime: 2, late: 2, failed: 1 }],
  ['late', 194, { onTime: 1, late: 2, failed: 1 }],
])('tells a skipped run from a late one, if the next report is %s', async (_, second, total) => {
  // It is due every 100 minutes, with a grace of 10: success, silence, success, silence, failure
  const job = { instance: 'backup' }
  const reportsAt = [5, second, second + 200]
  const last =
    (times: number[], offset = 0) =>
    (minute: number) =>
      at(times.findLast((time) => time <= minute)! + offset) / 1000
  const end = second + 250
  const nextRun = (minute: number) => at(minute < second ? 195 : second + 190) / 1000
  const whileLate = (minute: number) => (minute >= second && minute <= second + 110 ? NaN : nextRun(minute))
  const stored = [
    probe(job),
    series('promhive_check_last_report_timestamp_seconds', job, 5, end, last(reportsAt)),
    series('promhive_check_last_success_timestamp_seconds', job, 5, end, last([5, second])),
    series('promhive_check_deadline_timestamp_seconds', job, 5, end, last(reportsAt, 110)),
    series('promhive_check_next_run_timestamp_seconds', job, 116, second + 200, whileLate),
  ]
  const reports = reportsOf(stored, [configured(job, { kind: 'cron' })])
  const { report } = await reports.report({ period: { days: 1 } }, caller)
  expect(report.targets[0].runs!.total).toEqual(total)
})

it('does not count a missed run again when a late job gets another grace', async () => {
  // It is due at 100, 200 and so on. At 250, its grace changes from 10 to 20
  const job = { instance: 'backup' }
  const deadline = (minute: number) => at(minute < 250 ? 110 : 120) / 1000
  const missed = (minute: number) =>
    at((minute < 250 ? [110, 210] : [220, 320, 420, 520]).findLast((time) => time < minute)!) / 1000
  const stored = [
    probe(job),
    series('promhive_check_deadline_timestamp_seconds', job, 0, now, deadline),
    series('promhive_check_missed_deadline_timestamp_seconds', job, 111, now, missed),
  ]
  const reports = reportsOf(stored, [configured(job, { kind: 'cron' })])
  const { report } = await reports.report({ period: { days: 1 } }, caller)
  expect(report.targets[0].runs!.total).toEqual({ onTime: 0, late: 5, failed: 0 })
})

it('gives each outage its causes and the incident of its alert', async () => {
  const a = { instance: 'a' }
  const stored = [
    probe(a, 0, now, (minute) => downIn(10, 20)(minute) * downIn(590, now)(minute)),
    series('promhive_check_cause', { ...a, cause: 'timeout' }, 10, 15),
    series('promhive_check_cause', { ...a, cause: 'HTTP 503' }, 15, 20),
  ]
  const incident = (id: string, alertname: string) => ({
    id,
    labels: { ...a, alertname },
    startMs: at(10),
    endMs: at(21),
  })
  const incidents = async () => [incident('slow', 'SiteSlow'), incident('down', 'SiteDown')] as never
  const { list } = await reportsOf(stored, [configured(a)], { incidents }).outages('a', { days: 1 }, caller)
  expect(list.outages).toMatchObject([
    { startMs: at(590), isOngoing: true, causes: [], incidentId: null },
    { startMs: at(10), endMs: at(20), isOngoing: false, causes: ['timeout', 'HTTP 503'], incidentId: 'down' },
  ])
})

it('suggests the names of the targets of a machine, and ids only for namesakes', async () => {
  const outagesOf = (name: string, ...labelSets: object[]) =>
    reportsOf(labelSets.map((labels) => series('up', labels, 0, now))).outages(name, { days: 1 }, caller)
  await expect(outagesOf('db1', { instance: 'db1:9100' }, { instance: 'db1:9187' })).rejects.toThrow(
    '"db1" stands for 2 targets. Did you mean db1:9100 or db1:9187?',
  )
  await expect(outagesOf('db1', { instance: 'db1:9100' }, { instance: 'db1:9100', job: 'other' })).rejects.toThrow(
    'Give the id of one',
  )
})

it('names the cause of an outage in which only the exporter responds', async () => {
  const web = { instance: 'web:9113' }
  const reports = reportsOf([
    series('up', web, 0, now, downIn(100, 110)),
    series('nginx_up', { ...web, own: 'label' }, 0, 100, downIn(10, 40)),
  ])
  const { list } = await reports.outages('web:9113', { days: 1 }, caller)
  expect(list.outages.map(({ causes }) => causes)).toEqual([[], ['service not responding']])
})
