// Saving one rule of a group as the draft page sends it, and the limits of a save.
import { expect, it } from 'vitest'
import { parse } from 'yaml'
import { silentLogger as logger } from '../../../../src/core/base/logger.ts'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { openFolder } from '../../../../src/config/saved/kinds.ts'
import { DocumentStore } from '../../../../src/config/saved/store.ts'
import { simulatedDisk } from '../../../../src/core/ports/simulated/disk.ts'
import { allFeatures } from '../../../../src/promql/parse/parse.ts'
import { ruleChecks } from '../../../../src/server/prometheus/rule-checks.ts'
import { rulerBackend } from '../../../../src/server/saved-rules/ruler.ts'
import { SavedGroups } from '../../../../src/server/saved-rules/saved-groups.ts'
import { ruleGroup } from '../../../../src/web/ui/pages/draft/draft-rule.ts'
import { slicingClock } from '../../../support/virtual-clock.ts'

const address = { tenant: 'shop', namespace: 'n', name: 'g', author: '' }
let checked = 0
const checks = ruleChecks(allFeatures)
const countingChecks = { ...checks, checkExpr: (expr) => (checked++, checks.checkExpr(expr)) }

function open(loaded = { groups: [] }, clock = slicingClock()) {
  const folder = openFolder('rules', '/d', { disk: simulatedDisk(seededRng(1)), clock: { nowMs: () => 0 }, logger })
  const store = new DocumentStore(folder, null)
  const savedGroups = new SavedGroups(store, countingChecks, clock, logger)
  savedGroups.configure('utf8', 'team')
  const deps = { savedGroups, settings: { promql: allFeatures }, loaded: () => loaded, scopeLabel: () => 'team' }
  return { ...rulerBackend({ ...deps, refreshRules: () => savedGroups.list() }), savedGroups, folder }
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
  expect(parse(await edited(`${written}    annotations:\n`, { annotations })).rules[0].annotations).toEqual(
    Object.fromEntries(annotations),
  )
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

it.each(['', '  ', '     '])('changes only the lines of one rule, whose dash is after %j', async (indent) => {
  const rule = (name, expr) => `${indent}- alert: ${name}\n${indent}  expr: ${expr}\n`
  const text = (middle) =>
    `name:   g\nrules:\n${rule('B', '  "x\n > 1"')}# about A\n${middle}\n  # about C\n${rule('C', 'x')}limit:  5`
  const draft = { ...shown, expr: 'y', for: '', labels: [] }
  const ruler = open()
  await ruler.save(address, text(rule('A', `|\n${indent}    x\n${indent}    # > 1`)))
  await ruler.saveRule(address, ruleGroup(draft), 1)
  expect(ruler.source(address).text).toBe(text(rule('A', "'y'")))
  await ruler.saveRule(address, 'name: g\nrules:\n- record: d\n  expr: z', null)
  expect(ruler.source(address).text).toBe(
    text(rule('A', "'y'")).replace('limit', `${indent}- record: d\n${indent}  expr: z\nlimit`),
  )
})

it('keeps a comment out of a text of several lines that now ends the rule before it', async () => {
  const ruler = open()
  await ruler.save(address, 'name: g\nrules:\n- record: a\n  expr: b\n        # far\n')
  await ruler.saveRule(address, 'name: g\nrules:\n- record: c\n  expr: |\n    d\n', null)
  expect(parse(ruler.source(address).text).rules[1].expr).toBe('d\n')
})

const large = (name, count = 300) => `name: ${name}\nrules:\n${'- record: a\n  expr: b\n'.repeat(count)}`

it('parses a saved group once, in slices', async () => {
  const clock = slicingClock()
  const ruler = open(undefined, clock)
  checked = 0
  await ruler.save(address, large('g'))
  expect(checked).toBe(300)
  expect(clock.pauses).toBeGreaterThan(300 / 6)
})

it('answers about other groups during a long save', async () => {
  const ruler = open()
  await ruler.save({ ...address, tenant: 'bank' }, written)
  const saving = ruler.save(address, large('g'))
  expect(await Promise.race([saving, ruler.printed('bank')])).toContain('alert: A')
  await saving
})

it('keeps simultaneous saves within the limit of their tenant', async () => {
  const ruler = open({ groups: [], tenantLimits: { usual: { rulesMax: 500 }, except: new Map() } })
  const results = await Promise.allSettled(['g', 'h'].map((name) => ruler.save(address, large(name))))
  expect(results).toMatchObject([
    { status: 'fulfilled' },
    { reason: { message: expect.stringContaining('would have 600 rules') } },
  ])
})

it('stores nothing of the saves that a shutdown interrupts', async () => {
  const ruler = open()
  const saves = Promise.allSettled(['g', 'h'].map((name) => ruler.save(address, large(name))))
  ruler.savedGroups.stop()
  expect((await saves).map(({ reason }) => reason.code)).toEqual(['UNAVAILABLE', 'UNAVAILABLE'])
  expect(await ruler.list()).toEqual([])
})

it('checks a group again if a reload has changed the validation of names during its save', async () => {
  const ruler = open()
  const saving = ruler.save(address, `${large('g')}- record: a.b\n  expr: c`)
  ruler.savedGroups.configure('legacy', 'team')
  await saving
  expect(await ruler.list()).toMatchObject([{ problem: expect.stringContaining('invalid recording rule name: a.b') }])
})

it('does not overwrite a version that arrives from another node during a long edit', async () => {
  const clock = slicingClock()
  const ruler = open(undefined, clock)
  await ruler.save(address, large('g'))
  const saving = ruler.saveRule(address, written, null)
  const { pauses } = clock
  while (clock.pauses < pauses + 20) await new Promise(setImmediate)
  ruler.folder.save('shop/n/g', 'shop/n/g.yml', Buffer.from(large('g', 1)), 'ann')
  await expect(saving).rejects.toThrow('ann has changed it')
})
