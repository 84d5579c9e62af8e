// The state of a form that sends a change to the server.
import { useState } from 'preact/hooks'

/**
 * `run` starts a change. `problem` is its error for display, with a position such as `group:3:5` turned into `line 3`.
 */
export function useChange(): Readonly<{
  isBusy: boolean
  problem: string
  run: (change: () => Promise<void>) => void
}> {
  const [state, setState] = useState({ isBusy: false, problem: '' })
  const run = (change: () => Promise<void>): void => {
    setState({ isBusy: true, problem: '' })
    change().then(
      () => setState({ isBusy: false, problem: '' }),
      (thrown: Error) =>
        setState({
          isBusy: false,
          problem: thrown.message.replace(/^cannot/, 'Cannot').replace(/\bgroup:(\d+):\d+/g, 'line $1'),
        }),
    )
  }
  return { ...state, run }
}
