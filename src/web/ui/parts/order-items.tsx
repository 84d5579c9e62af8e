// The items of a menu that run or pause a target or a rule group, and the badge of one that is paused.
import { Pause, Play, RefreshCw } from 'lucide'
import { MenuItem } from '../design/menu.tsx'
import { State } from '../design/state.tsx'
import { clockText } from '../text.ts'

type Props = Readonly<{
  /** The text of the item that does the work at once. */
  runText: string
  run: () => void
  /** The duration 0 ends a pause. */
  pause: (duration: string) => void
  isPaused: boolean
  close: () => void
}>

export const OrderItems = ({ runText, run, pause, isPaused, close }: Props) => (
  <>
    {!isPaused && (
      <MenuItem icon={RefreshCw} onClick={() => (close(), run())}>
        {runText}
      </MenuItem>
    )}
    <MenuItem icon={isPaused ? Play : Pause} onClick={() => (close(), pause(isPaused ? '0' : '1h'))}>
      {isPaused ? 'Resume' : 'Pause for an hour'}
    </MenuItem>
  </>
)

export const PausedBadge = ({ until }: { until: string | undefined }) =>
  until !== undefined && (
    <State of="waiting" icon={Pause} isBadge>
      paused until {clockText(until)}
    </State>
  )
