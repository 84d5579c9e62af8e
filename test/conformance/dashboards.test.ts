// Small public dashboards, and the queries that given variables, time and width must lead to.
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { dashboardOf } from '../../src/web/dashboards/dashboard.ts'
import { documentsOf } from '../../src/web/dashboards/documents.ts'
import { arranged } from '../../src/web/ui/dashboard/arrange.ts'
import { requestsOf, titleOf } from '../../src/web/ui/dashboard/queries.ts'
import { durationMs } from '../../src/web/ui/time/times.ts'
import { outcomeOf } from '../../src/web/ui/dashboard/patterns/outcome.ts'
import { compile, wholePattern } from '../../src/web/ui/dashboard/patterns/patterns.ts'
import { optionsOf, optionsRequestOf } from '../../src/web/ui/dashboard/variables/options.ts'
import { chosenOf, inExpression, inOrder, inPattern, withAuto } from '../../src/web/ui/dashboard/variables/variables.ts'
import { conformanceFolder } from '../support/conformance.ts'

const folder = conformanceFolder('dashboards')
const names = existsSync(folder) ? readdirSync(folder).filter((name) => name.endsWith('.expected.json')) : []
if (names.length === 0) it.skip(`${folder} is not here`, () => {})

/** Durations are equal if they last as long. */
const normal = (expr) => expr.replace(/\b(\d+(ms|[smhdw]))+\b/g, (text) => `${durationMs(text)}ms`)

describe.each(names.map((name) => name.replace('.expected.json', '')))('%s', (name) => {
  const cases = JSON.parse(readFileSync(join(folder, `${name}.expected.json`), 'utf8'))
  const file = existsSync(join(folder, `${name}.json`)) ? `${name}.json` : `${name}.yaml`
  const [document] = documentsOf(readFileSync(join(folder, file), 'utf8'), file)
  const dashboard = dashboardOf(document.dashboard, { uid: name, folder: '', isOwn: false })

  it.each(Object.entries(cases))('%s', (_, { given, asks, variables, panels }) => {
    const scrapeMs = durationMs(given.scrapeInterval)
    const scope = { __range: `${(given.to - given.from) / 1000}s`, __range_s: String((given.to - given.from) / 1000) }
    const asked = []
    for (const variable of inOrder(dashboard.variables).flat()) {
      let options = variable.kind === 'source' ? [{ text: 'Promhive', value: 'Promhive' }] : variable.options
      if (variable.kind === 'query') {
        const query = inExpression(variable.query, scope)
        const question = optionsRequestOf(query, given.from, given.to)
        const expected = asks.find((one) => one.variable === variable.name)
        asked.push([variable.name, query, question.path, question.parameters['match[]'] ?? question.parameters.query])
        const pattern = variable.pattern === '' ? null : compile(wholePattern(inPattern(variable.pattern, scope)))
        const finds = (text) =>
          outcomeOf({ source: pattern.source, flags: pattern.flags, text, replacement: null }).finds
        options = optionsOf(expected.answer, pattern === null ? null : expected.answer.map(finds), variable.sort)
      }
      const chosen = chosenOf(variable, options, given.address[variable.name] ?? null)
      scope[variable.name] = withAuto({ variable, options, chosen }, given.to - given.from)
    }
    expect(asked).toEqual(
      asks
        .map((one) => [
          one.variable,
          one.query,
          one.route,
          one['match[]'] === '{}' ? undefined : (one['match[]'] ?? one.expr),
        ])
        .sort((a, b) => asked.findIndex(([is]) => is === a[0]) - asked.findIndex(([is]) => is === b[0])),
    )
    for (const [variable, { options, value }] of Object.entries(variables)) {
      const held = scope[variable]
      expect([variable, held.options.map((one) => one.value), held.chosen]).toEqual([variable, options, value])
    }
    let top = 0
    const shown = arranged(dashboard.panels, scope).sections.flatMap((section) => {
      if (section.row !== null && !section.row.isTransparent && section.row.place[2] > 0) top++
      const own = section.panels.map((placed) => ({ ...placed, place: placed.place.with(1, placed.place[1] + top) }))
      top += section.height
      return own
    })
    // panels of a row that repeat stand beside each other, or one behind the other in the file
    shown.sort((a, b) => a.panel.id - b.panel.id)
    panels.sort((a, b) => a.id - b.id)
    const time = { startMs: given.from, endMs: given.to, isRelative: false }
    /** The expectations leave out panels that show what another one has asked. */
    const borrows = (id) =>
      document.dashboard.panels?.some((one) => one.id === id && one.datasource?.uid === '-- Dashboard --')
    const found = shown.map(({ panel, scope: own, place }, i) => {
      const all = { ...scope, ...own }
      const expected = panels[i]
      return {
        id: panel.id || null,
        title: titleOf(panel, time, given.width, scrapeMs, all),
        ...(expected?.place !== undefined && { place }),
        queries: (borrows(panel.id) ? [] : requestsOf(panel, time, given.width, scrapeMs, all))
          .filter(({ kind, query }) => !(kind === 'instant' && query.isRange))
          .map(({ kind, expr, startMs, endMs, stepMs, legend }) => ({
            expr: normal(expr),
            legend,
            ...(kind === 'range'
              ? { start: startMs / 1000, end: endMs / 1000, step: stepMs / 1000 }
              : { time: endMs / 1000 }),
          })),
      }
    })
    expect(found).toEqual(
      panels.map(({ id, title, place, queries = [] }) => ({
        id,
        title,
        ...(place !== undefined && { place }),
        queries: queries.map(({ expr, legend = '', start, end, step, time }) => ({
          expr: normal(expr),
          legend,
          ...(time === undefined ? { start, end, step } : { time }),
        })),
      })),
    )
  })
})
