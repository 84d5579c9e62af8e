// The fields of the form for the start and the duration of a silence.
import { CalendarDays } from 'lucide'
import { useRef } from 'preact/hooks'
import { Button, Joined } from '../../design/button.tsx'
import { Segments } from '../../design/choices.tsx'
import { nowMs } from '../../server/clock.ts'
import { readDuration, timeText } from '../../text.ts'
import styles from './silence-form.module.css'
import { readStart, type silenceTimes, type TimeFields } from './silence-times.ts'

type Change = (fields: Partial<TimeFields>) => void
/** `times` has the start and end that result from the fields, or names the invalid field. */
type Props = TimeFields & Readonly<{ times: ReturnType<typeof silenceTimes>; change: Change }>

/** `2026-12-21 03:02`. */
const minuteText = (ms: number): string => timeText(ms).slice(0, 16)

export function TimeInputs({ start, duration, times, change }: Props) {
  const invalidField = 'invalidField' in times ? times.invalidField : null
  return (
    <>
      <div class={styles.fields}>
        <StartInput start={start} isInvalid={invalidField === 'start'} change={change} />
        <DurationInput duration={duration} isInvalid={invalidField === 'duration'} change={change} />
        <Segments
          label="Usual lengths"
          value={duration}
          choose={(chosen) => change({ duration: chosen })}
          options={['1h', '2h', '4h', '1d', '1w'].map((length) => [length, length] as const)}
        />
      </div>
      {'endsAt' in times && <p class="hint small">Ends at {minuteText(Date.parse(times.endsAt))}</p>}
    </>
  )
}

/** A text field, so that times can be pasted, with a button that opens the browser's date picker. */
function StartInput({ start, isInvalid, change }: Readonly<{ start: string; isInvalid: boolean; change: Change }>) {
  const picker = useRef<HTMLInputElement>(null)
  const pickerValue = (ms: number): string => minuteText(ms).replace(' ', 'T')
  return (
    <label class={styles.wide}>
      Start
      <Joined class={styles.start}>
        <input
          value={start}
          aria-label="Start"
          placeholder="now"
          aria-invalid={isInvalid}
          onInput={(event) => change({ start: event.currentTarget.value })}
        />
        <input
          ref={picker}
          type="datetime-local"
          tabIndex={-1}
          aria-hidden
          value={pickerValue(readStart(start, nowMs()) ?? nowMs())}
          onInput={(event) => change({ start: event.currentTarget.value.replace('T', ' ') })}
        />
        {/* Users of a keyboard type the time, and go on to the duration with one Tab */}
        <Button icon={CalendarDays} label="Pick a date" tabIndex={-1} onClick={() => picker.current!.showPicker()} />
      </Joined>
    </label>
  )
}

export function DurationInput({
  duration,
  isInvalid = readDuration(duration) === null,
  change,
}: Readonly<{ duration: string; isInvalid?: boolean; change: Change }>) {
  return (
    <label>
      Duration
      <input
        value={duration}
        aria-invalid={isInvalid}
        onInput={(event) => change({ duration: event.currentTarget.value })}
      />
    </label>
  )
}
