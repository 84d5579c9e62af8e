// The buttons on a panel that is being edited. Its handles move and resize it, by dragging or with the arrow keys.
//
// A `Place` is `[x, y, width, height]` in columns and lines of the grid. `placed` is the panel with its place, and
// `section` is its row with all panels in it.
import { GripVertical, MoveDiagonal2, Pencil } from 'lucide'
import { useEffect, useRef, useState } from 'preact/hooks'
import { gridColumns, gridHeightMax, type Place } from '../../../../../protocols/http/dashboards/grid.ts'
import { clamp, largest, smallest } from '../../../../core/base/extremes.ts'
import { Button } from '../../design/button.tsx'
import type { Placed, Section } from '../arrange.ts'
import styles from './editing-tools.module.css'

/** The height of one line of the grid, including the gap below it. Must match the style sheet, as must `gapPx`. */
const linePx = 38
const gapPx = 8
/** In narrower windows, the pane with the settings covers the lower half instead of being beside the dashboard. */
const sheetBesidePx = 960
/** Panels of at most this many columns have no room for buttons beside their title. */
const smallColumnsMax = 5
/** A panel cannot be resized to fewer columns or lines. */
const sizeMin = 2
const scrollEveryMs = 50

type Grip = 'Move' | 'Resize'

/** The place after a move or resize by `right` columns and `down` lines, kept within the grid. */
function placeAfter([x, y, width, height]: Place, grip: Grip, right: number, down: number): Place {
  if (grip === 'Move') return [clamp(x + right, 0, gridColumns - width), Math.max(0, y + down), width, height]
  return [x, y, clamp(width + right, sizeMin, gridColumns - x), clamp(height + down, sizeMin, gridHeightMax)]
}

/**
 * The distance in grid lines to the top of the nearest panel above (`direction` -1) or below (1); 0 if there is none.
 * Moving a panel by this distance swaps the two.
 */
function linesToNeighbour({ place: [x, y, width] }: Placed, { panels }: Section, direction: number): number {
  const distances = panels.flatMap(({ place: [otherX, otherY, otherWidth] }) => {
    const sharesColumns = otherX < x + width && x < otherX + otherWidth
    const distance = otherY - y
    return sharesColumns && Math.sign(distance) === direction ? [distance] : []
  })
  if (distances.length === 0) return 0
  return direction > 0 ? smallest(distances) : largest(distances)
}

type Props = Readonly<{
  placed: Placed
  section: Section
  isSelected: boolean
  edit: () => void
  /** @param row the index of another section to move the panel into. `place` is then relative to that section. */
  move: (place: Place, row?: number) => void
}>

export function PanelTools({ placed, section, isSelected, edit, move }: Props) {
  const name = placed.panel.title || 'this panel'
  const [, , width] = placed.place
  const element = useRef<HTMLSpanElement>(null)
  useEffect(() => {
    if (isSelected)
      element.current
        ?.closest('[data-panel]')
        ?.scrollIntoView({ block: innerWidth < sheetBesidePx ? 'start' : 'nearest' })
  }, [isSelected])

  return (
    <span
      ref={element}
      class={styles.tools}
      data-selected={isSelected || undefined}
      data-small={width <= smallColumnsMax || undefined}
    >
      <span class={styles.buttons}>
        <Handle grip="Move" name={name} placed={placed} section={section} move={move} />
        <Button kind="plain" isSmall icon={Pencil} label={`Edit ${name}`} onClick={edit} />
      </span>
      <Handle grip="Resize" name={name} placed={placed} section={section} move={move} />
    </span>
  )
}

const arrows: Readonly<Record<string, readonly [right: number, down: number]>> = {
  ArrowLeft: [-1, 0],
  ArrowRight: [1, 0],
  ArrowUp: [0, -1],
  ArrowDown: [0, 1],
}

/**
 * Where the drag began on the page, and where the pointer is now in the window. `columnPx` is the width of a column of
 * the grid, including its gap.
 */
type Drag = Readonly<{ pageX: number; pageY: number; clientX: number; clientY: number; columnPx: number }>
/**
 * Where a dragged panel would land. `row` is set if that is another row, and `place` is then relative to that row.
 * `outline` is the preview, which is always relative to the panel's current row.
 */
type Drop = Readonly<{ place: Place; outline: Place; row?: Readonly<{ index: number; title: string }> }>

/** A moved panel goes to the row under the pointer. */
function dropOf({ pageX, pageY, clientX, clientY, columnPx }: Drag, grip: Grip, from: Place, section: Section): Drop {
  const down = Math.round((clientY + scrollY - pageY) / linePx)
  const right = Math.round((clientX + scrollX - pageX) / columnPx)
  const place = placeAfter(from, grip, right, down)

  const rows = [...document.querySelectorAll<HTMLElement>('[data-rows] > [data-row]')]
  const row = rows.findLast((candidate) => candidate.getBoundingClientRect().top <= clientY) ?? rows[0]!
  const index = Number(row.dataset['row'])
  if (grip === 'Resize' || index === section.index) return { place, outline: place }

  const [, fromY] = from
  const [x, , width, height] = place
  const topPx = row.querySelector('[data-grid]')?.getBoundingClientRect().top ?? clientY
  return {
    place: [x, Math.max(0, Math.floor((clientY - topPx) / linePx)), width, height],
    outline: [x, fromY + down, width, height],
    row: { index, title: row.dataset['title'] ?? '' },
  }
}

/** -1 if the pointer is near the top of the window, 1 if it is near the bottom, and 0 otherwise. */
function scrollDirection({ clientY, pageY }: Drag): number {
  const hasMoved = Math.abs(clientY + scrollY - pageY) > gapPx
  if (!hasMoved) return 0
  if (clientY < 2 * linePx) return -1
  return clientY > innerHeight - linePx ? 1 : 0
}

/** Scrolls while the pointer is near the top or bottom of the window, so that a drag reaches every row. */
function useEdgeScrolling(drag: Drag | null, onScrolled: () => void): void {
  const direction = drag === null ? 0 : scrollDirection(drag)
  useEffect(() => {
    if (direction === 0) return
    const timer = window.setInterval(() => {
      scrollBy(0, direction * linePx)
      onScrolled()
    }, scrollEveryMs)
    return () => window.clearInterval(timer)
  }, [direction])
}

function Handle({
  grip,
  name,
  placed,
  section,
  move,
}: Pick<Props, 'placed' | 'section' | 'move'> & Readonly<{ grip: Grip; name: string }>) {
  const { place } = placed
  const [drag, setDrag] = useState<Drag | null>(null)
  const handleToRefocus = useRef<HTMLElement | null>(null)
  // A panel that changes places is moved in the document, which takes the focus away
  useEffect(() => {
    if (document.activeElement === document.body) handleToRefocus.current?.focus()
    handleToRefocus.current = null
  }, [place.join()])

  const moveIfChanged = (newPlace: Place): void => {
    if (newPlace.join() !== place.join()) move(newPlace)
  }
  // A copy of the state renders the outline again after each step of scrolling
  useEdgeScrolling(drag, () => setDrag((current) => current && { ...current }))

  return (
    <>
      <Button
        kind="plain"
        isSmall
        icon={grip === 'Move' ? GripVertical : MoveDiagonal2}
        class={grip === 'Move' ? styles.move : styles.resize}
        aria-label={`${grip} ${name}`}
        title={`${grip} ${name}: drag, or use the arrow keys`}
        onPointerDown={({ pageX, pageY, clientX, clientY, pointerId, currentTarget }) => {
          currentTarget.setPointerCapture(pointerId)
          setDrag({
            pageX,
            pageY,
            clientX,
            clientY,
            columnPx: (currentTarget.closest('[data-grid]')!.clientWidth + gapPx) / gridColumns,
          })
        }}
        onPointerMove={({ clientX, clientY }) => drag !== null && setDrag({ ...drag, clientX, clientY })}
        onPointerUp={({ clientX, clientY }) => {
          if (drag === null) return
          const drop = dropOf({ ...drag, clientX, clientY }, grip, place, section)
          if (drop.row === undefined) moveIfChanged(drop.place)
          else move(drop.place, drop.row.index)
        }}
        onLostPointerCapture={() => setDrag(null)}
        onKeyDown={(event) => {
          const arrow = arrows[event.key]
          if (arrow === undefined) return
          event.preventDefault()
          handleToRefocus.current = event.currentTarget

          const [right, down] = arrow
          const swapsWithNeighbour = grip === 'Move' && down !== 0
          const lines = swapsWithNeighbour ? linesToNeighbour(placed, section, down) : down
          moveIfChanged(placeAfter(place, grip, right, lines))
        }}
      />
      {drag !== null && <Outline from={place} columnPx={drag.columnPx} drop={dropOf(drag, grip, place, section)} />}
    </>
  )
}

/** Shows where a dragged panel will be. */
function Outline({ from, columnPx, drop: { outline, row } }: Readonly<{ from: Place; columnPx: number; drop: Drop }>) {
  const [fromX, fromY] = from
  const [x, y, width, height] = outline
  const style = {
    left: `${(x - fromX) * columnPx}px`,
    top: `${(y - fromY) * linePx}px`,
    width: `${width * columnPx - gapPx}px`,
    height: `${height * linePx - gapPx}px`,
  }
  return (
    <i class={styles.outline} style={style}>
      {row !== undefined && <b>{row.title === '' ? 'Out of its row' : `Into ${row.title}`}</b>}
    </i>
  )
}
