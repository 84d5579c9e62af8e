// The values under the pointer, as a card that stays inside the window.
import { createPortal } from 'preact'
import { useLayoutEffect, useRef } from 'preact/hooks'
import styles from './tooltip-card.module.css'
import { tooltipPosition } from './tooltip-position.ts'

export type TooltipRow = Readonly<{ color: string; name: string; value: string; isNearest?: boolean }>
/** In the coordinates of the window. */
export type Pointer = Readonly<{ x: number; y: number }>

type Props = Readonly<{ pointer: Pointer; title: string; rows: readonly TooltipRow[]; notes?: readonly string[] }>

const textLengthMax = 200

export function TooltipCard({ pointer, title, rows, notes = [] }: Props) {
  const card = useRef<HTMLDivElement>(null)
  useLayoutEffect(() => {
    const { clientWidth: width, clientHeight: height } = document.documentElement
    const { x, y } = tooltipPosition(pointer, card.current!.getBoundingClientRect(), { width, height })
    card.current!.style.translate = `${Math.round(x)}px ${Math.round(y)}px`
  })
  // Rendered in the body, because within the graph, neighbouring elements would cover it
  return createPortal(
    <div ref={card} class={styles.tooltip} role="tooltip">
      <b>{title}</b>
      {rows.map(({ color, name, value, isNearest }, i) => (
        <div key={i} data-nearest={isNearest || undefined}>
          <i style={{ background: color }} />
          <span>{name.slice(0, textLengthMax)}</span>
          <span>{value.slice(0, textLengthMax)}</span>
        </div>
      ))}
      {notes.map((text) => (
        <p key={text}>{text.slice(0, textLengthMax)}</p>
      ))}
    </div>,
    document.body,
  )
}
