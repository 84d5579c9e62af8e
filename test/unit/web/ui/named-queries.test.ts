// Queries that people name, and the file that takes them elsewhere.
import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import {
  exportedQueries,
  forgetQuery,
  importQueries,
  namedMax,
  namedQueries,
  nameQuery,
} from '../../../../src/web/ui/queries/named-queries.ts'
import { noteQuery, pastQueries } from '../../../../src/web/ui/queries/query-history.ts'

let kept: Map<string, string>
let room = Infinity
beforeEach(() => {
  kept = new Map()
  room = Infinity
  vi.stubGlobal('localStorage', {
    getItem: (key: string) => kept.get(key) ?? null,
    removeItem: (key: string) => kept.delete(key),
    setItem: (key: string, value: string) => {
      if (value.length > room) throw new Error('QuotaExceededError')
      kept.set(key, value)
    },
  })
})
afterEach(() => vi.unstubAllGlobals())

it('a name stands for one query, and goes with it', () => {
  expect(nameQuery({ name: 'b', exprs: ['up'] })).toBe(true)
  nameQuery({ name: 'a', exprs: ['x', 'y'] })
  nameQuery({ name: 'b', exprs: ['up == 0'] })
  expect(namedQueries()).toEqual([
    { name: 'a', exprs: ['x', 'y'] },
    { name: 'b', exprs: ['up == 0'] },
  ])
  forgetQuery('a')
  expect(namedQueries().map(({ name }) => name)).toEqual(['b'])
  room = 10
  expect(nameQuery({ name: 'c', exprs: ['z'] })).toBe(false)
  kept.set('promhive.named-queries', '{broken')
  expect(namedQueries()).toEqual([])
})

it('a file brings them into another browser, beside what is there', () => {
  for (const expr of ['one', 'two']) noteQuery(expr)
  nameQuery({ name: 'disk', exprs: ['disk > 1'] })
  nameQuery({ name: 'load', exprs: ['load'] })
  const file = exportedQueries()
  kept.clear()
  noteQuery('three')
  nameQuery({ name: 'disk', exprs: ['disk > 2'] })
  expect(importQueries(file)).toEqual({ added: 2 })
  expect(importQueries(file)).toEqual({ added: 0 })
  expect(namedQueries()).toEqual([
    { name: 'disk', exprs: ['disk > 2'] },
    { name: 'disk (2)', exprs: ['disk > 1'] },
    { name: 'load', exprs: ['load'] },
  ])
  expect(pastQueries()).toEqual(['three', 'two', 'one'])
})

it.each([
  '',
  '[]',
  '{"named": 1}',
  '{"named": [{"name": "", "exprs": ["up"]}]}',
  '{"named": [{"name": "a", "exprs": []}]}',
])('takes nothing of %j', (text) => {
  expect(importQueries(text)).toEqual({ problem: expect.any(String) })
  expect(namedQueries()).toEqual([])
})

it('refuses queries past the limit, and loses none', () => {
  const named = Array.from({ length: namedMax }, (_, i) => ({ name: `q${i}`, exprs: ['up'] }))
  expect(importQueries(JSON.stringify({ named }))).toEqual({ added: namedMax })
  const before = namedQueries()
  expect(nameQuery({ name: 'a', exprs: ['up'] })).toBe(false)
  expect(namedQueries()).toEqual(before)
})
