// Months of checks with everything that a report must cope with, as blocks and as the plain list of what happened. The
// history spans the last two clock changes in Berlin, so it has 150 days or more. All times are whole seconds.
import { seededRng } from '../../../src/core/base/rng.ts'
import { compareLabels, labelsFromObject } from '../../../src/core/model/labels.ts'
import { SampleColumns } from '../../../src/core/model/samples.ts'
import { staleHigh, staleLow } from '../../../src/core/model/staleness.ts'
import { nodeDisk } from '../../../src/core/ports/node/disk.ts'
import { newCompaction } from '../../../src/storage/tsdb/block/meta.ts'
import { ulidFrom } from '../../../src/storage/tsdb/block/ulid.ts'
import { BlockWriter } from '../../../src/storage/tsdb/block/writer.ts'
import { encodeChunks } from '../../../src/storage/tsdb/chunks/encode.ts'

export const timezone = 'Europe/Berlin'
const [minute, hour, day] = [60, 3_600, 86_400]

type LabelSet = Record<string, string>
/** `result` is null if the check could not run, or the target has ended. */
export type Check = { at: number; interval: number; result: 0 | 1 | null; labels: LabelSet }
export type Mark = { labels: LabelSet; start: number; end: number }
export type GeneratedTarget = {
  name: string
  kind: string
  checks: Check[]
  marks: Mark[]
  /** Whether it stores its interval, as Prometheus and release 0.11 do not. */
  recordsInterval: boolean
  /** `until` is the time of the rename. */
  former?: { labels: LabelSet; until: number }
}

/** From five days before the last clock change but one, to five days after the last that is a week old. */
function lastClockChanges(): { start: number; end: number } {
  const format = new Intl.DateTimeFormat('en', { timeZone: timezone, timeZoneName: 'longOffset' })
  const offsetAt = (seconds: number) => format.format(seconds * 1000).split('GMT')[1]
  const changes: number[] = []
  for (let at = (Math.floor(Date.now() / 1000 / day) - 7) * day; changes.length < 2; at -= day) {
    if (offsetAt(at) !== offsetAt(at - day)) changes.push(at)
  }
  return { start: changes[1] - 5 * day, end: changes[0] + 5 * day }
}

export function generateHistory(seed = 1) {
  const rng = seededRng(seed)
  const { start, end } = lastClockChanges()
  const on = (days: number) => start + Math.round(days * day)
  const rangesOf = (count: number, lengthMax: number) =>
    Array.from({ length: count }, () => {
      const from = start + rng.below(end - start)
      return { start: from, end: from + 1 + rng.below(lengthMax) }
    })
  const isIn = (ranges, at: number) => ranges.some((range) => range.start <= at && at < range.end)
  // The server was off once on every fourth day, and once for two days
  const serverOff = Array.from({ length: 35 }, (_, i) => ({
    start: on(4 * i + 1.3),
    end: on(4 * i + 1.3) + rng.below(3 * hour),
  }))
  serverOff.push({ start: on(141.5), end: on(143.5) })

  /** Each phase lasts until the next. One without labels ends the target with a staleness marker. */
  function target(name: string, kind: string, phases, more: Partial<GeneratedTarget> = {}): GeneratedTarget {
    // One outage spans the first clock change, and one the end of a slice that reports read
    const outages = [
      ...rangesOf(40, 10 * minute),
      ...rangesOf(6, 9 * hour),
      { start: on(3.9), end: on(4.4) },
      { start: on(44), end: on(46) },
    ]
    const cannotRun = kind === 'site' ? rangesOf(5, hour) : []
    const checks: Check[] = []
    for (const [i, { from, interval, labels }] of phases.entries()) {
      if (labels === undefined)
        checks.push({ ...checks.at(-1)!, at: checks.at(-1)!.at + checks.at(-1)!.interval, result: null })
      for (let at = from; labels !== undefined && at < (phases[i + 1]?.from ?? end); at += interval) {
        if (!isIn(serverOff, at))
          checks.push({ at, interval, labels, result: isIn(cannotRun, at) ? null : isIn(outages, at) ? 0 : 1 })
      }
    }
    const { job, instance } = checks.at(-1)!.labels
    // Marks cover parts of outages, and overlap each other
    const marks = [outages[40], outages[41], outages[41], outages.at(-1)!].map((outage) => {
      const from = outage.start - hour + rng.below(2 * hour)
      return { labels: { job, instance }, start: from, end: from + 1 + rng.below(4 * hour) }
    })
    const isOfItsTime = (mark: Mark) => mark.start < checks.at(-1)!.at
    return { name, kind, checks, marks: marks.filter(isOfItsTime), recordsInterval: true, ...more }
  }

  const check = (instance: string, more = {}) => ({ job: 'checks', instance, ...more })
  const shop = check('https://shop.example.org')
  const targets = [
    target(
      '=shop, "new"',
      'site',
      [
        { from: start + 7, interval: 120, labels: shop },
        { from: on(50) + 3, interval: 120, labels: check('=shop, "new"', { team: 'sales' }) },
      ],
      { former: { labels: shop, until: on(50) } },
    ),
    // Another target takes the name that the shop had
    target('https://shop.example.org', 'site', [{ from: on(60), interval: 300, labels: shop }], { marks: [] }),
    target('api', 'site', [
      { from: start + 11, interval: 300, labels: check('api', { team: 'core' }) },
      { from: on(20) + 1, interval: 15, labels: check('api', { team: 'core' }) },
      { from: on(23) + 100, interval: 600, labels: check('api', { team: 'core' }) },
      { from: on(70) + 5, interval: 600, labels: check('api', { team: 'platform' }) },
    ]),
    target(
      'db-1:9100',
      'machine',
      [
        { from: start + 29, interval: 300, labels: { job: 'node', instance: 'db-1:9100' } },
        { from: on(80) + 29, interval: 60, labels: { job: 'node', instance: 'db-1:9100' } },
        { from: on(100) + 17, interval: 900, labels: { job: 'node', instance: 'db-1:9100' } },
      ],
      { recordsInterval: false },
    ),
    target(
      'https://old.example.org',
      'probe',
      [
        { from: on(10) + 2, interval: 180, labels: { job: 'blackbox', instance: 'https://old.example.org' } },
        { from: on(95) },
      ],
      { recordsInterval: false },
    ),
  ]
  return { start, end, targets }
}
export type History = ReturnType<typeof generateHistory>

/** The samples that a server stores for a check. Null is a staleness marker. */
function samplesOf({ kind, recordsInterval, former }: GeneratedTarget, { at, interval, result, labels }: Check) {
  if (kind === 'machine') return [['up', labels, result]] as const
  const samples: (readonly [string, LabelSet, number | null])[] = [
    ['probe_success', labels, result],
    ['up', labels, 1],
  ]
  if (kind === 'site') samples.push(['promhive_check_info', { ...labels, kind: 'http' }, 1])
  if (kind === 'site' && result === 0) samples.push(['promhive_check_cause', { ...labels, cause: 'timeout' }, 1])
  if (recordsInterval) samples.push(['promhive_target_interval_seconds', labels, interval])
  if (former !== undefined && at > former.until) {
    const names = { change: '1', former_job: former.labels['job'], former_instance: former.labels['instance'] }
    samples.push(['promhive_target_former_name_timestamp_seconds', { ...labels, ...names }, former.until])
  }
  return samples
}

/** Writes the checks in [start, end) as blocks of about three weeks. */
export function writeBlocks(directory: string, { start, end, targets }: History): void {
  const disk = nodeDisk()
  disk.makeDirectory(directory)
  for (let from = start; from < end; from += 486 * hour) {
    const to = Math.min(from + 486 * hour, end)
    const series = new Map<string, SampleColumns>()
    for (const target of targets) {
      for (const check of target.checks.filter(({ at }) => at >= from && at < to)) {
        for (const [name, labels, value] of samplesOf(target, check)) {
          const columns = series.getOrInsertComputed(
            JSON.stringify({ __name__: name, ...labels }),
            () => new SampleColumns(),
          )
          columns.push(check.at * 1000, value ?? 0)
          if (value === null) columns.bits.set([staleLow, staleHigh], 2 * (columns.length - 1))
        }
      }
    }

    const writer = new BlockWriter(disk, directory, ulidFrom(from * 1000, `${start} ${end}`))
    const rows = Array.from(series, ([key, columns]) => ({ labels: labelsFromObject(JSON.parse(key)), columns }))
    for (const { labels, columns } of rows.sort((a, b) => compareLabels(a.labels, b.labels)))
      writer.add(labels, encodeChunks(columns))
    writer.finish({ minTime: from * 1000, maxTime: to * 1000, compaction: newCompaction(writer.ulid), shard: null })
  }
}
