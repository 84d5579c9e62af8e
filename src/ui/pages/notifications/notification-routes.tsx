// Shows the receivers of an alert with given labels, and the matching routes.
import type { ComponentChildren } from 'preact'
import { useParameter } from '../../navigation/address.ts'
import { useApi } from '../../server/load.ts'
import { alertmanagerPath } from '../../server/where-alertmanagers-are.ts'
import { readMatchers } from '../../alerts/matchers.ts'
import { durationText } from '../../text.ts'

type Found = readonly Readonly<{
  receiver: string
  way: readonly string[]
  groupBy: readonly string[]
  groupWaitMs: number
  groupIntervalMs: number
  repeatIntervalMs: number
  muteTimeIntervals: readonly string[]
  activeTimeIntervals: readonly string[]
}>[]

export function WhereTo({ children }: { children: ComponentChildren }) {
  const [text, setText] = useParameter('labels')
  const read = readMatchers(text)
  const isGood = read !== null && read.every(({ isEqual, isRegex }) => isEqual && !isRegex)
  const labels = JSON.stringify(Object.fromEntries((isGood ? read : []).map(({ name, value }) => [name, value])))
  const { answer } = useApi<Found>(alertmanagerPath('api/promhive/receivers'), { labels })
  return (
    <>
      <div class="bar">
        <h1>Notifications</h1>
        {children}
        <input
          type="search"
          class="filter wider"
          value={text}
          aria-invalid={!isGood}
          placeholder='alertname="DiskFull", severity="page"'
          aria-label="Labels of an alert"
          onInput={(event) => setText(event.currentTarget.value)}
        />
      </div>
      {!isGood && <p class="hint">Write labels as alertname="DiskFull", severity="page".</p>}
      {answer !== null && isGood && (
        <ul class="alerts">
          {answer.data.map((route) => (
            <li key={route.way.join()} class="quieted">
              <b class="name">{route.receiver}</b>
              <div>
                {route.way.map((matchers, i) => (
                  <span key={i}>
                    {i > 0 && ' → '}
                    <code class="name">{i === 0 ? 'every alert' : matchers}</code>
                  </span>
                ))}
              </div>
              <div class="small quiet">
                {route.groupBy.length === 0 ? 'all in one message' : `one message for each ${route.groupBy.join(', ')}`}
                {route.muteTimeIntervals.length > 0 && `; not in ${route.muteTimeIntervals.join(', ')}`}
                {route.activeTimeIntervals.length > 0 && `; only in ${route.activeTimeIntervals.join(', ')}`}
              </div>
              <div class="figures small">
                after {durationText(route.groupWaitMs)}
                <div class="quiet">again after {durationText(route.repeatIntervalMs)}</div>
              </div>
            </li>
          ))}
        </ul>
      )}
    </>
  )
}
