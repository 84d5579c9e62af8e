// The newest notifications of an Alertmanager, including failed and suppressed ones, each with its reason.
import { Send } from 'lucide'
import { useChoices, useParameter } from '../../navigation/address.ts'
import type { HistoryResponse } from '../../../../../protocols/http/decision-responses.ts'
import { useApi } from '../../server/load.ts'
import { alertmanagerPath } from '../../server/where-alertmanagers-are.ts'
import { DecisionList, wordOf } from '../../alerts/decision-list.tsx'
import type { Known } from '../../parts/decisions.tsx'
import { Empty } from '../../design/empty.tsx'
import { Chips, Filter } from '../../design/choices.tsx'

const kinds = ['sent', 'failed', 'silenced', 'inhibited', 'muted', 'deduplicated'] as const
/** The default selection: notifications that were sent, or should have been. */
const defaultKinds = ['sent', 'failed']

/** @param known the current silences and alerts, by which reasons show names instead of ids. */
export function History({ known }: { known: Known }) {
  const [search, setSearch] = useParameter('search')
  const [chosen, choose] = useChoices('decision', defaultKinds)
  const { answer } = useApi<HistoryResponse>(alertmanagerPath('api/promhive/history'), {
    parameters: { decision: chosen, ...(search !== '' && { search }) },
    everyMs: 10_000,
  })
  const decisions = answer?.data.decisions ?? []
  return (
    <>
      <div class="bar">
        <Filter value={search} set={setSearch} what="by receiver, reason or labels" />
        <Chips
          chips={kinds.map((value) => ({ value, name: wordOf(value), count: null }))}
          chosen={chosen}
          choose={choose}
        />
      </div>
      {answer !== null && decisions.length === 0 && (
        <Empty icon={Send} title="No notifications">
          {search === '' ? 'The history has no entries of the selected kinds.' : 'No entry matches the filter.'}
        </Empty>
      )}
      <DecisionList decisions={decisions} known={known} names />
      {answer !== null && answer.data.decisionsLeftOut > 0 && (
        <p class="hint">{answer.data.decisionsLeftOut} older ones: filter to see them.</p>
      )}
    </>
  )
}
