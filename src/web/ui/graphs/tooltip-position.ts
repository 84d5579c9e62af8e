// Where a tooltip stands: within the window, and never on the pointer.

type Point = Readonly<{ x: number; y: number }>
type Size = Readonly<{ width: number; height: number }>

const gapPx = 16
const marginPx = 4

/** The top left corner. The tooltip is beside the pointer, or above or below it if neither side has room. */
export function tooltipPosition({ x, y }: Point, { width, height }: Size, window: Size): Point {
  const keepInWindow = (start: number, length: number, windowLength: number): number =>
    Math.max(marginPx, Math.min(start, windowLength - length - marginPx))

  const rightOfPointer = x + gapPx
  const leftOfPointer = x - gapPx - width
  const fitsInWindow = (left: number): boolean => keepInWindow(left, width, window.width) === left
  const beside = [rightOfPointer, leftOfPointer].find(fitsInWindow)
  if (beside !== undefined) return { x: beside, y: keepInWindow(y + gapPx, height, window.height) }

  // Above is better, because a finger hides what is below it
  const above = y - gapPx - height
  return { x: keepInWindow(x - width / 2, width, window.width), y: above >= marginPx ? above : y + gapPx }
}
