// Sections of service discovery that fail.
import type { DiscoveryTroublesData } from '../../../protocols/http/prometheus-responses.ts'
import { agoText } from '../text.ts'
import { State } from '../design/state.tsx'

export type Trouble = DiscoveryTroublesData[number]

/** What discovery cannot do now. The targets below are those it found before. */
export function Troubles({ all }: { all: readonly Trouble[] }) {
  return (
    <ul class="cards">
      {all.map(({ mechanism, reason, since }) => (
        <li key={mechanism + reason} class="firing">
          <State of="bad">{mechanism} fails</State>
          <span>
            {reason} <span class="quiet">began {agoText(since)}; its last targets stay</span>
          </span>
        </li>
      ))}
    </ul>
  )
}
