// A picker for a single point in time. It replaces the time picker where only the end of the range matters.
import { ChevronDown, Clock } from 'lucide'
import { Icon } from '../design/icon.tsx'
import { Dropdown } from '../design/popover.tsx'
import { useLater } from '../navigation/later.ts'
import { endText } from './range-text.ts'
import type { RangeProps } from './time-picker.tsx'
import styles from './time-picker.module.css'

/** @param endMs the time to which the end of the range resolves; null for now. */
export function InstantPicker({ range, endMs, set }: RangeProps & Readonly<{ endMs: number | null }>) {
  const end = endMs === null ? 'now' : endText(String(endMs))
  return (
    <Dropdown
      label="Evaluation time"
      align="end"
      button={{ icon: Clock, class: styles.range, 'aria-label': `Evaluation time: ${end}`, title: 'Evaluation time' }}
      text={[
        <span>{endMs === null ? [<span class={styles.optional}>Evaluation time: </span>, 'Now'] : end}</span>,
        <Icon of={ChevronDown} />,
      ]}
    >
      {(close) => (
        <LazyPanel
          range={range}
          end={end}
          set={(next) => {
            set(next)
            close()
          }}
          close={close}
        />
      )}
    </Dropdown>
  )
}

function LazyPanel(props: RangeProps & Readonly<{ end: string; close: () => void }>) {
  const Panel = useLater(async () => (await import('./instant-panel.tsx')).InstantPanel)
  return Panel && <Panel {...props} />
}
