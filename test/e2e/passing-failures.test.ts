// Each place at which a real server uses the system fails once, in a run of its own (test/README.md#passing-failures).
// Lines that the simulator reaches are left to test/sim/passing-failures.test.ts.
import { afterAll, expect, it } from 'vitest'
import { selected } from '../support/failures/places.ts'
import { backfilledDirectory, runOnProcess } from '../support/failures/real-run.ts'
import { simulatedPlaces } from '../support/failures/simulated-run.ts'

const blocks = backfilledDirectory()
afterAll(blocks.remove)
const simulated = new Set((await simulatedPlaces()).map(({ source }) => source))
const undisturbed = await runOnProcess(blocks.path, [])
const places = undisturbed.places.filter(({ source }) => !simulated.has(source))

it('an undisturbed server passes the scenario, and reaches hundreds of places', () => {
  expect(undisturbed.problem).toBeNull()
  expect(places.length).toBeGreaterThan(200)
})

/** Places at which a failure once did harm. */
const regressions =
  /^(open \S+\/(jwt-issuers|otlp|expression-metrics|rolldown-runtime)\.cjs|write \S+cookie-secret|remove \S+backups|watch|open and read \/etc\/hosts|list ~\/rules )/

// Several places in one run save time. Those that another failure has bypassed get a run of their own
const tried = selected(places, 3, regressions)
const runs = Math.ceil(
  tried.length / Number(process.env['TOGETHER'] ?? (process.env['FAILURES'] === undefined ? 12 : 1)),
)
const groups = Array.from({ length: runs }, (_, run) => tried.filter((__, i) => i % runs === run))

it.for(groups.map((group) => [group.map(({ name }) => name).join(', '), group]))(
  '%s',
  { timeout: 600_000 },
  async ([, group], { skip }) => {
    const { problem, unreached } = await runOnProcess(blocks.path, group)
    expect(problem).toBeNull()
    if (group.length === 1) return skip(unreached.length > 0, 'whether this place is reached depends on timing')
    for (const place of unreached) expect((await runOnProcess(blocks.path, [place])).problem, place.name).toBeNull()
  },
)
