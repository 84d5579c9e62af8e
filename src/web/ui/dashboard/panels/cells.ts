// Divides a panel into equal cells for its numbers or gauges, and chooses the size of their text.
import { useLayoutEffect, useRef, useState } from 'preact/hooks'

export type Size = Readonly<{ width: number; height: number }>

/**
 * The size of an element, which is zero during the first rendering. The caller must put `place` as the `ref` on that
 * element.
 */
export function useSize() {
  const place = useRef<HTMLDivElement>(null)
  const [size, setSize] = useState<Size>({ width: 0, height: 0 })
  useLayoutEffect(() => {
    const box = place.current!
    const measure = (): void => {
      const { offsetWidth: width, offsetHeight: height } = box
      setSize((before) => (before.width === width && before.height === height ? before : { width, height }))
    }
    const watch = new ResizeObserver(measure)
    measure()
    watch.observe(box)
    return () => watch.disconnect()
  }, [])
  return { place, size }
}

export const cellGapPx = 4

/**
 * The number of columns with which content is largest, and the size of a cell. If the cells would be smaller than
 * `least`, they overflow downwards.
 * @param aspect the width of the content divided by its height.
 */
export function cellsOf(area: Size, count: number, aspect: number, least: Size): Size & Readonly<{ columns: number }> {
  const share = (px: number, parts: number): number => (px - cellGapPx * (parts - 1)) / parts
  // More columns win if the cells so far are too low, or if the content can be drawn larger
  let best = { columns: 1, width: area.width, height: share(area.height, Math.max(1, count)) }
  for (let columns = 2; columns <= count && share(area.width, columns) >= least.width; columns++) {
    const cell = { columns, width: share(area.width, columns), height: share(area.height, Math.ceil(count / columns)) }
    if (
      best.height < least.height ||
      Math.min(cell.width / aspect, cell.height) > Math.min(best.width / aspect, best.height)
    )
      best = cell
  }
  return count > 1 ? { ...best, height: Math.max(least.height, best.height) } : best
}

/** The minimum size of a compact cell, relative to the usual minimum. */
const compactShare = 0.7
/** Panels with more values are never compact: they usually list machines, whose names need the full width. */
const compactCountMax = 6

/** Like `cellsOf`, but accepts smaller cells if all of them are then in view. Nobody scrolls within a small panel. */
export function compactCellsOf(area: Size, count: number, aspect: number, least: Size): ReturnType<typeof cellsOf> {
  const usual = cellsOf(area, count, aspect, least)
  const compact = cellsOf(area, count, aspect, {
    width: least.width * compactShare,
    height: least.height * compactShare,
  })

  const fits = ({ columns, height }: typeof usual): boolean =>
    Math.ceil(count / columns) * (Math.floor(height) + cellGapPx) - cellGapPx <= area.height
  return count <= compactCountMax && !fits(usual) && fits(compact) ? compact : usual
}

/** The height that cells need on a phone, where their panel grows with them. */
export const stackedHeight = (count: number, columns: number, cellPx: number): string =>
  `${Math.ceil(count / columns) * (cellPx + cellGapPx)}px`

const nameCharacterPx = 6.2
const namePaddingPx = 10

/**
 * Leaves out the middle of a name that is too long for its cell, because names often differ only in their end, such as
 * a port.
 */
export function nameWithin(name: string, widthPx: number): string {
  const length = Math.max(9, Math.floor((widthPx - namePaddingPx) / nameCharacterPx))
  if (name.length <= length) return name
  const half = Math.floor(length / 2) - 1
  return `${name.slice(0, half)}…${name.slice(-half)}`
}

const fontSizesPx = [64, 44, 32, 26, 20, 16, 14, 12, 10]
/** Shorter texts get no larger font, so that the numbers of neighbouring panels usually have the same size. */
const lengthMin = 7
/** Up to this size, `lengthMin` does not apply, because legibility matters more than equal sizes. */
const smallFontPx = 20
/** Relative to the font size. */
const characterWidth = 0.6

export const textWidthPx = (length: number, fontPx: number): number => fontPx * characterWidth * length

/** The largest of a few font sizes at which a text of this length fits into a cell. */
export function fontSizeOf({ width, height }: Size, length: number): number {
  // Text may take about a third of the height. Up to 26 px it may take three quarters, and 12 px is never too high
  const fits = (px: number): boolean =>
    textWidthPx(px > smallFontPx ? Math.max(lengthMin, length) : length, px) <= width &&
    px <= Math.max(12, height * 0.36, Math.min(26, height * 0.75))
  return fontSizesPx.find(fits) ?? fontSizesPx.at(-1)!
}
