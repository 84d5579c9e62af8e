// metadata-default-time-range: which times lists have that are asked without some.
import { afterAll, beforeAll, expect, it } from 'vitest'
import { fakeNowMs, startRig } from '../../../support/fake-api-backend.ts'

const hour = 3_600_000
let rig
beforeAll(async () => {
  rig = await startRig({ enableSearch: true, listRangeMsDefault: 2 * hour })
})
afterAll(() => rig.api.close(0))

it.each([
  { path: 'labels?', startMs: fakeNowMs - 2 * hour, endMs: fakeNowMs, warns: true },
  { path: 'label/job/values?end=10800', startMs: hour, endMs: 3 * hour, warns: true },
  { path: 'series?match[]=up&start=60', startMs: 60_000, endMs: fakeNowMs, warns: true },
  { path: 'labels?start=60&end=120', startMs: 60_000, endMs: 120_000, warns: false },
  { path: 'search/label_names?end=10800', startMs: hour, endMs: 3 * hour, warns: true },
])('$path', async ({ path, startMs, endMs, warns }) => {
  const [line] = (await (await fetch(`${rig.url}/api/v1/${path}`)).text()).split('\n')
  expect(rig.backend.asked.at(-1)?.with).toMatchObject({ startMs, endMs })
  const time = (ms) => new Date(ms).toISOString().replace(/\.?0*Z/, 'Z')
  const warning = `start or end not given, applied a default: start=${time(startMs)}, end=${time(endMs)}`
  expect((JSON.parse(line).warnings ?? []).filter((text) => text.startsWith('start or end'))).toEqual(
    warns ? [warning] : [],
  )
})
