// Loads what changed in a range, and lists it with similar series in one row.
//
// A change is a series that behaved differently in the range than in the time before it, which is the baseline.
import { useState } from 'preact/hooks'
import { changesApi, nothingChangedText, type Changes } from '../../../../protocols/http/changes.ts'
import { Button } from '../design/button.tsx'
import { inSeconds, lengthText, type Range } from '../incidents/incident-text.ts'
import { isReliable, useApi } from '../server/load.ts'
import { clockText, countText } from '../text.ts'
import { ChangeRow } from './change-row.tsx'
import styles from './changes.module.css'

const rowsMax = 50

type Props = Readonly<{
  /** '' for all series. */
  selector: string
  range: Range
  /** The job of the alert that the list is about. */
  aboutJob?: string | undefined
  /** The number of rows that are shown at first. A button shows the rest. */
  shownMax: number
  /** Called when the user drags over one of the graphs. */
  choose: (startMs: number, endMs: number) => void
}>

export function ChangeList({ selector, range, aboutJob, shownMax, choose }: Props) {
  const [showsAll, setShowsAll] = useState(false)
  const { start, end } = inSeconds(range)
  // An empty list omits its parameter. `group` makes the server combine similar series
  const parameters = {
    'match[]': selector === '' ? [] : selector,
    start,
    about_job: aboutJob ?? [],
    group: 'true',
    limit: String(rowsMax),
  }
  // A new `end` only refreshes the list, and the previous answer stays meanwhile
  const loaded = useApi<Changes>(changesApi, { parameters, liveParameters: { end } })
  if (loaded.answer === null) return null

  const changes = loaded.answer.data
  const { result, total, startMs, endMs, baselineMs } = changes
  const isTruncated = !showsAll && result.length > shownMax
  return (
    <>
      {result.length === 0 && isReliable(loaded) && <p>{nothingChangedText(changes, countText)}</p>}
      <ol class={styles.rows}>
        {(isTruncated ? result.slice(0, shownMax) : result).map((change) => (
          <ChangeRow key={JSON.stringify(change.metric)} {...{ change, changes, choose }} />
        ))}
      </ol>
      {isTruncated && (
        <Button kind="link" onClick={() => setShowsAll(true)}>
          Show {result.length - shownMax} more
        </Button>
      )}
      <p class="hint small">
        {!isTruncated && total > result.length && `These are the first ${result.length} of ${countText(total)} rows. `}
        Compares {clockText(startMs)} to {clockText(endMs)} with the {lengthText(baselineMs)} before.
      </p>
    </>
  )
}
