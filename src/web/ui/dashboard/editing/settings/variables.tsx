// The variables of a dashboard, and the form for a new one.
import { Plus } from 'lucide'
import { variableTypes, type VariableType } from '../../../../../../protocols/http/dashboards/edits.ts'
import type { VariableData } from '../../../../../../protocols/http/dashboards/dashboards.ts'
import { useForm } from '../../../browser/drafts.ts'
import { Button } from '../../../design/button.tsx'
import { Choice } from '../../../design/choices.tsx'
import { Problem } from '../../../design/notice.tsx'
import { useApi } from '../../../server/load.ts'
import { durationMs } from '../../../time/times.ts'
import { normalDuration } from '../../../time/typed-duration.ts'
import type { Draft } from '../draft.ts'
import { CheckField, Setting, TextField } from '../fields.tsx'
import { Card, Group } from '../sheet.tsx'

/** The texts of the form for each kind of variable. `field` labels the input that defines its values. */
const formsByType = {
  query: {
    title: 'Values of a label',
    field: 'Query',
    placeholder: 'All, or such as up{job="node"}',
    allowsSeveral: true,
  },
  custom: { title: 'Custom list', field: 'Values', placeholder: 'eu, us, Asia : ap', allowsSeveral: true },
  interval: { title: 'Interval', field: 'Intervals', placeholder: '1m, 5m, 1h', allowsSeveral: false },
  text: { title: 'Text', field: 'Default', placeholder: 'None', allowsSeveral: false },
}

/** Leaves out variables of the kind `source`: they choose a data source, which is always this server. */
export const Variables = ({ draft, variables }: Readonly<{ draft: Draft; variables: readonly VariableData[] }>) => (
  <Group title="Variables" isOpenAtFirst>
    {variables.map(
      (variable) => variable.kind !== 'source' && <Variable key={variable.name} draft={draft} variable={variable} />,
    )}
    <NewVariable draft={draft} takenNames={variables.map(({ name }) => name)} />
  </Group>
)

/** Writes the options of a variable as users type them: `eu, Asia : ap`. */
const optionsText = ({ options }: VariableData): string =>
  options.map(({ text, value }) => (text === value ? value : `${text} : ${value}`).replaceAll(',', '\\,')).join(', ')

/** Intervals are inserted into queries, so they need PromQL's syntax. */
const normalContent = (type: VariableType, text: string): string =>
  type === 'interval' ? text.split(',').map(normalDuration).join(', ') : text

function Variable({ draft, variable }: Readonly<{ draft: Draft; variable: VariableData }>) {
  const { name, kind, isMulti, options } = variable
  const { isBusy } = draft
  /** Undefined if the form cannot edit this kind of variable. */
  const type = variableTypes.find((editableType) => editableType === kind)
  // A dashboard's JSON may have the values of a list only as saved options, without a query
  const edit = { kind: 'variable', name, type, query: variable.query || optionsText(variable), isMulti } as const
  const invalidInterval = type === 'interval' ? options.find(({ value }) => durationMs(value) === null) : undefined
  return (
    <Card
      title={`Variable $${name}`}
      removeLabel={`Remove the variable ${name}`}
      remove={() => draft.apply({ kind: 'removeVariable', name })}
    >
      {type === undefined ? (
        <p class="hint">This kind of variable is edited in the tab JSON.</p>
      ) : (
        <TextField
          label={formsByType[type].field}
          value={edit.query}
          isBusy={isBusy}
          set={(query) => draft.type({ ...edit, query: normalContent(type, query) })}
        />
      )}
      {invalidInterval !== undefined && <Problem text={`"${invalidInterval.value}" is not a duration such as 5m.`} />}
      {type !== undefined && formsByType[type].allowsSeveral && (
        <CheckField
          label="Several values, or all"
          value={isMulti}
          isBusy={isBusy}
          isDisabled={isBusy}
          set={(next) => draft.apply({ ...edit, isMulti: next })}
        />
      )}
    </Card>
  )
}

function NewVariable({ draft, takenNames }: Readonly<{ draft: Draft; takenNames: readonly string[] }>) {
  // `label` is the variable's name, and for a query also the label whose values it lists. `content` is the selector of
  // a query, or else the values
  const [form, change, discard] = useForm('new variable', { type: 'query' as VariableType, label: '', content: '' })
  const type = form.type
  const label = form.label.trim()
  const content = form.content.trim()
  const isQuery = type === 'query'
  const labels = useApi<readonly string[]>('api/v1/labels', { parameters: { limit: '1000' } }).answer?.data ?? []
  // Without a leading `$`, and without underscores at either end
  const name = label.replace(/^[$_]+|_+$/g, '')
  const isTaken = takenNames.includes(name)

  const add = (event: Event): void => {
    event.preventDefault()
    const queryArguments = [content, label].filter((part) => part !== '')
    const query = isQuery ? `label_values(${queryArguments.join(', ')})` : normalContent(type, content)
    draft.apply({ kind: 'variable', name, type, query, isMulti: formsByType[type].allowsSeveral })
    discard()
  }

  // An example of the variable in a query, with placeholders until the user has typed a name
  const exampleLabel = (isQuery ? label : name) || 'job'
  const exampleSelector = `{${exampleLabel}=~"$${name || 'job'}"}`
  const usage = type === 'interval' ? `rate(…[$${name || 'interval'}])` : exampleSelector
  return (
    <form onSubmit={add}>
      <Card title="New variable">
        <Setting label="Kind">
          <Choice
            aria-label="Kind"
            value={type}
            options={variableTypes.map((option) => [option, formsByType[option].title] as const)}
            choose={(next) => change({ type: next as VariableType, content: '' })}
          />
        </Setting>
        <Setting label={isQuery ? 'Label' : 'Name'}>
          <input
            list="labels"
            required
            value={form.label}
            aria-invalid={isTaken}
            onInput={(event) => change({ label: event.currentTarget.value })}
          />
        </Setting>
        <datalist id="labels">
          {isQuery && labels.map((labelName) => <option key={labelName} value={labelName} />)}
        </datalist>
        <Setting label={isQuery ? 'In series' : formsByType[type].field}>
          <input
            placeholder={formsByType[type].placeholder}
            required={type === 'custom' || type === 'interval'}
            value={form.content}
            onInput={(event) => change({ content: event.currentTarget.value })}
          />
        </Setting>
        <p class="bar">
          <Button type="submit" icon={Plus} disabled={isTaken}>
            Add the variable
          </Button>
          <span class="hint small name">{isTaken ? 'It exists already.' : `In queries: ${usage}`}</span>
        </p>
      </Card>
    </form>
  )
}
