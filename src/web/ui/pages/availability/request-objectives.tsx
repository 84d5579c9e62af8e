// The objectives for requests on the page Availability, with their figures and budgets.
import { Pencil, Plus } from 'lucide'
import { useState } from 'preact/hooks'
import { printPercent } from '../../../../../protocols/http/availability/reports.ts'
import {
  estimateNote,
  objectivesPath,
  type ObjectiveList,
  type ObjectiveSource,
  type RequestObjective,
} from '../../../../../protocols/http/availability/objectives.ts'
import { minuteText } from '../../availability/texts.ts'
import { Button, LinkButton } from '../../design/button.tsx'
import { State } from '../../design/state.tsx'
import { Table } from '../../design/table.tsx'
import type { Team } from '../../parts/team-choice.tsx'
import { useFlags } from '../../server/flags.ts'
import { useApi } from '../../server/load.ts'
import { matches } from '../../text.ts'
import { groupLink, savesRules } from '../rules/requests.ts'
import { ObjectiveDialog } from './objective-dialog.tsx'
import type { Period } from './period.tsx'
import styles from './request-objectives.module.css'
import { Budget } from './target-table.tsx'

type FoundObjectives = Readonly<{ shown: readonly RequestObjective[]; periodStartMs: number; reload: () => void }>

/** The page loads them, because its CSV file has them too. */
export function useRequestObjectives(period: Period, team: Team, search: string): FoundObjectives {
  const loaded = useApi<ObjectiveList>(objectivesPath.slice(1), {
    parameters: { ...period, team: team ?? [] },
    everyMs: 60_000,
  })
  const list = loaded.answer?.data
  const shown = (list?.objectives ?? []).filter(({ labels }) => matches(search, Object.values(labels).join(' ')))
  return { shown, periodStartMs: list?.period.startMs ?? 0, reload: loaded.again }
}

export function RequestObjectives({ shown, periodStartMs, reload }: FoundObjectives) {
  const flags = useFlags()
  // The objective whose dialog is open; a null `source` is a new one
  const [edited, setEdited] = useState<Readonly<{ source: ObjectiveSource | null }> | null>(null)

  return (
    <>
      {shown.length > 0 && (
        <Table columns={['Objectives for requests', '#Succeeded', 'Error budget']} class={styles.objectives}>
          {shown.map((objective) => (
            <tr key={JSON.stringify(objective.labels)}>
              <th scope="row">
                <b>{objective.name}</b> <EditButton of={objective} edit={(source) => setEdited({ source })} />
                <small>{aboutText(objective)}</small>
              </th>
              <td class="number">
                <Figure of={objective} periodStartMs={periodStartMs} />
              </td>
              <td>
                <Budget {...objective} />
              </td>
            </tr>
          ))}
        </Table>
      )}
      {shown.length > 0 && <p class="hint">{estimateNote}</p>}
      {savesRules(flags) && (
        <p class="unprinted">
          <Button icon={Plus} onClick={() => setEdited({ source: null })}>
            Add an objective for requests
          </Button>
        </p>
      )}
      {edited && <ObjectiveDialog source={edited.source} changed={reload} close={() => setEdited(null)} />}
    </>
  )
}

function aboutText({ team, isRemoved, source }: RequestObjective): string {
  const file = source?.saved === null && `in ${source.file.split('/').at(-1)}`
  return [team && `team ${team}`, file, isRemoved && 'removed'].filter(Boolean).join(' · ')
}

function Figure({ of: objective, periodStartMs }: Readonly<{ of: RequestObjective; periodStartMs: number }>) {
  const { successPercent, isMet, percent, dataStartMs } = objective
  return (
    <>
      <b>{printPercent(successPercent)}</b>
      {isMet === false && (
        <small>
          <State of="bad">below {percent} %</State>
        </small>
      )}
      {dataStartMs !== null && dataStartMs > periodStartMs && <small>since {minuteText(dataStartMs)}</small>}
    </>
  )
}

/** The form would drop whatever else a group has, so such a group opens as YAML. */
function EditButton({
  of: { name, source },
  edit,
}: Readonly<{ of: RequestObjective; edit: (source: ObjectiveSource) => void }>) {
  const flags = useFlags()
  if (!source?.saved || !savesRules(flags, source.saved.tenant)) return null
  const look = { kind: 'plain', isSmall: true, icon: Pencil, label: `Edit ${name}` } as const
  return (
    <span class="unprinted">
      {source.sharesGroup ? (
        <LinkButton {...look} href={groupLink({ ...source.saved, name: source.group })} />
      ) : (
        <Button {...look} onClick={() => edit(source)} />
      )}
    </span>
  )
}
