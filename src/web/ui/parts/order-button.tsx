// A hook and a button that send an order: a POST request that tells the server to do something now, such as scraping a
// target, or to pause it.
import { RefreshCw } from 'lucide'
import { useState } from 'preact/hooks'
import { messageOf } from '../server/api.ts'
import { sendChange } from '../server/changes.ts'
import { Button } from '../design/button.tsx'
import { State } from '../design/state.tsx'

type OrderParameters = Readonly<Record<string, string>>

/** @param done called after each order that has succeeded. */
export function useOrder(done: () => void) {
  const [isUnderWay, setUnderWay] = useState(false)
  const [problem, setProblem] = useState('')
  const send = (path: string, parameters: OrderParameters): void => {
    setUnderWay(true)
    setProblem('')
    sendChange('POST', `${path}?${new URLSearchParams(parameters).toString()}`)
      .then(done, (thrown: unknown) => setProblem(messageOf(thrown)))
      .finally(() => setUnderWay(false))
  }
  return { isUnderWay, problem, send }
}

type Props = Readonly<{ name: string; path: string; parameters: OrderParameters; done: () => void }>

export function OrderButton({ name, path, parameters, done }: Props) {
  const { isUnderWay, problem, send } = useOrder(done)
  return (
    <>
      <Button isSmall icon={RefreshCw} disabled={isUnderWay} onClick={() => send(path, parameters)}>
        {name}
      </Button>
      {problem !== '' && (
        <span class="name" role="alert">
          <State of="bad">{problem}</State>
        </span>
      )}
    </>
  )
}
