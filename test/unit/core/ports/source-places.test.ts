import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, expect, it } from 'vitest'
import { encodePlaces, sourcePlace } from '../../../../src/core/ports/node/source-places.ts'
import { temporaryDirectory } from '../../../support/processes.ts'

const { path: directory, remove } = temporaryDirectory()
afterAll(remove)
const built = join(directory, 'built.js')
writeFileSync(
  `${built}.places`,
  encodePlaces(
    ['src/ä.ts', 'src/b.ts'],
    [
      [2, 5, 0, 10],
      [2, 40, 1, 7],
      [4, 1, 0, 90_000],
    ],
  ),
)

it.each([
  // what the build puts before the first place
  { line: 1, column: 99, place: { path: 'src/ä.ts', line: 10 } },
  { line: 2, column: 4, place: { path: 'src/ä.ts', line: 10 } },
  { line: 2, column: 5, place: { path: 'src/ä.ts', line: 10 } },
  { line: 2, column: 39, place: { path: 'src/ä.ts', line: 10 } },
  { line: 2, column: 40, place: { path: 'src/b.ts', line: 7 } },
  { line: 3, column: 1, place: { path: 'src/b.ts', line: 7 } },
  { line: 9, column: 1, place: { path: 'src/ä.ts', line: 65_535 } },
])('line $line, column $column', ({ line, column, place }) => {
  expect(sourcePlace(built, line, column)).toEqual(place)
  expect(sourcePlace(`file://${built}`, line, column)).toEqual(place)
})

it.each(['node:fs', '', join(directory, 'other.js'), 'file:///nowhere/x.js', 'evalmachine.<anonymous>'])(
  'knows nothing of %j',
  (url) => {
    expect(sourcePlace(url, 1, 1)).toBeNull()
  },
)
