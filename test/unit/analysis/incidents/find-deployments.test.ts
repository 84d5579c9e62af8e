// Which changes of a version are deployments. A tenant must not see the versions of another.
import { expect, it, vi } from 'vitest'
import { findDeployments } from '../../../../src/analysis/incidents/find-deployments.ts'
import { labelsFromObject, labelValue } from '../../../../src/core/model/labels.ts'
import { compileMatchers } from '../../../../src/core/model/matching.ts'

const minuteMs = 60_000
const early = [0, 1, 2, 3]
const late = [17, 18, 19, 20]

const labelsOf = (labels) => labelsFromObject({ __name__: 'app_build_info', job: 'app', team: 'shop', ...labels })
const pod = (minutes, labels) => ({
  labels: labelsOf(labels),
  times: minutes.map((minute) => minute * minuteMs),
  values: minutes.map(() => 1),
})
const oldPod = pod(early, { instance: 'old', version: '1' })
const newPod = (labels = {}) => pod(late, { instance: 'new', version: '2', ...labels })

async function search(stored, options = {}) {
  const matching = ({ matchers: [matchers], startMs, endMs }) =>
    stored
      .filter(({ labels }) => compileMatchers(matchers).every((one) => one.matches(labelValue(labels, one.name))))
      .filter(({ times }) => times.some((timeMs) => startMs <= timeMs && timeMs <= endMs))
  const source = {
    series: async (selection) => matching(selection).map(({ labels }) => labels),
    latest: async (selection) => matching(selection),
    select: vi.fn(async (matchers, startMs, endMs) => matching({ matchers: [matchers], startMs, endMs })),
  }

  const defaults = { startMs: 0, endMs: 20 * minuteMs, tenantLabel: 'team', isPreferred: () => false }
  const found = await findDeployments(source, { ...defaults, ...options })
  return { found, texts: found.map(({ text }) => text), reads: source.select.mock.calls.length }
}

it('records the time and the new pod, with its tenant and without the labels of the build', async () => {
  const { found } = await search([oldPod, newPod({ instance: 'successor' })])

  expect(found).toEqual([
    { atMs: 17 * minuteMs, text: 'successor (app) was deployed: 1 → 2', labels: labelsOf({ instance: 'successor' }) },
  ])
})

it.each([
  { name: 'does not replace that of another tenant', labels: { team: 'bank' }, tenantLabel: 'team', count: 0 },
  { name: 'replaces that of any team without tenants', labels: { team: 'bank' }, tenantLabel: '', count: 1 },
  { name: 'does not replace one in another namespace', labels: { namespace: 'test' }, tenantLabel: '', count: 0 },
])('a pod $name', async ({ labels, tenantLabel, count }) => {
  const { found } = await search([oldPod, newPod(labels)], { tenantLabel })
  expect(found).toHaveLength(count)
})

it('does not show the version of another tenant whose pod has the same address', async () => {
  const { texts } = await search([oldPod, newPod(), newPod({ team: 'bank', version: 'secret' })])
  expect(texts).toEqual(['new (app) was deployed: 1 → 2'])
})

it('takes neither a staleness marker nor a failed scrape for a deployment', async () => {
  const ended = { ...pod([...early, 17], { instance: 'new', version: '1' }), values: [1, 1, 1, 1, NaN] }
  const up = { ...pod(late, { __name__: 'up', instance: 'new' }), values: [1, 0, 1, 1] }

  const { texts } = await search([ended, newPod(), up])
  expect(texts).toEqual(['new (app) was deployed: 1 → 2'])
})

it.each([
  { name: 'a new pod has the same version', stored: [oldPod, newPod({ version: '1' })] },
  { name: 'two versions run all the time', stored: ['1', '2'].map((version) => pod([...early, ...late], { version })) },
])('reads no samples if $name', async ({ stored }) => {
  expect(await search(stored)).toMatchObject({ found: [], reads: 0 })
})

it('examines twelve new pods of a job, the preferred ones first', async () => {
  const pods = Array.from({ length: 20 }, (_, i) => newPod({ instance: `new-${i}` }))
  const isPreferred = (labels) => labelValue(labels, 'instance') === 'new-9'

  const { texts } = await search([oldPod, ...pods], { isPreferred })
  expect(texts).toHaveLength(12)
  expect(texts).toContain('new-9 (app) was deployed: 1 → 2')
})
