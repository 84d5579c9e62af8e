// The controls of a dashboard beside its time range and variables: refresh, marks, and the menu.
import { ChevronDown, EllipsisVertical, RefreshCw } from 'lucide'
import { Button, Joined } from '../design/button.tsx'
import { Icon } from '../design/icon.tsx'
import { Dropdown } from '../design/popover.tsx'
import styles from './dashboard-view.module.css'
import { later } from './later.tsx'
import type { ActionsProps } from './menus.tsx'

// `later` loads the code of a component when it is first rendered
const Intervals = later(async () => (await import('./menus.tsx')).Intervals)
const Actions = later(async () => (await import('./menus.tsx')).Actions)

// These texts come from the URL or the dashboard's file, and may have any length
const intervalCharsMax = 8
const nameCharsMax = 200

/** `refresh` is the interval, such as `30s`; '' for none. `choose` sets it, and `again` refreshes at once. */
type RefreshProps = Readonly<{ refresh: string; choose: (every: string) => void; again: () => void }>

export const RefreshControl = ({ refresh, choose, again }: RefreshProps) => (
  <Joined class={styles.refresh}>
    <Button icon={RefreshCw} label="Refresh" onClick={again} />
    <Dropdown
      label="Auto refresh"
      align="end"
      button={{ class: styles.interval, title: 'Auto refresh', 'aria-label': `Auto refresh: ${refresh || 'off'}` }}
      text={[refresh !== '' && <span>{refresh.slice(0, intervalCharsMax)}</span>, <Icon of={ChevronDown} />]}
    >
      {(close) => (
        <Intervals
          refresh={refresh}
          choose={(interval) => {
            choose(interval)
            close()
          }}
        />
      )}
    </Dropdown>
  </Joined>
)

export const DashboardMenu = (props: Omit<ActionsProps, 'close'>) => (
  <Dropdown label="More actions" align="end" button={{ icon: EllipsisVertical }}>
    {(close) => <Actions {...props} close={close} />}
  </Dropdown>
)

/**
 * A checkbox that shows or hides the marks of one annotation in all graphs. An annotation is a query whose results are
 * drawn as marks.
 */
export const MarksControl = ({
  name,
  isOn,
  set,
}: Readonly<{ name: string; isOn: boolean; set: (isOn: boolean) => void }>) => (
  <label class={styles.marks}>
    <input type="checkbox" checked={isOn} onChange={() => set(!isOn)} />
    <span>{name.slice(0, nameCharsMax) || 'Annotations'}</span>
  </label>
)
