// The ways to do without the reuse of steps, on a real server.
import { expect, it, onTestFinished } from 'vitest'
import { write } from '../support/hive/real-hive.ts'
import { ServerHome } from '../support/server.ts'

it.each([
  { flags: [], parameters: {}, isReused: true },
  { flags: [], parameters: { nocache: '1' }, isReused: false },
  { flags: ['--no-query.reuse-steps'], parameters: {}, isReused: false },
])('refreshes with $flags and $parameters reuse steps: $isReused', async ({ flags, parameters, isReused }) => {
  const home = new ServerHome({ config: '', flags: ['--web.enable-remote-write-receiver', ...flags] })
  const server = await home.start()
  onTestFinished(() => server.stop('SIGKILL').then(() => home.remove()))
  const start = Math.floor(Date.now() / 60_000) * 60 - 3_000
  const samples = Array.from({ length: 50 }, (_, minute) => [minute, (start + 60 * minute) * 1_000])
  expect(await write(server, [{ labels: [['__name__', 'minutes']], samples }])).toBe(204)

  for (let moved = 0; moved < 4; moved++) {
    const range = { start: `${start + 60 * moved}`, end: `${start + 60 * (moved + 29)}`, step: '60' }
    const { result } = await server.api('query_range', { query: 'minutes', ...range, ...parameters })
    expect(result[0].values.map(([, value]) => Number(value))).toEqual(Array.from({ length: 30 }, (_, i) => moved + i))
  }
  expect((await server.metric('promhive_query_reuse_steps_total{result="reused"}')) > 0).toBe(isReused)
})
