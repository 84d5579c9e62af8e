import { expect, it } from 'vitest'
import { emphasize } from '../../../../src/web/ui/graphs/line-width.ts'

it('makes the line that is pointed at thicker, until another one is', () => {
  const series: { width?: number }[] = [{}, {}, {}]
  const widths = (line: number | null): unknown[] => {
    emphasize(series, line)
    return series.slice(1).map(({ width }) => width)
  }
  expect([widths(1), widths(2), widths(null)]).toEqual([[3, 1.5], [1.5, 3], [1.5, 1.5]]) // prettier-ignore
})
