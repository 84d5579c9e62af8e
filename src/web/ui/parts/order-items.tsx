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

export function OrderItems({ runText, run, pause, isPaused, close }: Props) {
  const runNow = (): void => {
    close()
    run()
  }
  const togglePause = (): void => {
    close()
    pause(isPaused ? '0' : '1h')
  }
  return (
    <>
      {!isPaused && (
        <MenuItem icon={RefreshCw} onClick={runNow}>
          {runText}
        </MenuItem>
      )}
      <MenuItem icon={isPaused ? Play : Pause} onClick={togglePause}>
        {isPaused ? 'Resume' : 'Pause for an hour'}
      </MenuItem>
    </>
  )
}

export const PausedBadge = ({ until }: { until: string | undefined }) =>
  until !== undefined && (
    <State of="waiting" icon={Pause} isBadge>
      paused until {clockText(until)}
    </State>
  )
