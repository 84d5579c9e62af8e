// The dialog that adds a service to the status page, or changes the name and the checks of one.
import { X } from 'lucide'
import { useState } from 'preact/hooks'
import { statusPageLimits, type StatusPageService } from '../../../../../protocols/http/availability/status-page.ts'
import { Button } from '../../design/button.tsx'
import { useApi } from '../../server/load.ts'
import type { LabelSet } from '../../text.ts'
import { ChangeDialog } from './change-dialog.tsx'
import { changePage } from './requests.ts'
import styles from './status-page.module.css'

type Check = Readonly<{ job: string; instance: string; team: string }>

/** `old` is null for a new service. */
type Props = Readonly<{ old: StatusPageService | null; changed: () => void; close: () => void }>

const pollEveryMs = 5_000
const choicesMax = 1_000

const keyOf = ({ job, instance, team }: Check): string => JSON.stringify([job, instance, team])

function choiceText({ job, instance, team }: Check, choices: readonly Check[]): string {
  const hasNamesakes = choices.some((other) => other.instance === instance && other.job === job && other.team !== team)
  return hasNamesakes && team !== '' ? `${instance} (${job}, team ${team})` : `${instance} (${job})`
}

function useChecks(selector: string): Check[] {
  const parameters = { query: `group by (job, instance, team) (${selector})`, limit: String(choicesMax) }
  const { answer } = useApi<Readonly<{ result: readonly Readonly<{ metric: LabelSet }>[] }>>('api/v1/query', {
    parameters,
    everyMs: pollEveryMs,
  })
  return (answer?.data.result ?? [])
    .map(({ metric: { job = '', instance = '', team = '' } }) => ({ job, instance, team }))
    .sort((a, b) => a.instance.localeCompare(b.instance))
}

export function ServiceDialog({ old, changed, close }: Props) {
  const [name, setName] = useState(old?.name ?? '')
  const [checks, setChecks] = useState<readonly Check[]>(old?.checks ?? [])
  const groups = [
    { title: 'Checks', choices: useChecks('up and on (job, instance) probe_success') },
    { title: 'Machines and exporters', choices: useChecks('up unless on (job, instance) probe_success') },
  ]
  const lacks = (list: readonly Check[]) => (check: Check) => !list.some((other) => keyOf(other) === keyOf(check))

  const add = (select: HTMLSelectElement): void => {
    const chosen = groups.flatMap(({ choices }) => choices).filter((check) => keyOf(check) === select.value)
    setChecks([...checks, ...chosen])
    select.value = ''
  }
  // Checks are added first, because a service goes with its last one
  const send = async (): Promise<void> => {
    if (old !== null && name !== old.name) await changePage('services/rename', { service: old.name, name })
    for (const { job, instance, team } of checks.filter(lacks(old?.checks ?? [])))
      await changePage('services', { name, target: instance, job, team })
    for (const { job, instance, team } of old?.checks.filter(lacks(checks)) ?? [])
      await changePage('services/remove', { service: name, target: instance, job, team })
  }
  return (
    <ChangeDialog
      title={old === null ? 'Add a service' : `Change ${old.name}`}
      action="Save"
      {...{ send, changed, close }}
    >
      <label>
        Public name
        <input
          required
          maxLength={statusPageLimits.nameLengthMax}
          placeholder="Shop"
          value={name}
          onInput={(event) => setName(event.currentTarget.value)}
        />
      </label>
      <label>
        Checks, which the page does not show
        <select required={checks.length === 0} onChange={(event) => add(event.currentTarget)}>
          <option value="">{checks.length === 0 ? 'Choose a check' : 'Add another'}</option>
          {groups.map(({ title, choices }) => (
            <optgroup key={title} label={title}>
              {choices.filter(lacks(checks)).map((check) => (
                <option key={keyOf(check)} value={keyOf(check)}>
                  {choiceText(check, choices)}
                </option>
              ))}
            </optgroup>
          ))}
        </select>
      </label>
      {checks.map((check) => (
        <p key={keyOf(check)} class={styles.check}>
          {check.instance}
          <Button
            kind="plain"
            icon={X}
            label={`Remove ${check.instance}`}
            onClick={() => setChecks(checks.filter(lacks([check])))}
          />
        </p>
      ))}
      <p class="hint">The service has an outage while the alert for one of its checks fires.</p>
    </ChangeDialog>
  )
}
