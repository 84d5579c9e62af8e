import { expect, it } from 'vitest'
import { readStrictTime } from '../../../src/cli/tool/time-flags.ts'

const nowMs = Date.UTC(2027, 0, 4)

it.each([
  ['2027-01-01T00:00:00Z', Date.UTC(2027, 0, 1)],
  ['1798761600.5', Date.UTC(2027, 0, 1) + 500],
  ['2027010112', 2027010112000],
  ['0', 0],
  ['86400', 86_400_000],
  ['9999999999999', 9999999999999000],
])('reads %s', (text, expected) => expect(readStrictTime('end', text, nowMs)).toBe(expected))

it.each([
  ['2027-01-01', 'Give Unix seconds, or RFC 3339 as in --end=2027-01-01T00:00:00Z'],
  ['2027-01-01 12:30', 'as in --end=2027-01-01T12:30:00Z'],
  ['2027-01-01T12:30:15', 'as in --end=2027-01-01T12:30:15Z'],
  ['yesterday', 'as in --end=2025-01-01T00:00:00Z'],
  ['20270101', '--end=20270101 counts as Unix seconds. For the date, write --end=2027-01-01T00:00:00Z'],
  ['2026', 'write --end=2026-01-01T00:00:00Z'],
  ['20270101123015', 'write --end=2027-01-01T12:30:15Z'],
  ['1798761600500', 'If these are milliseconds, write --end=1798761600.5'],
  ['1798761600000000', 'If these are microseconds, write --end=1798761600'],
  ['1798761600000000000', 'If these are nanoseconds, write --end=1798761600'],
])('refuses %s', (text, message) => expect(() => readStrictTime('end', text, nowMs)).toThrow(message))
