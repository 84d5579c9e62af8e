// /changes?from=…&to=…&match=…: the series that behaved differently in a range than before it.
import { useMemo } from 'preact/hooks'
import { AnnotationList } from '../changes/annotation-list.tsx'
import { ChangeList } from '../changes/change-list.tsx'
import styles from '../changes/changes.module.css'
import { Button } from '../design/button.tsx'
import { PageHeader } from '../design/page-header.tsx'
import { useParameter } from '../navigation/address.ts'
import { LoadBoundary } from '../parts/load-boundary.tsx'
import { nowMs } from '../server/clock.ts'
import { rangeBetween, resolveRange, useTimeRange } from '../time/range.ts'
import { TimePicker } from '../time/time-picker.tsx'

export default function ChangesPage() {
  const [range, setRange] = useTimeRange({ from: 'now-15m', to: 'now' })
  const [selector, setSelector] = useParameter('match')
  // A relative range does not follow the clock, because comparing all series is costly
  const resolved = useMemo(() => resolveRange(range, nowMs()), [range.from, range.to, selector])

  const submit = (event: SubmitEvent): void => {
    event.preventDefault()
    const input = (event.currentTarget as HTMLFormElement).elements.namedItem('match') as HTMLInputElement
    setSelector(input.value.trim())
  }
  return (
    <>
      <PageHeader title="What changed">
        <TimePicker range={range} set={setRange} />
      </PageHeader>
      <form class="bar" onSubmit={submit}>
        <input
          key={selector}
          class={styles.selector}
          name="match"
          defaultValue={selector}
          placeholder={'All series, or such as {job="shop"}'}
          aria-label="Series to compare"
          spellcheck={false}
        />
        <Button type="submit">Compare</Button>
      </form>
      <AnnotationList range={resolved} />
      <section class="box">
        <LoadBoundary>
          <ChangeList
            selector={selector}
            range={resolved}
            shownMax={20}
            choose={(startMs, endMs) => setRange(rangeBetween(startMs, endMs))}
          />
        </LoadBoundary>
      </section>
    </>
  )
}
