// The values under the pointer, as a card that stays inside the window.
import { createPortal } from 'preact'
import { useLayoutEffect, useRef } from 'preact/hooks'
import styles from './panel-tooltip.module.css'

export type TooltipRow = Readonly<{ color: string; name: string; value: string; isNearest?: boolean }>
/** In the coordinates of the window. */
export type Pointer = Readonly<{ x: number; y: number }>

type Props = Readonly<{ pointer: Pointer; title: string; rows: readonly TooltipRow[]; notes?: readonly string[] }>

const [offsetPx, marginPx] = [14, 8]

/** After the pointer if there is room, else before it, and in any case inside the window. */
function startOf(pointerPx: number, sizePx: number, windowPx: number): number {
  const lastPx = windowPx - marginPx - sizePx
  return Math.max(marginPx, Math.min(lastPx, pointerPx + offsetPx <= lastPx ? pointerPx + offsetPx : pointerPx - offsetPx - sizePx))
}

export function Tooltip({ pointer, title, rows, notes = [] }: Props) {
  const card = useRef<HTMLDivElement>(null)
  useLayoutEffect(() => {
    const { offsetWidth, offsetHeight, style } = card.current!
    const { clientWidth, clientHeight } = document.documentElement
    style.translate = `${Math.round(startOf(pointer.x, offsetWidth, clientWidth))}px ${Math.round(startOf(pointer.y, offsetHeight, clientHeight))}px`
  })
  // Outside of the panel, whose neighbours would cover it
  return createPortal(
    <div ref={card} class={styles.tooltip} role="tooltip">
      <b>{title}</b>
      {rows.map(({ color, name, value, isNearest }, i) => (
        <div key={i} data-nearest={isNearest || undefined}>
          <i style={{ background: color }} />
          <span>{name.slice(0, 200)}</span>
          <span>{value.slice(0, 200)}</span>
        </div>
      ))}
      {notes.map((text) => (
        <p key={text}>{text.slice(0, 200)}</p>
      ))}
    </div>,
    document.body,
  )
}
