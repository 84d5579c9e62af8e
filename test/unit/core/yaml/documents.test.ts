// Parsing in steps gives what the `yaml` package gives for the whole text, wherever a step ends.
import { expect, it } from 'vitest'
import { isAlias, isMap, isSeq, parseAllDocuments } from 'yaml'
import { finishSteps } from '../../../../src/core/base/steps.ts'
import { firstDocument } from '../../../../src/core/yaml/documents.ts'

function described(node, itemsOf) {
  if (node === null) return null
  const inner = (child) => described(child, itemsOf)
  const content = isSeq(node)
    ? itemsOf(node).map(inner)
    : isMap(node)
      ? node.items.map(({ key, value }) => [inner(key), inner(value)])
      : node.source
  return [isAlias(node), node.range[0], node.anchor, node.tag, content]
}

it.each([
  'a:\n- b\n- c: d\n  e: [f, g, {i: j}, [k], l: m, ? n]\n# c\n- &x !!str o\n\n- - p\n  - q\n  - r\n  - s\n-\n- *x\n- t\nv: w\n',
  '{"a": [{"b": 1}, {"c": [1, 2, 3, 4, 5]}, "d", [], &y g, *y,]}\n---\n- a: b: c\n- b\n- c\n- d\n',
  '%TAG !e! tag:example.com,2000:\n---\n- !e!a b\n- c\n- d\n- e\n- f\n',
  '- a\n- b: c: d\n- e\n- "f" g\n- h\n- i\n- j\n',
  '[a, b,, c, "d" "e", f, g, h]',
])('%j', (text) => {
  const documents = parseAllDocuments(text, { schema: 'failsafe', prettyErrors: false, logLevel: 'silent' })
  const messages = (errors) => errors.map(({ message, pos }) => `${pos[0]}: ${message}`)
  const expected = [
    described(documents[0].contents, ({ items }) => items),
    messages(documents[0].errors),
    documents.length,
  ]
  for (let lexemesPerStep = 1; lexemesPerStep < 30; lexemesPerStep++) {
    const { contents, itemsOf, errors, count } = finishSteps(firstDocument(text, lexemesPerStep))
    expect([described(contents, itemsOf), messages(errors), count]).toEqual(expected)
  }
})

it.each([`a:\n- b:\n${'  - c\n'.repeat(2_000)}`, `{a: [{b: [${'c, '.repeat(2_000)}]}]}`])(
  'leaves few items to the last step',
  (text) => {
    const { contents, itemsOf } = finishSteps(firstDocument(text))
    const list = contents.getIn(['a', 0, 'b'])
    expect(itemsOf(list)).toHaveLength(2_000)
    expect(list.items.length).toBeLessThan(300)
  },
)
