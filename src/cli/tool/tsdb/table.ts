// Formats the tables of `tsdb` commands like promtool, which uses Go's tabwriter: columns, durations, times and sizes.
import { calendarDay } from '../../../core/base/calendar.ts'
import { printDuration } from '../../../alerting/template/time.ts'

const columnWidthMin = 13
const columnGap = 2

/** Aligns lines of cells. The last cell of a line is not padded. */
export function alignColumns(rows: readonly (readonly string[])[]): string[] {
  const widths: number[] = []
  for (const row of rows) {
    for (const [column, cell] of row.slice(0, -1).entries())
      widths[column] = Math.max(widths[column] ?? columnWidthMin, cell.length + columnGap)
  }

  return rows.map((row) => {
    const lastColumn = row.length - 1
    return row.map((cell, column) => (column === lastColumn ? cell : cell.padEnd(widths[column]!))).join('')
  })
}

/** `1h56m40.001s`. */
export function durationText(ms: number): string {
  return printDuration(BigInt(Math.round(ms)) * 1_000_000n)
}

/** `2023-11-14 22:13:20 +0000 UTC`. */
export function timeText(ms: number): string {
  const days = Math.floor(ms / 86_400_000)
  const secondOfDay = Math.floor(ms / 1000) - days * 86_400
  const { year, month, day } = calendarDay(days)
  const twoDigits = (value: number): string => String(value).padStart(2, '0')

  const sign = year < 0 ? '-' : ''
  const yearDigits = String(Math.abs(year)).padStart(4, '0')
  const hour = twoDigits(Math.floor(secondOfDay / 3600))
  const minute = twoDigits(Math.floor(secondOfDay / 60) % 60)
  const second = twoDigits(secondOfDay % 60)
  return `${sign}${yearDigits}-${twoDigits(month)}-${twoDigits(day)} ${hour}:${minute}:${second} +0000 UTC`
}

/** `1KiB512B`. */
export function bytesText(bytes: number): string {
  if (bytes === 0) return '0B'
  const units = ['EiB', 'PiB', 'TiB', 'GiB', 'MiB', 'KiB', 'B']
  let text = ''
  let remainingBytes = bytes
  units.forEach((unit, i) => {
    const size = 1024 ** (units.length - 1 - i)
    const count = Math.floor(remainingBytes / size)
    if (count > 0) text += `${count}${unit}`
    remainingBytes -= count * size
  })
  return text
}
