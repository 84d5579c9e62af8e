// Edits of public dashboards change no more than they must.
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { documentsOf } from '../../src/web/dashboards/documents.ts'
import { arranged } from '../../src/web/ui/dashboard/arrange.ts'
import { conformanceFolder } from '../support/conformance.ts'
import { changedLines, edit, opened, panelsOf, spellings } from '../support/dashboards/edits.ts'

const folder = conformanceFolder('dashboards')
const files = existsSync(folder) ? readdirSync(folder).filter((name) => /(?<!\.expected)\.(json|yaml)$/.test(name)) : []
if (files.length === 0) it.skip(`${folder} is not here`, () => {})

describe.each(files)('%s', (file) => {
  // Of a ConfigMap, a copy gets the JSON in it
  const [{ text }] = documentsOf(readFileSync(join(folder, file), 'utf8'), file)
  const panels = panelsOf(text)
  const last = panels.at(-1)

  it.each(Object.entries(spellings))('changes one line for a title, %s', (_, spell) => {
    const before = spell(text)
    const line = [expect.stringMatching(/^\s+"title": "Größe \\"neu\\"",?\r?$/)]
    const title = 'Größe "neu"'
    expect(changedLines(before, edit(before, { kind: 'dashboard', title }))).toEqual(line)
    const titled = panels.filter((panel) => panel.title !== '')
    for (const { path } of process.env.LONG ? titled : titled.slice(-1)) {
      const after = edit(before, { kind: 'panel', path, title })
      expect(changedLines(before, after), path).toEqual(line)
      expect(panelsOf(after).flatMap((panel) => (panel.title === title ? [panel.path] : []))).toEqual([path])
    }
  })

  it('keeps every panel in its row when one is added, duplicated or enlarged', () => {
    const rows = (of) =>
      arranged(opened(of).panels, {}).sections.map((section) =>
        section.panels.map(({ panel }) => panel.title).sort((a, b) => a.localeCompare(b)),
      )
    const [first] = panels
    const enlarged = edit(text, { kind: 'place', path: first.path, place: [0, 0, 24, 40] })
    expect(rows(enlarged)).toEqual(rows(text))
    expect(
      panelsOf(enlarged)
        .find(({ title }) => title === first.title)
        .place.slice(2),
    ).toEqual([24, 40])
    expect(rows(edit(text, { kind: 'duplicate', path: first.path })).map((row) => row.length)).toEqual(
      rows(text).map((row, i, all) => row.length + Number(i === all.findIndex((one) => one.length > 0))),
    )
    const added = panelsOf(edit(text, { kind: 'add', title: 'Added', type: 'stat', unit: 's', exprs: ['up'] }))
    expect([added.length, added.find(({ title }) => title === 'Added')]).toMatchObject([
      panels.length + 1,
      { kind: 'stat', field: { unit: 's' }, queries: [{ expr: 'up' }] },
    ])
    expect(panelsOf(edit(text, { kind: 'remove', path: last.path }))).toEqual(
      panels.slice(0, -1).map((panel) => ({ ...panel, path: expect.any(String) })),
    )
  })
})
