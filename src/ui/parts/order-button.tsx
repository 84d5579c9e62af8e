// Buttons for orders to an actor: to do its work now, e.g. scrape a target, or to pause.
import { useState } from 'preact/hooks'
import { messageOf } from '../server/api.ts'
import { sendChange } from '../server/changes.ts'
import { clockText } from '../text.ts'
import { Button } from '../design/button.tsx'

type Props = Readonly<{ name: string; path: string; parameters: Readonly<Record<string, string>>; done: () => void }>

export function OrderButton({ name, path, parameters, done }: Props) {
  const [isUnderWay, setUnderWay] = useState(false)
  const [problem, setProblem] = useState('')
  const order = (): void => {
    setUnderWay(true)
    setProblem('')
    sendChange('POST', `${path}?${new URLSearchParams(parameters).toString()}`)
      .then(done, (thrown: unknown) => setProblem(messageOf(thrown)))
      .finally(() => setUnderWay(false))
  }
  return (
    <>
      <Button disabled={isUnderWay} onClick={order}>
        {name}
      </Button>
      {problem !== '' && (
        <span class="error" role="alert">
          {problem}
        </span>
      )}
    </>
  )
}

type PauseProps = Omit<Props, 'name'> & Readonly<{ until: string | undefined }>

/** Pauses a target or a rule group for an hour, or ends its pause. */
export function PauseButton({ parameters, until, ...order }: PauseProps) {
  const isPaused = until !== undefined
  return (
    <>
      {isPaused && <span class="quiet">paused until {clockText(until)}</span>}
      <OrderButton
        {...order}
        name={isPaused ? 'End the pause' : 'Pause for an hour'}
        parameters={{ ...parameters, duration: isPaused ? '0' : '1h' }}
      />
    </>
  )
}
