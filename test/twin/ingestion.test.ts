// Promhive and a real Prometheus get the same drawn scrapes, writes and pushes (ingestion/run.ts). `npm run test:twin`
// draws seeds, with the variables of twin.test.ts and these:
//
//   TWIN_JOBS  number of scrape jobs (200)        TWIN_SUBJECTS  comma-separated names (all)
import { mkdtempSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { natsMissing } from '../support/nats/server.ts'
import { missingPrograms } from '../support/processes.ts'
import type { Make } from './ingestion/deployment.ts'
import { compare, printCase, printDifference } from './ingestion/differences.ts'
import { drawSettings, type Settings } from './ingestion/draws.ts'
import { times } from './ingestion/facts.ts'
import { observe, type Observed } from './ingestion/run.ts'
import { isVersion3, referenceMissing } from './reference.ts'

/** Prometheus comes first: where it differs from itself, the test is at fault. */
const subjects = { Prometheus: 'prometheus', 'one node': 'promhive', 'a hive': 'hive', 'an agent': 'promhive' } as const

const { env } = process
const isFull = env['TWIN'] === '1'
const first = Number(env['TWIN_SEED'] ?? (isFull ? Math.floor(Date.now() / 1000) : 100))
const seeds = times(isFull ? Number(env['TWIN_RUNS'] ?? 5) : 1, (i) => first + i)
const names = env['TWIN_SUBJECTS']?.split(',') ?? (isFull ? Object.keys(subjects) : ['one node'])
const jobs = Number(env['TWIN_JOBS'] ?? (isFull ? 200 : 40))
const missing = referenceMissing || missingPrograms('prometheus-pushgateway')
/**
 * The agent of 2.42 forwards conflicting samples. Its receiver then refuses the whole request, with the samples of
 * other targets.
 */
const agentMissing = isVersion3 ? '' : '(skipped unless PROMETHEUS names a Prometheus 3)'

/**
 * The share of series that may be excused or not judged, and the part of that which may be not judged. test/README.md
 * has the figures.
 */
const sharesMax = { accepted: 0.3, unjudged: 0.03 }
const percent = (share: number): string => `${(share * 100).toFixed(1)} %`

/** A scrape cannot wait longer than its interval, so a run in which many scrapes time out is repeated more slowly. */
async function observeMost(
  make: Make,
  settings: Settings,
  intervalMs = Math.max(1000, jobs * 10),
  tries = 3,
): Promise<Observed> {
  const observed = await observe(make, settings, intervalMs)
  return observed.delayed.size <= jobs / 4 || tries === 1
    ? observed
    : observeMost(make, settings, intervalMs * 2, tries - 1)
}

describe.skipIf(missing).each(seeds)(`seed %d ${missing}`, (seed) => {
  const references: Record<string, Promise<Observed>> = {}

  for (const name of names) {
    const skipped = { 'a hive': natsMissing, 'an agent': agentMissing }[name] ?? ''
    it.skipIf(skipped)(
      `${name} ingests and forwards what Prometheus does ${skipped}`,
      { timeout: 900_000 },
      async () => {
        const settings = drawSettings(seed, { jobs, sequences: Math.ceil(jobs / 5), isAgent: name === 'an agent' })
        const ofReference = (references[String(settings.isAgent)] ??= observeMost('prometheus', settings))
        const [reference, subject] = await Promise.all([ofReference, observeMost(subjects[name], settings)])
        const { differences, equal, excused, unjudged, series, shares } = compare(reference, subject, settings)
        const delayed = reference.delayed.union(subject.delayed).size
        console.log(
          `seed ${seed}, ${name}: of ${series} series, ${percent(shares.excused)} are excused and ${percent(shares.unjudged)} not judged`,
          `(at most ${percent(sharesMax.accepted)} together); ${percent(shares.delayed)} belong to delayed jobs`,
        )
        if (isFull) console.log(settings, { equal, excused, unjudged, delayed, moved: subject.moved.size })
        if (differences.length > 0) {
          const path = join(mkdtempSync(join(tmpdir(), 'promhive-twin-')), 'differences.log')
          const byCase = [...Map.groupBy(differences, ({ job }) => job)]
          writeFileSync(
            path,
            [
              ...byCase.flatMap(([job, all]) => [...all.map(printDifference), printCase(reference, job)]),
              subject.log,
            ].join('\n'),
          )
          const firsts = byCase.slice(0, 10).map(([, all]) => printDifference(all[0]))
          expect.fail(`${byCase.length} cases differ, all with their input in ${path}:\n${firsts.join('\n')}`)
        }
        expect(shares.excused + shares.unjudged, 'share of series that are excused or not judged').toBeLessThanOrEqual(
          sharesMax.accepted,
        )
        // The model predicts neither a second Prometheus nor the cache of a target that has moved
        if (subjects[name] === 'promhive')
          expect(shares.unjudged, 'share of series that are not judged').toBeLessThanOrEqual(sharesMax.unjudged)
        expect(subject.moved.size).toBeLessThanOrEqual(jobs / 2)
        expect(delayed).toBeLessThanOrEqual(jobs / 2)
        expect(Object.keys(equal)).toEqual(
          expect.arrayContaining(['response', 'target', 'metadata', ...(settings.isAgent ? [] : ['pushed', 'stored'])]),
        )
        expect(equal['forwarded']).toBeGreaterThan(jobs * 40)
      },
    )
  }
})
