// Every option in Grafana's schema has a rule. The schema comes with `@grafana/data`, so an update shows which options
// are new.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { panelOptions } from '../../src/web/dashboards/remarks/panel-options.ts'
import { root } from '../support/server.ts'

const declarations = (path) => readFileSync(join(root, 'node_modules/@grafana/schema/dist/types', path), 'utf8')

/** The members of an interface, including inherited ones. */
function membersOf(name, source) {
  const [, parents = '', body] = new RegExp(`interface ${name} (?:extends ([^{]+))?\\{(.*?)^\\}`, 'ms').exec(source)
  const inherited = (parents.match(/[A-Z]\w+/g) ?? []).flatMap((parent) => membersOf(parent, source))
  const own = Array.from(body.matchAll(/^ {4}(\w+)\??: (?:\w+\.)?(\w*)/gm), ([, key, type]) => ({ key, type }))
  return [...inherited, ...own]
}

function withoutRule(name, rules, source) {
  const members = membersOf(name, source)
  expect(members).not.toEqual([])

  return members.flatMap(({ key, type }) => {
    if (typeof rules[key] === 'object') return withoutRule(type, rules[key], source)
    return key in rules ? [] : [`${name}.${key}`]
  })
}

it.each(
  Object.entries({
    barchart: 'columns',
    bargauge: 'bars',
    dashboardlist: 'dashboards',
    gauge: 'gauge',
    heatmap: 'heat',
    histogram: 'histogram',
    piechart: 'pie',
    stat: 'stat',
    statetimeline: 'timeline',
    statushistory: 'timeline',
    table: 'table',
    text: 'text',
    timeseries: 'graph',
    trend: 'graph',
  }),
)('each option of %s is applied, cosmetic or named', (type, kind) => {
  const source =
    declarations(`raw/composable/${type}/panelcfg/x/types.gen.d.ts`) + declarations('common/common.gen.d.ts')
  expect(withoutRule('Options', panelOptions[kind], source)).toEqual([])
})
