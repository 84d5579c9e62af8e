// Promhive beside a real Prometheus, through everyday events (twin.ts). `npm run test:twin` draws sizes and seeds.
// test/README.md lists its variables.
import { mkdtempSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { seededRng } from '../../src/core/base/rng.ts'
import { isLong } from '../support/long-tests.ts'
import { natsMissing } from '../support/nats/server.ts'
import { temporaryDirectory } from '../support/processes.ts'
import { launcherOf, releases } from '../support/releases.ts'
import { program } from '../support/server.ts'
import { referenceMissing } from './reference.ts'
import { shapes } from './shapes.ts'
import { runTwin, type Outcome } from './twin.ts'

const { env } = process
const directory = temporaryDirectory()
afterAll(directory.remove)
const current = env['TWIN_LAUNCHER'] ?? program
const released = launcherOf(releases.at(-1), directory.path)
// The server with a bucket has one worker or several in turn, so the short run does without those shapes
const names =
  env['TWIN_SHAPES']?.split(',') ?? (env['TWIN'] === '1' || isLong ? Object.keys(shapes) : ['a hive', 'a bucket'])
const common = {
  shapes: names.filter((name) => name !== 'a hive' || natsMissing === ''),
  programs: { current, released: released || current },
}

/** Small enough that the caches do not hold the data, and large enough for all series and for each query. */
const memoryFor = (series: number): number => (320 << 20) + series * 2000

const short = {
  ...common,
  resources: { workersMax: 3, memoryBytes: memoryFor(5000), drawsDense: false },
  seed: 1,
  size: { series: 5000, samples: 50_000, hours: 24 },
  drawn: 1,
  isThorough: false,
  liveEvents: [],
}

function drawnPlan(seed: number) {
  const rng = seededRng(seed).fork().fork()
  const seriesMax = Number(env['TWIN_SERIES_MAX'] ?? 200_000)
  const series = Number(env['TWIN_SERIES'] ?? Math.round(5000 * (seriesMax / 5000) ** (rng.next() ** 2)))
  const size = { series, samples: 400_000 + series * 10, hours: 24 + 2 * rng.below(5) }
  const liveEvents = [['restart'], ['kill'], ['join', 'reshard', 'drain'], ['restore']][rng.below(4)]
  const resources = { workersMax: 7, memoryBytes: memoryFor(series), drawsDense: true }
  return { ...common, seed, size, resources, drawn: 4, isThorough: true, liveEvents }
}

const first = Number(env['TWIN_SEED'] ?? Math.floor(Date.now() / 1000))
const plans =
  env['TWIN'] === '1' ? Array.from({ length: Number(env['TWIN_RUNS'] ?? 5) }, (_, i) => drawnPlan(first + i)) : [short]

if (released === '') it.skip('the upgrade begins with the last release: its commit is not in this checkout', () => {})

describe.skipIf(referenceMissing).each(plans)(`seed $seed, $size.series series ${referenceMissing}`, (plan) => {
  let outcome: Outcome
  beforeAll(async () => {
    outcome = await runTwin(plan)
    const { samples, judged, notJudged } = outcome
    if (plan !== short)
      console.log(
        `seed ${plan.seed}: ${plan.size.series} series, ${samples} samples, ${judged} questions, ${notJudged} not judged`,
      )
  }, 1_200_000)

  for (const name of names) {
    it.skipIf(!plan.shapes.includes(name))(`with ${name}, all answers are those of Prometheus`, () => {
      const failures = outcome.failures.get(name)
      if (failures.length > 0) {
        const path = join(mkdtempSync(join(tmpdir(), 'promhive-twin-')), 'failures.log')
        writeFileSync(path, `${failures.join('\n')}\n${outcome.logs.get(name)}`)
        expect.fail(`${failures.length} failures, all with the logs in ${path}:\n${failures.slice(0, 5).join('\n')}`)
      }
      expect(outcome.judged).toBeGreaterThan(5 * outcome.notJudged)
      expect(outcome.reusing.get(name), 'refreshes that have reused steps').toBeGreaterThan(2)
      expect(outcome.queriedDense.has(name), 'dense blocks were queried').toBe(plan.resources.drawsDense)
    })
  }
})
