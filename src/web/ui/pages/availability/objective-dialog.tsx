// The form for an objective for requests. It saves a rule group that has only this objective.
import { useState } from 'preact/hooks'
import { manualLink } from '../../../../../protocols/http/manual.ts'
import {
  checkLabel,
  objectiveNamePattern,
  parseObjectivePercent,
  rateQuery,
  type ObjectiveDefinition,
  type ObjectiveSource,
} from '../../../../../protocols/http/availability/objectives.ts'
import { Button } from '../../design/button.tsx'
import { Dialog, DialogActions } from '../../design/dialog.tsx'
import { Problem } from '../../design/notice.tsx'
import { Sure } from '../../parts/sure.tsx'
import { firstTenant, TenantChoice } from '../../parts/tenant-choice.tsx'
import { ApiFailure, callApi } from '../../server/api.ts'
import { caller } from '../../server/caller.ts'
import { yamlScalar } from '../draft/draft-rule.ts'
import { deleteGroup, saveGroup } from '../rules/requests.ts'
import { useChange } from '../rules/use-change.ts'
import { verbatim } from '../targets/target-options.tsx'

const namespace = 'objectives'

type Fields = Readonly<{ name: string; percent: string; failed: string; total: string; team: string; check: string }>

const inputs: readonly Readonly<{ field: keyof Fields; label: string; placeholder: string }>[] = [
  { field: 'name', label: 'Name', placeholder: 'such as checkout' },
  { field: 'total', label: 'Counter of all requests', placeholder: 'http_requests_total{job="shop"}' },
  { field: 'failed', label: 'Counter of failed requests', placeholder: 'http_requests_total{job="shop", code=~"5.."}' },
  { field: 'percent', label: 'Requests that must succeed in 30 days, in %', placeholder: 'such as 99.9' },
  { field: 'team', label: 'Team that gets its alerts', placeholder: 'none, or such as shop' },
  {
    field: 'check',
    label: 'Check of the same service, so that an outage pages once',
    placeholder: 'optional, such as https://shop.example.org',
  },
]

function fieldsOf(definition: ObjectiveDefinition | undefined): Fields {
  const { name = '', percent = 99.9, failed = '', total = '', labels } = definition ?? {}
  return {
    name,
    percent: String(percent),
    failed,
    total,
    team: labels?.['team'] ?? '',
    check: labels?.[checkLabel] ?? '',
  }
}

/** Throws for the mistakes that need no server. @param old keeps what the form does not have. */
function definitionOf(fields: Fields, old: ObjectiveDefinition | undefined): ObjectiveDefinition {
  const name = fields.name.trim()
  if (!objectiveNamePattern.test(name)) throw new Error('The name must be letters, digits and the characters _ . -')
  const { value: percent, problem } = parseObjectivePercent(fields.percent)
  if (problem !== null) throw new Error(`An objective ${problem}.`)

  const { team: _oldTeam, [checkLabel]: _oldCheck, ...labels } = old?.labels ?? {}
  const team = fields.team.trim()
  const check = fields.check.trim()
  const hasTeam = team !== '' && team !== 'none'
  return {
    name,
    percent,
    failed: fields.failed.trim(),
    total: fields.total.trim(),
    labels: { ...labels, ...(hasTeam && { team }), ...(check !== '' && { [checkLabel]: check }) },
    disabled: old?.disabled ?? [],
  }
}

function groupText(group: string, { name, percent, failed, total, labels, disabled }: ObjectiveDefinition): string {
  const labelLines = Object.entries(labels).map(([label, value]) => `      ${yamlScalar(label)}: ${yamlScalar(value)}`)
  return [
    `name: ${yamlScalar(group)}`,
    'objectives:',
    `  - name: ${yamlScalar(name)}`,
    `    objective: ${percent}`,
    `    failed: ${yamlScalar(failed)}`,
    `    total: ${yamlScalar(total)}`,
    ...(labelLines.length > 0 ? ['    labels:', ...labelLines] : []),
    ...(disabled.length > 0 ? [`    disabled: [${disabled.join(', ')}]`] : []),
    '',
  ].join('\n')
}

/** Null if both queries have series. A mistyped selector would otherwise give a perfect figure, and no alert. */
async function doubtAbout({ failed, total }: ObjectiveDefinition, tenant: string): Promise<string | null> {
  const restriction = tenant === '' ? {} : { extra_label: `${caller!.scopeLabel}=${tenant}` }
  const isEmpty = async (query: string): Promise<boolean> => {
    const parameters = { query: rateQuery(query, '5m'), ...restriction }
    // Saving explains an invalid query better
    const response = await callApi<Readonly<{ result: unknown[] }>>('api/v1/query', parameters).catch(() => null)
    return response?.data.result.length === 0
  }
  if (await isEmpty(total)) return 'The counter of all requests has no samples in the last five minutes.'
  if (await isEmpty(failed)) return 'The counter of failed requests has no samples. That is usual until one has failed.'
  return null
}

type Props = Readonly<{
  /** Null for a new objective. Otherwise its group must be a saved one that has nothing else. */
  source: ObjectiveSource | null
  changed: () => void
  close: () => void
}>

export function ObjectiveDialog({ source, changed, close }: Props) {
  const [fields, setFields] = useState(fieldsOf(source?.definition))
  const [tenant, setTenant] = useState(source?.saved?.tenant ?? firstTenant('configure'))
  const [doubt, setDoubt] = useState<string | null>(null)
  const [isDeleting, setDeleting] = useState(false)
  const { isBusy, problem, run } = useChange()
  const { version, ...address } = source?.saved ?? { tenant, namespace, version: '' }

  const save = async (): Promise<void> => {
    const definition = definitionOf(fields, source?.definition)
    const newDoubt = doubt === null ? await doubtAbout(definition, tenant) : null
    if (newDoubt !== null) return setDoubt(newDoubt)

    await saveGroup(address, groupText(source?.group ?? definition.name, definition), version).catch(
      (thrown: unknown) => {
        const isTaken = source === null && thrown instanceof ApiFailure && thrown.kind === 'conflict'
        throw isTaken ? new Error(`There is already an objective named ${definition.name}.`) : thrown
      },
    )
    changed()
    close()
  }
  const remove = async (): Promise<void> => {
    await deleteGroup({ ...address, name: source!.group }, version)
    changed()
    close()
  }

  return (
    <Dialog title={source === null ? 'Add an objective' : `Edit ${fields.name}`} close={close}>
      <form
        class="form"
        onSubmit={(event) => {
          event.preventDefault()
          run(save)
        }}
      >
        {source === null && <TenantChoice right="configure" value={tenant} choose={setTenant} />}
        {inputs.map(({ field, label, placeholder }) => (
          <label key={field}>
            {label}
            <input
              required={field !== 'team' && field !== 'check'}
              // Its history is stored under the name
              disabled={field === 'name' && source !== null}
              placeholder={placeholder}
              {...verbatim}
              value={fields[field]}
              onInput={(event) => {
                setFields({ ...fields, [field]: event.currentTarget.value })
                setDoubt(null)
              }}
            />
          </label>
        ))}
        <p class="hint small">
          It pages when failures spend the error budget too fast. The <a href={manualLink('objectives')}>manual</a> also
          shows an objective for response times. A check gets its objective under <a href="targets">Targets</a>.
        </p>
        <p role="status" hidden={doubt === null}>
          {doubt} Check its spelling, or save it anyway.
        </p>
        <Problem
          text={problem.replace(/^Cannot save the rule group: |line \d+: (objectives\S*: )?objective "[^"]*": /g, '')}
        />
        <DialogActions>
          {source !== null && (
            <Button kind="danger" disabled={isBusy} onClick={() => setDeleting(true)}>
              Delete
            </Button>
          )}
          <Button onClick={close}>Cancel</Button>
          <Button type="submit" kind="primary" disabled={isBusy}>
            {doubt === null ? 'Save' : 'Save anyway'}
          </Button>
        </DialogActions>
      </form>
      {isDeleting && (
        <Sure action="Delete the objective" act={() => run(remove)} close={() => setDeleting(false)}>
          The alerts of {fields.name} will be resolved. It stays in the reports of its time.
        </Sure>
      )}
    </Dialog>
  )
}
