// What Prometheus 3.16 lets a request say about its own query.
import { afterAll, beforeAll, expect, it } from 'vitest'
import { startRig } from '../../../support/fake-api-backend.ts'

let rig
let plain
beforeAll(async () => {
  rig = await startRig({ enableQueryCost: true })
  plain = await startRig()
})
afterAll(() => Promise.all([rig.api.close(0), plain.api.close(0)]))

const ask = async (server, path, headers = {}) => {
  const answer = await fetch(`${server.url}/api/v1/${path}`, { headers })
  return { ...(await answer.json()), status: answer.status }
}
const header = 'X-Prometheus-Use-Start-Timestamps'

it('a header says whether start timestamps count', async () => {
  for (const [value, wanted] of [['true', true], ['0', false], ['', null]]) {
    expect((await ask(plain, 'query?query=up', { [header]: value })).status).toBe(200)
    expect(plain.backend.asked.at(-1).with).toMatchObject({ useStartTimestamps: wanted, cost: null })
  }
  expect(await ask(plain, 'query?query=up', { [header]: 'maybe' })).toMatchObject({
    status: 400,
    error: `error parsing ${header} header: strconv.ParseBool: parsing "maybe": invalid syntax`,
  })
}) // prettier-ignore

it('limits and estimates need their feature', async () => {
  expect((await ask(plain, 'query_cost?query=up')).status).toBe(404)
  expect((await ask(plain, 'query?query=up&max_series=x')).status).toBe(200)
  expect(await ask(rig, 'query_cost?query=up')).toEqual({
    status: 200,
    data: { estimate: { seriesTouched: 3, samplesRead: 12 } },
  })
  expect(
    (await ask(rig, 'query?query=up&max_series=10&max_samples_read=20&max_query_duration=5s&cost=true')).status,
  ).toBe(200)
  expect(rig.backend.asked.at(-1).with).toMatchObject({
    cost: { seriesMax: 10, samplesReadMax: 20, durationMaxMs: 5000, isShown: true },
  })
  for (const [query, error] of [
    ['max_series=x', 'error parsing max_series: strconv.ParseUint: parsing "x": invalid syntax'],
    ['max_query_duration=-1', 'error parsing max_query_duration: must not be negative, got -1s'],
    ['cost=perhaps', 'invalid parameter "cost": must be a boolean'],
  ])
    expect(await ask(rig, `query?query=up&${query}`)).toMatchObject({ error })
})
