// What the web application reads from addresses and from what people type.
import { expect, it } from 'vitest'
import { matchersText, readMatchers } from '../../../../src/web/ui/alerts/matchers.ts'
import { newAddress, newPrometheusAddress } from '../../../../src/web/ui/navigation/old-links.ts'

it.each([
  ['#/alerts?silenced=false&receiver=a%20b', 'notifications?silenced=false&receiver=a+b'],
  ['#/alerts', 'notifications'],
  ['#/silences', 'silences'],
  ['#/silences/new?filter=%7Ba%3D%22b%22%7D', 'silences?filter=%7Ba%3D%22b%22%7D&new=1'],
  ['#/silences/4f2', 'silences?id=4f2'],
  ['#/silences/4f2/edit', 'silences?id=4f2&new=1'],
  ['#/status', 'status'],
  ['#/settings', 'notifications?preferences=1'],
  ['#content', null],
  ['', null],
])('%s of an Alertmanager is %s', (hash, address) => {
  expect(newAddress(hash, 'alertmanager')).toBe(address)
})

it('a Prometheus sends links of an Alertmanager to those it knows', () => {
  expect(newAddress('#/alerts?a=b', 'prometheus')).toBe('alertmanager-discovery?link=%23%2Falerts%3Fa%3Db')
  expect(newAddress('#content', 'prometheus')).toBeNull()
  // but an alert's story is its own
  expect(newAddress('#/alert?alertname=Down', 'prometheus')).toBe('alert?alertname=Down')
})

it.each([
  ['targets', '?scrapePool=a%20b&search=x', '', 'targets?search=x&pool=a+b'],
  ['targets', '', '#job-node', 'targets?pool=node'],
  ['targets', '', '#pool-node%2F1', 'targets?pool=node%2F1'],
  ['service-discovery', '', '#job-node', 'service-discovery?pool=node'],
  ['rules', '', '#a\\ group', 'rules?search=a+group'],
  ['alerts', '?state=inactive&search=x', '', 'rules?search=x'],
  ['alerts', '?state=inactive&state=firing', '', null],
  ['targets', '?pool=a&health=down', '', null],
  ['rules', '?health=err', '#content', null],
  ['query', '?g0.expr=up', '#content', null],
])('%s%s%s of earlier versions of Prometheus is %s', (page, search, hash, address) => {
  expect(newPrometheusAddress(page, search, hash)).toBe(address)
})

it.each([
  ['{alertname="Down", instance=~"a.*"}', 'alertname="Down", instance=~"a.*"'],
  [' severity = page ,team!~"x|y",', 'severity="page", team!~"x|y"'],
  ['a="with \\"quotes\\", {braces} and a comma"', 'a="with \\"quotes\\", {braces} and a comma"'],
  ['"a label"!=""', '"a label"!=""'],
  ['{}', ''],
])('reads the matchers %s', (typed, shown) => {
  expect(matchersText(readMatchers(typed))).toBe(shown)
})

it.each(['down', 'a=="b"', 'a="b', 'a="b" c="d"', '="b"'])('%s is no list of matchers', (typed) => {
  expect(readMatchers(typed)).toBeNull()
})

it('a percent sign in a link may stand for itself', () => {
  expect(newPrometheusAddress('rules', '', '#99%')).toBe('rules?search=99%25')
  expect(newPrometheusAddress('targets', '', '#pool-5%')).toBe('targets?pool=5%25')
})

it('a backslash in a regular expression need not be doubled, as in Alertmanager', () => {
  expect(readMatchers(String.raw`a=~"10\.\d+", b=~"10\\.\"\n"`)?.map(({ value }) => value)).toEqual([
    '10\\.\\d+',
    '10\\."\n',
  ])
})

it('a matcher keeps a backslash before a u that begins no code point', () => {
  expect(readMatchers('a="C:\\users\\u00fc"')?.[0].value).toBe('C:\\usersü')
})
