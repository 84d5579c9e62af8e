// A query pauses at every opportunity, and its worker changes the head, the blocks and the caches meanwhile.
// No change touches the samples that the query has to see, so its response must be that of an undisturbed run.
import { describe, expect, it } from 'vitest'
import { threadCaches } from '../../../../src/core/base/memory/thread-caches.ts'
import { finishSteps } from '../../../../src/core/base/steps.ts'
import { labelTexts } from '../../../../src/core/model/label-texts.ts'
import { equals } from '../../../../src/core/model/matcher.ts'
import { deleteSamples } from '../../../../src/storage/tsdb/head/delete.ts'
import { PausingWorker } from '../../../support/tsdb/pausing-worker.ts'

const selector = 'load{zone="a",pod=~"web-[0-9]+",tier!~"c.+e",fresh=""}'
const queries = [
  selector,
  '{pod=~"web-[0-9]+",zone!=""}',
  `sum by (tier) (rate(${selector}[30s]))`,
  `${selector} / on (zone) group_left max by (zone) (load{pod=~"w.+"})`,
  `quantile_over_time(0.3, ${selector}[30s:5s])`,
  `topk(2, label_replace(${selector}, "n", "$1", "pod", "web-(.+)"))`,
  'latency{pod=~"w.+"}',
  'histogram_quantile(0.9, sum(rate(latency{pod=~"w.+"}[30s])))',
]

function addSeries(worker: PausingWorker, head = worker.head): void {
  const n = head.seriesCreated
  worker.append(head, { __name__: 'load', zone: 'a', pod: `web-${100 + n}` }, 55_000)
  worker.append(head, { __name__: 'load', zone: 'a', pod: 'web-1', tier: `t${n}` }, 55_000)
}

/** Frees numbers of series and label pairs, and uses them again. */
function replaceSeries(worker: PausingWorker, head = worker.head): void {
  head.removeUnused(0)
  addSeries(worker, head)
}

const changes: Record<string, (worker: PausingWorker) => void> = {
  'adds series': (worker) => addSeries(worker),
  'adds samples': (worker) => worker.append(worker.head, worker.pods[1]!, 55_000),
  'adds a label name': (worker) => worker.append(worker.head, { ...worker.pods[1], fresh: 'yes' }, 55_000),
  'turns samples into late ones': (worker) => worker.head.rewind(worker.seriesOf(worker.head, worker.pods[0]!), 0),
  'replaces series': (worker) => replaceSeries(worker),
  'replaces hinted series': (worker) => replaceSeries(worker, worker.hinted),
  'deletes other samples': ({ head }) =>
    deleteSamples(head, 0, { matchers: [equals('zone', 'a')], startMs: 60_001, endMs: Infinity }),
  'adds tombstones': ({ blocks }) => blocks.forEach((block) => block.hide([equals('__name__', 'other')], 0, Infinity)),
  'writes chunks to files': ({ head }) => {
    finishSteps(head.chunks.save(0))
    head.chunks.trim()
  },
  'cuts the head': (worker) => {
    worker.cutHead()
    replaceSeries(worker)
  },
  'compacts blocks': (worker) => worker.compact(),
  'empties its caches': ({ cache }) => {
    for (const one of [cache, labelTexts, threadCaches.compiled, threadCaches.results, threadCaches.selections])
      one.clear()
  },
  'runs other queries': (worker) => {
    worker.query('load{zone="b",pod=~".+[0-9]",tier!~"x.+"} or latency * 3')
  },
  'runs the same query after a removal': (worker) => {
    replaceSeries(worker)
    worker.query(selector)
  },
}

describe('the response stays the same if, in any one pause, the worker', () => {
  it.each(Object.entries(changes))('%s', (_, change) => {
    let pauses = 0
    const expected = new PausingWorker().query(selector, () => pauses++)
    expect(expected.map(({ metric }) => metric['pod'])).toEqual(['web-0', 'web-1', 'web-4', 'web-5'])
    expect(pauses).toBeGreaterThan(30)

    const changedBefore = new PausingWorker()
    change(changedBefore)
    const expectedNext = changedBefore.query(selector)

    for (let chosen = 0; chosen < pauses; chosen++) {
      const worker = new PausingWorker()
      const response = worker.query(selector, (pause) => pause === chosen && change(worker))
      expect(response, `pause ${chosen}`).toEqual(expected)
      expect(worker.query(selector), `the next query after pause ${chosen}`).toEqual(expectedNext)
    }
  })
})

it.each(queries)('%s has the same response with a change in each pause', (query) => {
  const expected = new PausingWorker().query(query)
  expect(expected).not.toEqual([])

  const worker = new PausingWorker()
  const all = Object.values(changes)
  expect(worker.query(query, (pause) => all[pause % all.length]!(worker))).toEqual(expected)
})

it.each(queries)('%s shares no scratch space with a similar query', (query) => {
  const worker = new PausingWorker()
  const similar = `2 * ${query.replaceAll('zone="a"', 'zone="b"')}`
  expect(worker.query(query, () => worker.query(similar))).toEqual(new PausingWorker().query(query))
})

it('a query ends although each pause has a removal', () => {
  const worker = new PausingWorker()
  const response = worker.query(selector, (pause) => {
    expect(pause).toBeLessThan(200)
    worker.head.removeUnused(0)
  })
  expect(response).toEqual(new PausingWorker().query(selector))
})
