import { expect, it } from 'vitest'
import { readLabelLines } from '../../../../src/web/ui/pages/notifications/label-text.ts'

it.each([
  ['', {}],
  ['severity="critical", team="a"', { severity: 'critical', team: 'a' }],
  ['{severity=critical,team=a}', { severity: 'critical', team: 'a' }],
  ['severity = "critical",\r\n\nteam=a\n', { severity: 'critical', team: 'a' }],
  [
    'summary=The disk is full\nto=a@example.org,b@example.org',
    { summary: 'The disk is full', to: 'a@example.org,b@example.org' },
  ],
  [`summary="a='b', \\"c\\""`, { summary: `a='b', "c"` }],
  ['severity="critical" team="a"', null],
  ["severity='critical'", null],
  ['severity=“critical”', null],
  ['severity=~crit', null],
  ['severity!=info', null],
  ['critical', null],
])('reads the labels %j', (text, expected) => expect(readLabelLines(text)).toEqual(expected))
