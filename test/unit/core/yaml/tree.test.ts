import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { parseYaml } from '../../../../src/core/yaml/tree.ts'
import type { YamlNode } from '../../../../src/core/yaml/tree.ts'

/** Maps as objects, scalars as the text they hold. */
function plain(node: YamlNode): unknown {
  if (node.kind === 'list') return node.items.map(plain)
  if (node.kind === 'map') return Object.fromEntries(node.pairs.map(({ key, value }) => [key.text, plain(value)]))
  return node.text
}

// What go-yaml (v2.4.4 and v3.0.5) reads in each.
const rows: [what: string, text: string, expected: unknown][] = [
  ['items without indentation', "a:\n  - b: [\n  'x',\n'y'\n]\n", { a: [{ b: ['x', 'y'] }] }],
  ['pairs without indentation', 'a:\n  b: {\nc: d,\n e: f\n}\n  g: h', { a: { b: { c: 'd', e: 'f' }, g: 'h' } }],
  ['tabs between items', 'a: [\n\tb,\n\t\tc\t]\t\nd: e', { a: ['b', 'c'], d: 'e' }],
  ['a text over items without indentation', 'a: [b\nc\n\nd, e]', { a: ['b c\nd', 'e'] }],
  ['comments between items', 'a: [ #c ]\n b, #d\n#e\n c#f\n #g\n]#h\ni: j', { a: ['b', 'c#f'], i: 'j' }],
  ['a comment right behind a quote', 'a: \'/m\'#c\nb: "x"#d\nc: z#e', { a: '/m', b: 'x', c: 'z#e' }],
  ['a quote that closes on its own line', 'a:\n  b: "\n    sum(up)\n"\n  c: d', { a: { b: ' sum(up) ', c: 'd' } }],
  ['quoted lines without indentation', "a:\n  b: 'x{\n\nit''s\t\n\t}'\n  c: d", { a: { b: "x{\nit's }", c: 'd' } }],
  ['escaped line ends', 'a: "x\\\n   y \\\n\\  z\\x41\\\'"', { a: 'x' + "y   zA'" }],
  ['a quote escaped in double quotes', 'a: "it\\\'s"', { a: "it's" }],
  ['a key in unquoted text over lines', 'a:\n  b\n  c: d\ne: f', null],
  ['unquoted text over lines', 'a: b\n  "c" [\n\n  d\ne: f', { a: 'b "c" [\nd', e: 'f' }],
  [
    'quotes and brackets within unquoted text',
    "a: it's [b\nc: {d: e's f}\ng: h",
    { a: "it's [b", c: { d: "e's f" }, g: 'h' },
  ],
  [
    'block scalars',
    'a: |\n  x\n   y\n\nb: >-\n  x\n  y\n\n   z\n  w\nc: |+\n  x\n\nd: |2-\n    x\n',
    { a: 'x\n y\n', b: 'x y\n\n z\nw', c: 'x\n\n', d: '  x' },
  ],
  ['a block scalar at the end of the file', 'a: |\n  x\n  y', { a: 'x\ny' }],
  ['a block scalar that only looks like YAML', "a: |\n  b: [\n  '#c\nd: e", { a: "b: [\n'#c\n", d: 'e' }],
  ['keys behind dashes', '- - a: [\nb]\n    c: "\n"\n  - d\n- e', [[{ a: ['b'], c: ' ' }, 'd'], 'e']],
  ['lone CR', "# c\ra: b\rd:\r- 'e\rf'\r- |\r g\r h\r", { a: 'b', d: ['e f', 'g\nh\n'] }],
  ['CR and LF', "# c\r\na: b\r\nd:\r\n- 'e\r\nf'\r\n- |\r\n g\r\n h\r\n", { a: 'b', d: ['e f', 'g\nh\n'] }],
  ['NEL, LS and PS', "# c\u0085a: b # d\u2028e: 'f\u2029 g'\u0085", { a: 'b', e: 'f\u2029g' }],
  ['only the first document', 'a: b\n---\nc: [\n', { a: 'b' }],
  ['a key over lines', '"a\nb": c', null],
  ['a quote without end', 'a: "b\nc: d', null],
  ['brackets without end', 'a: [b,\nc: d', null],
]

it.each(rows)('%s', (_, text, expected) => {
  const { root, problems } = parseYaml(text, 'f')
  if (expected === null) expect(problems).not.toEqual([])
  else expect([plain(root), problems]).toEqual([expected, []])
})

it('places are those of the file, whatever stands before on the line or above', () => {
  const text = 'a: [\r# c\r\n\'b\',\n\t"c\n d", e]#f\nk: |\n  x\ng: h\n'
  const { root, place } = parseYaml(text, 'f')
  const places: string[] = []
  const visit = (node: YamlNode): void => {
    if (node.kind === 'list') node.items.forEach(visit)
    else if (node.kind === 'map') node.pairs.forEach(({ key, value }) => [key, value].forEach(visit))
    else places.push(`${node.text} ${place(node.at).line}:${place(node.at).column}`)
  }
  visit(root)
  expect(places).toEqual(['a 1:1', 'b 3:1', 'c d 4:2', 'e 5:6', 'k 6:1', 'x\n 6:4', 'g 8:1', 'h 8:4'])
  expect(parseYaml('a: [\nb,\nc]\nd: "x"#y\n e: f\n', 'f').problems).toMatchObject([{ line: 5 }])
})

it.each([
  ['a:\n\tb: c\n', '2:1 yaml: found a tab character in the indentation: use spaces'],
  ['a:\u00a01\nb: 2\n', '1:3 yaml: found a no-break space where a space is meant'],
  ['```yaml\na: b\n```\n', "1:1 yaml: found character '`' that cannot start any token"],
  ['a: b\u00a0c\n\t\nd:\te\n', ''],
])('%j names the cause, where there is one', (text, expected) => {
  expect(
    parseYaml(text, 'f')
      .problems.map(({ line, column, message }) => `${line}:${column} ${message}`)
      .join(),
  ).toBe(expected)
})

it('brackets may be broken anywhere between their tokens', async () => {
  const value = fc.letrec((tie) => ({
    value: fc.oneof({ maxDepth: 4 }, fc.string({ maxLength: 8 }), tie('list'), tie('map')),
    list: fc.array(tie('value'), { maxLength: 4 }),
    map: fc.dictionary(
      fc.string({ minLength: 1, maxLength: 5 }).filter((key) => key !== '__proto__'),
      tie('value'),
      { maxKeys: 4 },
    ),
  })).value
  const gap = fc.constantFrom('', ' ', '\n', '\r', '\r\n', '\n\t', ' # ]}\n', '#"\r', '\n\n  ')
  await fc.assert(
    fc.property(value, fc.iterator(gap, { minLength: Infinity }), (original, gaps) => {
      const next = (): string => gaps.next().value as string
      const print = (part: unknown): string => {
        if (typeof part === 'string') return JSON.stringify(part)
        if (Array.isArray(part)) return `[${next()}${part.map((item) => `${print(item)}${next()}`).join(`,${next()}`)}]`
        return `{${next()}${Object.entries(part as object)
          .map(([key, item]) => `${JSON.stringify(key)}:${next()} ${print(item)}${next()}`)
          .join(`,${next()}`)}}`
      }
      const { root, problems } = parseYaml(`a:\n  - b: ${print(original)}\n    c: d\n`, 'f')
      expect([plain(root), problems]).toEqual([{ a: [{ b: original, c: 'd' }] }, []])
    }),
    { numRuns: 300 },
  )
})
