import { expect, it } from 'vitest'
import { labelsKey } from '../../../src/model/labels.ts'

it('different lists have different keys, also if they contain the separator or its escape', () => {
  const characters = ['', 'ÿ', '\0', '0', '1']
  const texts = [...new Set(characters.flatMap((a) => characters.map((b) => a + b)))]
  const lists = texts.flatMap((a) => [[a], ...texts.map((b) => [a, b])])
  expect(new Set(lists.map(labelsKey)).size).toBe(lists.length)
})
