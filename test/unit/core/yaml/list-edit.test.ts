import { expect, it } from 'vitest'
import { withoutListItem } from '../../../../src/core/yaml/list-edit.ts'

function without(text: string, index: number): string | null {
  const steps = withoutListItem(text, 'rules', index)
  for (;;) {
    const step = steps.next()
    if (step.done) return step.value
  }
}

const first = '  # about a\n  - a: |\n      text\n      # no comment\n'
const second = '  # about b\n  - b:   2 # two\n'

it('removes an item with its comment, and leaves the rest as it is written', () => {
  const text = `rules:\n${first}${second}name: x\n`
  expect([without(text, 0), without(text, 1)]).toEqual([`rules:\n${second}name: x\n`, `rules:\n${first}name: x\n`])
})

it('removes an item of a list in brackets', () => {
  expect(without('rules: [a, b]\n', 0)).toBe('rules: [ b ]\n')
})

it('refuses an item that is missing, or whose anchor is used', () => {
  expect([without('rules:\n- a\n', 1), without('rules:\n- &x a\n- *x\n', 0)]).toEqual([null, null])
})
