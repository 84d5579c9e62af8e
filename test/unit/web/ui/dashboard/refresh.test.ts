// What happens to a panel's pending query when the dashboard refreshes or the user changes something.
import { h, render } from 'preact'
import { act } from 'preact/test-utils'
import { expect, it, onTestFinished, vi } from 'vitest'
import { usePanelAnswer } from '../../../../../src/web/ui/dashboard/panels/data.ts'

/** @param expr differs between tests, because responses are cached. */
function open(expr: string) {
  const sent = []
  const root = {}
  const state = { current: null }
  const clock = vi.spyOn(Date, 'now')
  vi.stubGlobal('document', {})
  vi.stubGlobal('window', { setTimeout: () => 0 })
  vi.stubGlobal('fetch', (_url, { body, signal }) => {
    const { promise, resolve, reject } = Promise.withResolvers()
    signal.addEventListener('abort', reject)
    const line = { index: 0, response: { status: 'success', data: { result: [] } } }
    const respond = () => resolve(new Response(`${JSON.stringify(line)}\n`))
    sent.push({ seconds: Number(JSON.parse(body).queries[0].parameters.time), signal, respond })
    return promise
  })
  onTestFinished(async () => {
    await act(() => render(null, root))
    await new Promise(setImmediate)
    vi.unstubAllGlobals()
    clock.mockRestore()
  })
  const queries = [{ expr, legend: '', interval: '', factor: 1, isInstant: true }]
  const panel = {
    id: 1,
    title: 'Load',
    queries,
    timeFrom: '',
    timeShift: '',
    interval: '',
    transformations: [],
    field: {},
    overrides: [],
  }
  function Probe({ seconds, time = 'from=now-1h', job = 'a' }) {
    clock.mockReturnValue(seconds * 1000)
    const shown = { startMs: (seconds - 3600) * 1000, endMs: seconds * 1000, isRelative: true }
    state.current = usePanelAnswer(
      { panel, shown, time, widthPx: 100, scrapeMs: 15_000, headers: {}, scope: { job, __to: String(shown.endMs) } },
      true,
    )
    return null
  }
  return { sent, state, show: (props) => act(() => render(h(Probe, props), root)) }
}

it('shows a query that is slower than the refresh interval, and then catches up', async () => {
  const { sent, state, show } = open('slow < $__to')
  for (const seconds of [5000, 5005, 5120]) await show({ seconds })
  expect(sent.map(({ signal }) => signal.aborted)).toEqual([false])
  sent[0].respond()
  await expect.poll(() => sent.map(({ seconds }) => seconds)).toEqual([5000, 5120])
  expect(state.current.answer.requests[0].endMs).toBe(5_000_000)
})

it.each([
  ['range', { seconds: 5005, time: 'from=now-2h' }],
  ['variable', { seconds: 5005, job: 'b' }],
  ['timeout', { seconds: 5131 }],
])('replaces a pending query: %s', async (name, next) => {
  const { sent, show } = open(`${name}{job="$job"}`)
  await show({ seconds: 5000 })
  await show(next)
  expect(sent.map(({ signal }) => signal.aborted)).toEqual([true, false])
})

it('stops loading when the user returns to what is shown', async () => {
  const { sent, state, show } = open('back{job="$job"}')
  await show({ seconds: 5000 })
  sent[0].respond()
  await expect.poll(() => state.current.answer).not.toBeNull()
  await show({ seconds: 5000, job: 'b' })
  expect(state.current).toMatchObject({ state: 'loading', answer: null })
  await show({ seconds: 5000, job: 'a' })
  await expect.poll(() => state.current.state).toBe('current')
  expect(sent).toHaveLength(2)
})

it.each([
  ['refresh', { seconds: 5060 }, 'current'],
  ['pause', { seconds: 5070 }, 'outdated'],
  ['zoom', { seconds: 5005, time: 'from=now-2h' }, 'outdated'],
])('keeps its answer during the query after a %s (%j), as %s', async (name, next, expected) => {
  const { sent, state, show } = open(name)
  await show({ seconds: 5000 })
  sent[0].respond()
  await expect.poll(() => state.current.state).toBe('current')
  await show(next)
  expect([sent.length, state.current.state, state.current.atMs]).toEqual([2, expected, 5_000_000])
})
