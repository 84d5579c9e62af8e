// Shows an error notice for each service discovery configuration that is failing.
import { manualTopics } from '../../../../protocols/http/manual-topics.ts'
import type { DiscoveryTroublesData } from '../../../../protocols/http/prometheus-responses.ts'
import { Notice } from '../design/notice.tsx'
import { agoText, sentence } from '../text.ts'

export type Trouble = DiscoveryTroublesData[number]

export const Troubles = ({ all }: { all: readonly Trouble[] }) =>
  all.map(({ scrapePool, mechanism, reason, since }) => (
    <Notice key={`${scrapePool} ${mechanism} ${reason}`} kind="bad" manual={manualTopics.discovery}>
      <b>
        Discovery by {mechanism} is failing{scrapePool !== '' && ` for ${scrapePool}`}:
      </b>{' '}
      {sentence(reason)} It began {agoText(since)}. The targets that were found before remain.
    </Notice>
  ))
