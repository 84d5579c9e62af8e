// /rule-group?tenant=…&namespace=…&name=…: edits a saved rule group as YAML. Without `name`, it creates one.
import { useEffect, useState } from 'preact/hooks'
import type { VersionData } from '../../../protocols/http/dashboard-edits.ts'
import type { SavedGroupData } from '../../../protocols/http/saved-rules.ts'
import { goTo, useAddress } from '../navigation/address.ts'
import { callApi } from '../server/api.ts'
import { draft, keepDraft, useForm } from '../browser/drafts.ts'
import { Button } from '../design/button.tsx'
import { Problem } from '../design/notice.tsx'
import { Sure } from '../parts/sure.tsx'
import { firstTenant, TenantChoice } from '../parts/tenant-choice.tsx'
import { timeText } from '../text.ts'
import { defaultNamespace, deleteGroup, groupLink, saveGroup, textOf, versionsOf, type GroupAddress } from './rules/requests.ts'
import { useChange } from './rules/use-change.ts'
import { SwitchedOff } from '../parts/switched-off.tsx'

/** A text, and the saved version that it began from; '' for none. */
type Source = Readonly<{ text: string; version: string }>

const example = `name: availability
rules:
  - alert: TargetDown
    expr: up == 0
    for: 5m
`

export default function RuleGroupPage() {
  const { parameters } = useAddress()
  const tenant = parameters.get('tenant') ?? firstTenant('configure')
  const address = { tenant, namespace: parameters.get('namespace') ?? defaultNamespace, name: parameters.get('name') ?? '' }
  return <Editor key={groupLink(address)} opened={address} />
}

async function load(address: GroupAddress): Promise<Source & Readonly<{ versions: readonly VersionData[] }>> {
  if (address.name === '') return { text: example, version: '', versions: [] }
  const [{ data }, versions] = await Promise.all([callApi<readonly SavedGroupData[]>('api/promhive/saved_rules'), versionsOf(address)])
  const version = data.find((one) => groupLink(one) === groupLink(address))?.version ?? ''
  return { text: version === '' ? '' : await textOf(address, version), version, versions }
}

function Editor({ opened }: { opened: GroupAddress }) {
  const [address, setAddress, discardAddress] = useForm(`address ${groupLink(opened)}`, opened)
  const [saved, setSaved] = useState<Awaited<ReturnType<typeof load>> | null>(null)
  const [edited, setEdited] = useState(() => JSON.parse(draft(groupLink(opened)) ?? 'null') as Source | null)
  const [isDeleting, setDeleting] = useState(false)
  const { isBusy, problem, run } = useChange()
  const edit = (next: Source | null): void => {
    keepDraft(groupLink(opened), next && JSON.stringify(next))
    setEdited(next)
    if (next === null) discardAddress()
  }
  const reload = (): void => run(async () => setSaved(await load(opened)))
  useEffect(reload, [])
  if (saved === null) return <Problem text={problem} waits />

  const { text, version } = edited ?? saved
  const finish = (change: Promise<unknown>): void => run(() => change.then(() => (edit(null), goTo('rules'))))
  const restore = (earlier: string): void => run(async () => edit({ text: await textOf(opened, earlier), version: saved.version }))
  const isNew = opened.name === ''
  return (
    <form class="form" onSubmit={(event) => (event.preventDefault(), finish(saveGroup(address, text, version)))}>
      <h1 class="name">{isNew ? 'New rule group' : `Rule group ${opened.name}`}</h1>
      <SwitchedOff feature="Saving rules" />
      {isNew && <TenantChoice right="configure" value={address.tenant} choose={(tenant) => setAddress({ tenant })} />}
      <label>
        Namespace
        <input
          required
          disabled={!isNew}
          value={address.namespace}
          onInput={(event) => setAddress({ namespace: event.currentTarget.value })}
        />
      </label>
      <label>
        The group, as in a rule file
        <textarea
          class="json"
          required
          spellcheck={false}
          readOnly={isBusy}
          value={text}
          onInput={(event) => edit({ text: event.currentTarget.value, version })}
        />
      </label>
      <p class="hint">
        {address.tenant !== '' && `Its rules read and write only the series of ${address.tenant}. `}
        {saved.version !== '' && 'To rename it, save a new group and delete this one.'}
      </p>
      <Problem text={problem} />
      <p class="bar">
        <button type="submit" class="main" disabled={isBusy}>
          Save
        </button>
        <Button disabled={isBusy || edited === null} onClick={() => (edit(null), reload())}>
          Discard changes
        </Button>
        <Button disabled={isBusy || saved.version === ''} onClick={() => setDeleting(true)}>
          Delete
        </Button>
      </p>
      {saved.versions.length > 0 && <h2>Versions</h2>}
      {saved.versions.map((one, i) => (
        <p key={i} class="bar">
          {timeText(one.timeMs)} {one.version === '' && 'deleted'} {one.author !== '' && `by ${one.author}`}
          {![saved.version, ''].includes(one.version) && <Button onClick={() => restore(one.version)}>Load into the editor</Button>}
        </p>
      ))}
      {isDeleting && (
        <Sure action="Delete the group" act={() => finish(deleteGroup(opened, saved.version))} close={() => setDeleting(false)}>
          All rules of {opened.name} stop, and their alerts end.
        </Sure>
      )}
    </form>
  )
}
