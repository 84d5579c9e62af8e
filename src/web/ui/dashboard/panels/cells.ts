// Divides a panel into equal cells for its numbers or gauges, and chooses the size of their text.
import { useLayoutEffect, useRef, useState } from 'preact/hooks'

export type Size = Readonly<{ width: number; height: number }>

/** The size of the element on which the caller puts `ref`. It is zero during the first rendering. */
export function useSize() {
  const ref = useRef<HTMLDivElement>(null)
  const [size, setSize] = useState<Size>({ width: 0, height: 0 })
  useLayoutEffect(() => {
    const box = ref.current!
    const measure = (): void => {
      const { offsetWidth: width, offsetHeight: height } = box
      setSize((previous) => (previous.width === width && previous.height === height ? previous : { width, height }))
    }
    const observer = new ResizeObserver(measure)
    measure()
    observer.observe(box)
    return () => observer.disconnect()
  }, [])
  return { ref, size }
}

export const cellGapPx = 4

/** The size of each cell, and the number of columns. */
type CellLayout = Size & Readonly<{ columns: number }>

/**
 * Chooses the number of columns with which the content of a cell can be drawn largest. If the cells would be smaller
 * than `sizeMin`, they overflow the area downwards.
 * @param aspect the width of the content divided by its height.
 */
export function layOutCells(area: Size, count: number, aspect: number, sizeMin: Size): CellLayout {
  const dividePx = (px: number, parts: number): number => (px - cellGapPx * (parts - 1)) / parts
  const contentHeight = ({ width, height }: Size): number => Math.min(width / aspect, height)

  let best = { columns: 1, width: area.width, height: dividePx(area.height, Math.max(1, count)) }
  for (let columns = 2; columns <= count && dividePx(area.width, columns) >= sizeMin.width; columns++) {
    const cell = {
      columns,
      width: dividePx(area.width, columns),
      height: dividePx(area.height, Math.ceil(count / columns)),
    }
    const isBestTooLow = best.height < sizeMin.height
    if (isBestTooLow || contentHeight(cell) > contentHeight(best)) best = cell
  }
  return count > 1 ? { ...best, height: Math.max(sizeMin.height, best.height) } : best
}

/** The minimum size of a compact cell, relative to the usual minimum. */
const compactShare = 0.7
/** Panels with more values are never compact: they usually list machines, whose names need the full width. */
const compactCountMax = 6

/** Like `layOutCells`, but accepts smaller cells if all of them are then in view without scrolling. */
export function layOutCompactCells(area: Size, count: number, aspect: number, sizeMin: Size): CellLayout {
  const usual = layOutCells(area, count, aspect, sizeMin)
  const compact = layOutCells(area, count, aspect, {
    width: sizeMin.width * compactShare,
    height: sizeMin.height * compactShare,
  })

  const fits = ({ columns, height }: CellLayout): boolean => {
    const rows = Math.ceil(count / columns)
    return rows * (Math.floor(height) + cellGapPx) - cellGapPx <= area.height
  }
  return count <= compactCountMax && !fits(usual) && fits(compact) ? compact : usual
}

/** The CSS height that cells need on a phone, where their panel grows with them. */
export const heightOnPhone = (count: number, { columns, height }: Omit<CellLayout, 'width'>): string =>
  `${Math.ceil(count / columns) * (height + cellGapPx)}px`

const nameCharacterPx = 6.2
const namePaddingPx = 10
const shortenedLengthMin = 9

/**
 * Leaves out the middle of a name that is too long for its cell, because names often differ only in their end, such as
 * a port.
 */
export function nameWithin(name: string, widthPx: number): string {
  const length = Math.max(shortenedLengthMin, Math.floor((widthPx - namePaddingPx) / nameCharacterPx))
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
export function fittingFontPx({ width, height }: Size, length: number): number {
  // Text may take about a third of the height. Up to 26 px it may take three quarters, and 12 px is never too high
  const fontPxMax = Math.max(12, height * 0.36, Math.min(26, height * 0.75))

  const fits = (fontPx: number): boolean => {
    const assumedLength = fontPx > smallFontPx ? Math.max(lengthMin, length) : length
    return textWidthPx(assumedLength, fontPx) <= width && fontPx <= fontPxMax
  }
  return fontSizesPx.find(fits) ?? fontSizesPx.at(-1)!
}
