// The web application is built from the parts in src/web/ui/design, and no component's styles can reach another by the
// name of a class.
import { readdirSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { expect, it } from 'vitest'
import { root, sourceFiles } from './source.ts'

const modules = sourceFiles().filter(({ path }) => path.startsWith('src/web/ui/'))
const sheets = readdirSync(join(root, 'src/web/ui'), { recursive: true })
  .filter((name) => name.endsWith('.css'))
  .map((name) => join('src/web/ui', name))
const withoutComments = (text) => text.replace(/\/\*[^]*?\*\/|(?<=^|\s)\/\/ .*/gm, '')
const textOf = (sheet) => withoutComments(readFileSync(join(root, sheet), 'utf8'))

/** The classes that the selectors of a sheet define. */
function classesOf(sheet) {
  const selectors = textOf(sheet)
    .match(/[^{};]+(?=\{)/g)
    .join(' ')
  return new Set(selectors.replace(/:global\([^)]*\)/g, '').match(/(?<=\.)[a-z][\w-]*/g))
}

it('only the design system has global styles', () => {
  expect(sheets.filter((path) => !path.endsWith('.module.css'))).toEqual([
    'src/web/ui/design/base.css',
    'src/web/ui/design/tokens.css',
  ])
})

it('components use exactly the classes that their sheets define', () => {
  const used = new Map(sheets.filter((path) => path.endsWith('.module.css')).map((path) => [path, new Set()]))
  for (const { path, text } of modules)
    for (const [, name, sheet] of text.matchAll(/^import (\w+) from '(.*\.module\.css)'/gm))
      for (const [, own] of text.matchAll(new RegExp(`(?<![\\w./-])${name}\\.(\\w+)`, 'g')))
        used.get(join(dirname(path), sheet)).add(own)
  for (const [sheet, names] of used) expect.soft(names, sheet).toEqual(classesOf(sheet))
})

it('classes that are written as text are those of the design system', () => {
  const global = classesOf('src/web/ui/design/base.css')
  const unknown = modules.flatMap(({ path, text }) => {
    const attributes = text.match(/\bclass=("[^"]*"|\{(?:[^{}]|\{[^{}]*\})*\})/g) ?? []
    // Texts that are compared with something are no classes
    const texts = attributes.flatMap(
      (one) => one.replace(/[=!]== '[^']*'|\$\{[^}]*\}/g, '').match(/(["'`]).*?\1/g) ?? [],
    )
    const names = texts.flatMap((one) => one.match(/[\w-]+/g) ?? [])
    return [...new Set(names)].filter((name) => !global.has(name)).map((name) => `${path}: ${name}`)
  })
  expect(unknown).toEqual([])
})

it('every custom property in use is defined', () => {
  const all = [...sheets.map(textOf), ...modules.map(({ text }) => text)].join('\n')
  const defined = new Set(all.match(/--[\w-]+(?='?[:,])/g))
  expect([...new Set(all.match(/(?<=var\()--[\w-]+(?=\))/g))].filter((name) => !defined.has(name))).toEqual([])
})

it.each([
  ['icons in place of Unicode signs', /[\u25a0-\u27bf\u2197\u22ee‹›]|>\s*[×−]\s*</],
  ['Dialog in place of the element', /<dialog[\s>]/],
  ['Popover in place of the attribute', /\bpopover=/],
])('pages use %s', (_, pattern) => {
  const found = modules.filter(
    ({ path, text }) => !path.startsWith('src/web/ui/design/') && pattern.test(withoutComments(text)),
  )
  expect(found.map(({ path }) => path)).toEqual([])
})
