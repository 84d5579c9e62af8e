// The one control for the time range of a page. Whatever can be selected by dragging in a graph can also be typed here.
import { ChevronDown, ChevronLeft, ChevronRight, Clock, Undo2, ZoomOut } from 'lucide'
import { useLayoutEffect, useRef } from 'preact/hooks'
import { Button, Joined } from '../design/button.tsx'
import { Icon } from '../design/icon.tsx'
import { Dropdown } from '../design/popover.tsx'
import { useLater } from '../navigation/later.ts'
import { nowMs } from '../server/clock.ts'
import type { PanelProps } from './range-panel.tsx'
import { rangeText } from './range-text.ts'
import { movedRange, shifts, type RangeShift, type TimeRange } from './range.ts'
import styles from './time-picker.module.css'

export type RangeProps = Readonly<{ range: TimeRange; set: (range: TimeRange) => void }>

const isSame = (a: TimeRange | undefined, b: TimeRange): boolean => a?.from === b.from && a.to === b.to

/** @param isDefault the user has not chosen the range, so a change of it is nothing to undo. */
export function TimePicker({ range, set, isDefault = false }: RangeProps & Readonly<{ isDefault?: boolean }>) {
  const previous = usePrevious(range, isDefault)
  const text = rangeText(range, nowMs())
  const move = ({ startBy, endBy }: RangeShift): void => set(movedRange(range, startBy, endBy, nowMs()))

  const group = useRef<HTMLSpanElement>(null)
  const wasFocused = group.current?.contains(document.activeElement) === true
  // The focused button may be lost: "Back" disappears at the first range, and "Later" is disabled at the present. The
  // focus then moves to the picker's dropdown button, so that keyboard users keep their position
  useLayoutEffect(() => {
    if (wasFocused && group.current!.querySelector(':focus:enabled') === null)
      group.current!.querySelector<HTMLElement>('[aria-expanded]')!.focus()
  }, [range.from, range.to])
  return (
    <span ref={group} class={styles.picker} role="group" aria-label="Time">
      {previous !== undefined && (
        <Button icon={Undo2} isRepeatable label="Back to the previous range" onClick={() => set(previous)} />
      )}
      <Joined>
        <Button
          class={styles.optional}
          icon={ChevronLeft}
          isRepeatable
          label="Earlier"
          onClick={() => move(shifts.earlier)}
        />
        <Dropdown
          label="Time range"
          align="end"
          button={{ icon: Clock, class: styles.range, 'aria-label': `Time range: ${text}` }}
          text={[<span>{text}</span>, <Icon of={ChevronDown} />]}
        >
          {(close) => (
            <LazyPanel
              range={range}
              set={(next) => {
                set(next)
                close()
              }}
              move={move}
              close={close}
            />
          )}
        </Dropdown>
        <Button
          class={styles.optional}
          icon={ChevronRight}
          isRepeatable
          label="Later"
          disabled={range.to === 'now'}
          onClick={() => move(shifts.later)}
        />
        <Button
          class={styles.optional}
          icon={ZoomOut}
          isRepeatable
          label="Zoom out"
          onClick={() => move(shifts.zoomOut)}
        />
      </Joined>
    </span>
  )
}

/**
 * Returns the previously shown range. Visited ranges form a stack: returning to the previous range, also with the
 * browser's back button, pops the current one.
 */
function usePrevious(range: TimeRange, isDefault: boolean): TimeRange | undefined {
  const visited = useRef<TimeRange[]>([]).current
  if (isDefault) visited.length = 0
  if (isSame(visited.at(-2), range)) visited.pop()
  else if (!isSame(visited.at(-1), range)) visited.push(range)
  return visited.at(-2)
}

function LazyPanel(props: PanelProps) {
  const Panel = useLater(async () => (await import('./range-panel.tsx')).RangePanel)
  return Panel && <Panel {...props} />
}
