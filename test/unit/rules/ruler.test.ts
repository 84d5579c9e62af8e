// Saving one rule of a group as the draft page sends it, and the limits of a save.
import { expect, it } from 'vitest'
import { parse } from 'yaml'
import { silentLogger as logger } from '../../../src/base/logger.ts'
import { seededRng } from '../../../src/base/rng.ts'
import { openFolder } from '../../../src/documents/kinds.ts'
import { DocumentStore } from '../../../src/documents/store.ts'
import { simulatedDisk } from '../../../src/ports/simulated/disk.ts'
import { allFeatures } from '../../../src/promql/parse/parse.ts'
import { ruleChecks } from '../../../src/server/prometheus/rule-checks.ts'
import { rulerBackend } from '../../../src/server/rules/ruler.ts'
import { SavedGroups } from '../../../src/server/rules/saved-groups.ts'
import { ruleGroup } from '../../../src/ui/pages/parts/draft-rule.ts'

const address = { tenant: 'shop', namespace: 'n', name: 'g', author: '' }
function open(loaded = { groups: [] }) {
  const store = new DocumentStore(openFolder('rules', '/d', { disk: simulatedDisk(seededRng(1)), clock: { nowMs: () => 0 }, logger }), null)
  const savedGroups = new SavedGroups(store, ruleChecks(allFeatures), logger)
  savedGroups.configure('utf8', 'team')
  return rulerBackend({ savedGroups, settings: { promql: allFeatures }, loaded: () => loaded, scopeLabel: () => 'team', refreshRules() {} })
}

const written = `name: g
labels: { tier: web }
rules:
  - alert: A
    expr: |
      # without tests
      sum(x) by (a)>1e3
    for: 1h # agreed with support
    labels:
      severity: page
`
const labels = Object.entries({ severity: 'page', tier: 'web' })
const shown = {
  name: 'A',
  expr: 'sum by (a) (x) > 1000',
  for: '60m',
  keepFiringFor: '',
  labels,
  annotations: [],
  group: 'g',
  interval: '1m',
}

async function edited(text, changes) {
  const ruler = open()
  await ruler.save(address, text)
  await ruler.saveRule(address, ruleGroup({ ...shown, ...changes }), 0)
  return ruler.source(address).text
}

it.each([
  [{}, written],
  [{ for: '5m' }, written.replace('1h', '5m')],
  [{ for: '' }, written.replace(/ +for.*\n/, '')],
  [{ expr: 'y' }, written.replace(/\|.*1e3/s, "'y'")],
  [{ labels: labels.with(0, ['severity', 'null']) }, written.replace('page', "'null'")],
  [{ annotations: [['a', 'b']] }, `${written}    annotations:\n      a: b\n`],
])('rewrites only what a draft has changed: %j', async (changes, expected) => {
  expect(await edited(written, changes)).toBe(expected)
})

it('fills a key without a value, and changes no other rule through an anchor', async () => {
  const annotations = Object.entries({ a: 'b', null: 'c', '1.0': 'd' })
  expect(parse(await edited(`${written}    annotations:\n`, { annotations })).rules[0].annotations).toEqual(Object.fromEntries(annotations))
  const shared = `${written.replace('labels:\n', 'labels: &l\n')}  - { alert: B, expr: x, labels: *l }\n`
  expect(await edited(shared, {})).toBe(shared)
  await expect(edited(shared, { labels: [] })).rejects.toThrow('anchors')
})

it("counts a tenant's PrometheusRules against its limit", async () => {
  const groups = ['shop', 'bank'].map((team) => ({ name: 'g', owner: ['team', team], rules: [{}, {}] }))
  const ruler = open({ groups, tenantLimits: { usual: { rulesMax: 3 }, except: new Map() } })
  await ruler.save(address, written)
  await expect(ruler.save({ ...address, namespace: 'other' }, written)).rejects.toThrow('would have 4 rules')
})
