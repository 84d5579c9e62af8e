// The settings of a whole dashboard: title, tags, variables, and its earlier versions.
import { useState } from 'preact/hooks'
import type { VersionData } from '../../../../protocols/http/dashboard-edits.ts'
import type { DashboardData, VariableData } from '../../../../protocols/http/dashboards.ts'
import { useApi, useApiState } from '../../server/load.ts'
import { Button } from '../../design/button.tsx'
import { Problem } from '../../design/notice.tsx'
import { timeText } from '../../text.ts'
import type { Draft } from './draft.ts'
import { TextField } from './fields.tsx'
import { earlierSource, messageOf } from './requests.ts'
import { LoadBoundary } from '../../parts/load-boundary.tsx'
import { useForm } from '../../browser/drafts.ts'

export function DashboardSettings({ draft, dashboard }: Readonly<{ draft: Draft; dashboard: DashboardData }>) {
  const { isBusy } = draft
  const setTags = (text: string): void =>
    draft.type({
      kind: 'dashboard',
      tags: text
        .split(',')
        .map((tag) => tag.trim())
        .filter((tag) => tag !== ''),
    })
  return (
    <>
      <TextField label="Title" value={dashboard.title} isBusy={isBusy} set={(title) => draft.type({ kind: 'dashboard', title })} />
      <TextField label="Tags, separated by commas" value={dashboard.tags.join(', ')} isBusy={isBusy} set={setTags} />
      {dashboard.variables.map(
        (variable) => variable.kind !== 'source' && <Variable key={variable.name} draft={draft} variable={variable} />,
      )}
      <NewVariable draft={draft} taken={dashboard.variables.map(({ name }) => name)} />
    </>
  )
}

function Variable({ draft, variable: { name, kind, query, isMulti } }: Readonly<{ draft: Draft; variable: VariableData }>) {
  const edit = { kind: 'variable', name, query, isMulti } as const
  return (
    <fieldset>
      <legend>Variable ${name}</legend>
      {kind === 'query' ? (
        <TextField label="Query" value={query} isBusy={draft.isBusy} set={(text) => draft.type({ ...edit, query: text })} />
      ) : (
        <p class="hint">Its JSON has the settings of this kind of variable.</p>
      )}
      <p class="bar">
        {kind === 'query' && (
          <label>
            <input type="checkbox" checked={isMulti} disabled={draft.isBusy} onChange={() => draft.apply({ ...edit, isMulti: !isMulti })} />{' '}
            Several values, or all
          </label>
        )}
        <Button aria-label={`Remove the variable ${name}`} onClick={() => draft.apply({ kind: 'removeVariable', name })}>
          Remove
        </Button>
      </p>
    </fieldset>
  )
}

function NewVariable({ draft, taken }: Readonly<{ draft: Draft; taken: readonly string[] }>) {
  const [{ label, selector }, change, discard] = useForm('new variable', { label: '', selector: '' })
  const labels = useApi<readonly string[]>('api/v1/labels', { limit: '1000' }).answer?.data ?? []
  const name = label.trim().replace(/^_+|_+$/g, '')
  const isTaken = taken.includes(name)
  const add = (event: Event): void => {
    event.preventDefault()
    const query = `label_values(${[selector.trim(), label.trim()].filter((part) => part !== '').join(', ')})`
    draft.apply({ kind: 'variable', name, query, isMulti: true })
    discard()
  }
  return (
    <form onSubmit={add}>
      <fieldset>
        <legend>New variable</legend>
        <label>
          With the values of the label
          <input
            list="labels"
            required
            value={label}
            aria-invalid={isTaken}
            onInput={(event) => change({ label: event.currentTarget.value })}
          />
        </label>
        <datalist id="labels">
          {labels.map((one) => (
            <option key={one} value={one} />
          ))}
        </datalist>
        <label>
          In the series
          <input
            placeholder='all, or such as up{job="node"}'
            value={selector}
            onInput={(event) => change({ selector: event.currentTarget.value })}
          />
        </label>
        <p class="bar">
          <button type="submit" disabled={isTaken}>
            Add the variable
          </button>
          <span class="hint">{isTaken ? 'It exists already.' : `In queries: {${label.trim() || 'job'}=~"$${name || 'job'}"}`}</span>
        </p>
      </fieldset>
    </form>
  )
}

/** Loading a version is an edit like any other: it is shown, and can be saved or undone. */
export function Versions({ draft, uid }: Readonly<{ draft: Draft; uid: string }>) {
  const loaded = useApiState<readonly VersionData[]>('api/promhive/dashboard/versions', { uid })
  const { answer } = loaded
  const [failure, setFailure] = useState('')
  const load = (version: string): void =>
    void earlierSource(uid, version).then(
      (text) => draft.replace(text),
      (thrown: unknown) => setFailure(messageOf(thrown)),
    )
  return (
    <>
      <LoadBoundary of={[loaded]} />
      <Problem text={failure} />
      {answer?.data.length === 0 && <p class="hint">This dashboard has not been saved here yet.</p>}
      <ul class="versions">
        {answer?.data.map(({ version, author, isFromFile, timeMs }, i) => (
          <li key={i} class="bar">
            <span class="name">
              {timeText(timeMs)} <b>{isFromFile ? 'found in the file' : author}</b>
            </span>
            {version === '' || version === draft.data?.version ? (
              <span class="quiet push">{version === '' ? 'deleted' : 'shown'}</span>
            ) : (
              <Button class="push" aria-label={`Load the version of ${timeText(timeMs)}`} onClick={() => load(version)}>
                Load
              </Button>
            )}
          </li>
        ))}
      </ul>
    </>
  )
}
