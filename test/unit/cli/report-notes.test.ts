import { expect, it } from 'vitest'
import { notesOf } from '../../../src/cli/report/tables.ts'

it('a report calls its figures estimates only if it has some for requests', () => {
  const report = { period: { startMs: 0 }, targets: [], dataStartMs: 0, historyCommand: null }
  expect(notesOf(report, [], [])).toEqual([])
  expect(notesOf(report, [{ dataStartMs: 0 }], [])).toEqual([expect.stringContaining('are estimates')])
})
