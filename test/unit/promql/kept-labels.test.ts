import { expect, it } from 'vitest'
import { keepsLabel } from '../../../src/promql/kept-labels.ts'
import { allFeatures, parseExpr } from '../../../src/promql/parse/parse.ts'

it.each([
  ['up == 0', true],
  ['max_over_time(up[5m:]) < scalar(min(limit))', true],
  ['min by (team) (up)', true],
  ['min without (zone) (up)', true],
  ['topk by (job) (1, up)', true],
  ['up unless on (job) sum by (job) (up)', true],
  ['up * ignoring (zone) weight', true],
  ['up * on (job) group_left (zone) sum by (job, zone) (info)', true],
  ['sum by (job) (weight) * on (job) group_right up', true],
  ['min by (job) (up)', false],
  ['min without (team) (up)', false],
  ['min by (team) (min by (job) (up))', false],
  ['up or min(up)', false],
  ['up * on (job) weight', false],
  ['up * on (job) group_left (team) info', false],
  ['absent(up)', false],
])('%s keeps the label team: %s', (text, expected) => {
  expect(keepsLabel(parseExpr(text, allFeatures).expr, 'team')).toBe(expected)
})
