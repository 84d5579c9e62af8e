// The buttons on a panel that is being edited. Its handles move and resize it, by dragging or with the arrow keys.
import { useEffect, useRef, useState } from 'preact/hooks'
import { gridColumns, gridHeightMax, type Place } from '../../../../protocols/http/dashboard-grid.ts'
import { largest, smallest } from '../../extremes.ts'
import { Button } from '../../parts/elements.tsx'
import type { Placed, Section } from '../arrange.ts'

/** As in the style sheet. A line includes its gap. */
const [linePx, gapPx] = [38, 8]

type Grip = 'Move' | 'Resize'
const clamp = (value: number, min: number, max: number): number => Math.max(min, Math.min(max, value))

function changed([x, y, width, height]: Place, grip: Grip, right: number, down: number): Place {
  return grip === 'Move'
    ? [clamp(x + right, 0, gridColumns - width), Math.max(0, y + down), width, height]
    : [x, y, clamp(width + right, 2, gridColumns - x), clamp(height + down, 2, gridHeightMax)]
}

/** The lines to the top of the next panel above or below, with which the panel then changes places; 0 if there is none. */
function linesToNeighbour({ place: [x, y, width] }: Placed, { panels }: Section, direction: number): number {
  const distances = panels.flatMap(({ place }) =>
    place[0] < x + width && x < place[0] + place[2] && Math.sign(place[1] - y) === direction ? [place[1] - y] : [],
  )
  return distances.length === 0 ? 0 : direction > 0 ? smallest(distances) : largest(distances)
}

type Props = Readonly<{ placed: Placed; section: Section; isSelected: boolean; edit: () => void; move: (place: Place) => void }>

export function PanelTools({ placed, section, isSelected, edit, move }: Props) {
  const name = placed.panel.title || 'this panel'
  const element = useRef<HTMLSpanElement>(null)
  useEffect(() => {
    if (isSelected) element.current?.closest('.tile')?.scrollIntoView({ block: innerWidth < 900 ? 'start' : 'nearest' })
  }, [isSelected])
  return (
    <span ref={element} class={`panel-tools ${isSelected ? 'selected' : ''}`}>
      <Handle grip="Move" name={name} placed={placed} section={section} move={move} />
      <Button class="plain" aria-label={`Edit ${name}`} title="Edit" onClick={edit}>
        ✎
      </Button>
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

type Drag = Readonly<{ pageX: number; pageY: number; columnPx: number; wanted: Place }>

function Handle({
  grip,
  name,
  placed,
  section,
  move,
}: Pick<Props, 'placed' | 'section' | 'move'> & Readonly<{ grip: Grip; name: string }>) {
  const { place } = placed
  const [drag, setDrag] = useState<Drag | null>(null)
  const button = useRef<HTMLButtonElement>(null)
  const wantsFocus = useRef(false)
  // A panel that changes places is moved in the document, which takes the focus away
  useEffect(() => {
    if (wantsFocus.current && document.activeElement === document.body) button.current?.focus()
    wantsFocus.current = false
  }, [place.join()])
  const finish = (wanted: Place): void => void (wanted.join() === place.join() || move(wanted))
  const draggedTo = ({ pageX, pageY }: PointerEvent, from: Drag): Place =>
    changed(place, grip, Math.round((pageX - from.pageX) / from.columnPx), Math.round((pageY - from.pageY) / linePx))
  return (
    <>
      <button
        ref={button}
        type="button"
        class={`plain ${grip.toLowerCase()}`}
        aria-label={`${grip} ${name}`}
        title={`${grip}: drag, or use the arrow keys`}
        onPointerDown={({ pageX, pageY, pointerId, currentTarget }) => {
          currentTarget.setPointerCapture(pointerId)
          setDrag({ pageX, pageY, columnPx: (currentTarget.closest('.tiles')!.clientWidth + gapPx) / gridColumns, wanted: place })
        }}
        onPointerMove={(event) => drag !== null && setDrag({ ...drag, wanted: draggedTo(event, drag) })}
        onPointerUp={(event) => drag !== null && finish(draggedTo(event, drag))}
        onLostPointerCapture={() => setDrag(null)}
        onKeyDown={(event) => {
          const [right, down] = arrows[event.key] ?? [0, 0]
          if (right === 0 && down === 0) return
          event.preventDefault()
          wantsFocus.current = true
          finish(changed(place, grip, right, grip === 'Move' && down !== 0 ? linesToNeighbour(placed, section, down) : down))
        }}
      >
        {grip === 'Move' ? '✥' : '◢'}
      </button>
      {drag !== null && <Outline from={place} drag={drag} />}
    </>
  )
}

/** Shows where a dragged panel will be. */
function Outline({
  from,
  drag: {
    columnPx,
    wanted: [x, y, width, height],
  },
}: Readonly<{ from: Place; drag: Drag }>) {
  const style = {
    left: `${(x - from[0]) * columnPx}px`,
    top: `${(y - from[1]) * linePx}px`,
    width: `${width * columnPx - gapPx}px`,
    height: `${height * linePx - gapPx}px`,
  }
  return <i class="outline" style={style} />
}
