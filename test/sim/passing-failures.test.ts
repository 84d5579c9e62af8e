// Each place at which a simulated hive uses a disk fails once, in a run of its own (test/README.md#passing-failures).
import { expect, it } from 'vitest'
import { selected } from '../support/failures/places.ts'
import { runInSimulator, simulatedPlaces } from '../support/failures/simulated-run.ts'

const places = await simulatedPlaces()

it('the scripts reach hundreds of places', () => expect(places.length).toBeGreaterThan(300))

/** Places at which a failure once did harm. */
const regressions = /^(read an existing .*(layout|shard-files|positions-file)|exists an existing .*history\/open)\.ts/

it.for(selected(places, 4, regressions).map((place) => [place.name, place]))('%s', async ([, place]) => {
  expect((await runInSimulator(place.script, place)).problem).toBeNull()
})
