// The settings of a whole dashboard: title, tags, variables, and its earlier versions.
import { Download, Plus, Trash2 } from 'lucide'
import { useState } from 'preact/hooks'
import type { VersionData } from '../../../../protocols/http/dashboard-edits.ts'
import type { DashboardData, VariableData } from '../../../../protocols/http/dashboards.ts'
import { useApi, useApiState } from '../../server/load.ts'
import { Button } from '../../design/button.tsx'
import { Problem } from '../../design/notice.tsx'
import { timeText } from '../../text.ts'
import type { Draft } from './draft.ts'
import styles from './editing-sheet.module.css'
import { CheckField, JsonField, Setting, TextField } from './fields.tsx'
import { earlierSource, messageOf, remove } from './requests.ts'
import { Actions, Card, Group, Sheet, type SheetProps } from './sheet.tsx'
import { download } from '../../browser/download.ts'
import { goTo } from '../../navigation/address.ts'
import { Sure } from '../../parts/sure.tsx'
import { List } from '../../design/list.tsx'
import { LoadBoundary } from '../../parts/load-boundary.tsx'
import { useForm } from '../../browser/drafts.ts'

export function DashboardSheet({ uid, draft, data: { dashboard, text }, close }: SheetProps & Readonly<{ uid: string }>) {
  const [isDeleting, setDeleting] = useState(false)
  const [problem, setProblem] = useState('')
  const act = (): void =>
    void remove(uid, draft.base).then(
      () => (draft.discard(), goTo('dashboards')),
      (thrown: unknown) => setProblem(messageOf(thrown)),
    )
  const tabs = {
    Dashboard: (
      <>
        <DashboardSettings draft={draft} dashboard={dashboard} />
        <Problem text={problem} />
        <Actions>
          <Button icon={Download} onClick={() => download(text, 'application/json', `${uid}.json`)}>
            Download
          </Button>
          <Button kind="danger" icon={Trash2} onClick={() => setDeleting(true)}>
            Delete the dashboard
          </Button>
        </Actions>
        {isDeleting && (
          <Sure action="Delete" act={act} close={() => setDeleting(false)}>
            Delete the dashboard {dashboard.title} for everybody?
          </Sure>
        )}
      </>
    ),
    Versions: <Versions draft={draft} uid={uid} />,
    // Browsers remove the carriage returns from the text of a field
    JSON: (
      <JsonField
        label="JSON of the dashboard"
        value={text}
        hasFailed={draft.problem !== ''}
        isBusy={draft.isBusy}
        set={(json) => draft.replace(text.includes('\r\n') ? json.replace(/\r?\n/g, '\r\n') : json)}
      />
    ),
  }
  return <Sheet label="Settings of the dashboard" tabs={tabs} close={close} />
}

function DashboardSettings({ draft, dashboard }: Readonly<{ draft: Draft; dashboard: DashboardData }>) {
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
      <TextField label="Tags" placeholder="Separated by commas" value={dashboard.tags.join(', ')} isBusy={isBusy} set={setTags} />
      <Group title="Variables" isOpenAtFirst>
        {dashboard.variables.map(
          (variable) => variable.kind !== 'source' && <Variable key={variable.name} draft={draft} variable={variable} />,
        )}
        <NewVariable draft={draft} taken={dashboard.variables.map(({ name }) => name)} />
      </Group>
    </>
  )
}

function Variable({ draft, variable: { name, kind, query, isMulti } }: Readonly<{ draft: Draft; variable: VariableData }>) {
  const edit = { kind: 'variable', name, query, isMulti } as const
  return (
    <Card
      title={`Variable $${name}`}
      removeLabel={`Remove the variable ${name}`}
      remove={() => draft.apply({ kind: 'removeVariable', name })}
    >
      {kind === 'query' ? (
        <>
          <TextField label="Query" value={query} isBusy={draft.isBusy} set={(text) => draft.type({ ...edit, query: text })} />
          <CheckField
            label="Several values, or all"
            value={isMulti}
            isBusy={draft.isBusy}
            isDisabled={draft.isBusy}
            set={(next) => draft.apply({ ...edit, isMulti: next })}
          />
        </>
      ) : (
        <p class="hint">This kind of variable is edited in the tab JSON.</p>
      )}
    </Card>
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
      <Card title="New variable">
        <Setting label="Label">
          <input
            list="labels"
            required
            value={label}
            aria-invalid={isTaken}
            onInput={(event) => change({ label: event.currentTarget.value })}
          />
        </Setting>
        <datalist id="labels">
          {labels.map((one) => (
            <option key={one} value={one} />
          ))}
        </datalist>
        <Setting label="In series">
          <input
            placeholder='All, or such as up{job="node"}'
            value={selector}
            onInput={(event) => change({ selector: event.currentTarget.value })}
          />
        </Setting>
        <p class="bar">
          <Button type="submit" icon={Plus} disabled={isTaken}>
            Add the variable
          </Button>
          <span class="hint small name">
            {isTaken ? 'It exists already.' : `In queries: {${label.trim() || 'job'}=~"$${name || 'job'}"}`}
          </span>
        </p>
      </Card>
    </form>
  )
}

/** Loading a version is an edit like any other: it is shown, and can be saved or undone. */
function Versions({ draft, uid }: Readonly<{ draft: Draft; uid: string }>) {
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
      <List>
        {answer?.data.map(({ version, author, isFromFile, timeMs }, i) => (
          <li key={i} class={styles.version}>
            <span class="name">
              {timeText(timeMs)} <b>{isFromFile ? 'found in the file' : author}</b>
            </span>
            {version === '' || version === draft.data?.version ? (
              <span class="quiet push">{version === '' ? 'deleted' : 'shown'}</span>
            ) : (
              <Button isSmall class="push" aria-label={`Load the version of ${timeText(timeMs)}`} onClick={() => load(version)}>
                Load
              </Button>
            )}
          </li>
        ))}
      </List>
    </>
  )
}
