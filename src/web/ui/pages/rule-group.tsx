// /rule-group?tenant=…&namespace=…&name=…: edits a saved rule group as YAML. Without `name`, it creates one.
//
// A saved group is one that was created through the UI or API, not in a rule file. Its address is its tenant, namespace
// and name. The server keeps earlier versions, and the version '' in that list marks a deletion.
import { Trash2 } from 'lucide'
import { useEffect, useState } from 'preact/hooks'
import type { VersionData } from '../../../../protocols/http/dashboards/edits.ts'
import type { SavedGroupData } from '../../../../protocols/http/saved-rules.ts'
import { goTo, useAddress } from '../navigation/address.ts'
import { callApi } from '../server/api.ts'
import { useEdits, useForm } from '../browser/drafts.ts'
import { Button } from '../design/button.tsx'
import { List } from '../design/list.tsx'
import { Problem } from '../design/notice.tsx'
import { PageHeader } from '../design/page-header.tsx'
import { State } from '../design/state.tsx'
import { Sure } from '../parts/sure.tsx'
import { firstTenant, TenantChoice } from '../parts/tenant-choice.tsx'
import { timeText } from '../text.ts'
import {
  defaultNamespace,
  deleteGroup,
  groupLink,
  saveGroup,
  textOf,
  versionsOf,
  type GroupAddress,
} from './rules/requests.ts'
import styles from './rules/rule-group.module.css'
import { useRunningGroup } from './rules/running-group.ts'
import { useChange } from './rules/use-change.ts'
import { YamlInput } from './rules/yaml-input.tsx'
import { SwitchedOff } from '../parts/switched-off.tsx'

/** The YAML of a group, and the saved version on which it is based. `version` is '' if the group is not saved. */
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
  const address = {
    tenant,
    namespace: parameters.get('namespace') ?? defaultNamespace,
    name: parameters.get('name') ?? '',
  }
  return <Editor key={groupLink(address)} opened={address} />
}

async function load(address: GroupAddress): Promise<Source & Readonly<{ versions: readonly VersionData[] }>> {
  if (address.name === '') return { text: example, version: '', versions: [] }
  const [{ data }, versions] = await Promise.all([
    callApi<readonly SavedGroupData[]>('api/promhive/saved_rules'),
    versionsOf(address),
  ])
  const version = data.find((group) => groupLink(group) === groupLink(address))?.version ?? ''
  return { text: version === '' ? '' : await textOf(address, version), version, versions }
}

const namedRulesMax = 30

function namesText(names: readonly string[]): string {
  const more = names.length > namedRulesMax ? ` and ${names.length - namedRulesMax} more` : ''
  return names.slice(0, namedRulesMax).join(', ') + more
}

function Editor({ opened }: { opened: GroupAddress }) {
  // `opened` is from the URL. `address` differs only for a new group, whose tenant and namespace the user chooses
  const [address, setAddress, discardAddress] = useForm(`address ${groupLink(opened)}`, opened)
  const [saved, setSaved] = useState<Awaited<ReturnType<typeof load>> | null>(null)
  const [edited, setEdited] = useEdits<Source>(groupLink(opened))
  const [isDeleting, setDeleting] = useState(false)
  const { isBusy, problem, run } = useChange()
  const ruleNames = useRunningGroup(opened).group?.rules.map(({ name }) => name) ?? []

  const edit = (next: Source | null): void => {
    setEdited(next)
    if (next === null) discardAddress()
  }
  const reload = (): void => run(async () => setSaved(await load(opened)))
  useEffect(reload, [])

  const isNew = opened.name === ''
  const header = {
    title: isNew ? 'New rule group' : `Rule group ${opened.name}`,
    parent: { link: 'rules', name: 'Rules' },
  }
  if (saved === null)
    return (
      <>
        <PageHeader {...header} />
        <Problem text={problem} waits />
      </>
    )

  const { text, version } = edited ?? saved
  /** After the change has succeeded, discards the unsaved text and returns to the list of rules. */
  const finish = (change: Promise<unknown>): void =>
    run(() =>
      change.then(() => {
        edit(null)
        goTo('rules')
      }),
    )
  const submit = (event: Event): void => {
    event.preventDefault()
    finish(saveGroup(address, text, version))
  }
  /** Puts an earlier version into the editor. Saving it then replaces the current version. */
  const restore = (earlier: string): void =>
    run(async () => edit({ text: await textOf(opened, earlier), version: saved.version }))

  return (
    <>
      <PageHeader {...header}>
        {saved.version !== '' && (
          <Button kind="danger" icon={Trash2} disabled={isBusy} onClick={() => setDeleting(true)}>
            Delete
          </Button>
        )}
      </PageHeader>
      <SwitchedOff feature="Saving rules" />
      <div class={styles.layout} data-undimmed>
        <form class="form box" onSubmit={submit}>
          {isNew && (
            <TenantChoice right="configure" value={address.tenant} choose={(tenant) => setAddress({ tenant })} />
          )}
          <label>
            Namespace
            <input
              required
              disabled={!isNew}
              value={address.namespace}
              onInput={(event) => setAddress({ namespace: event.currentTarget.value })}
            />
          </label>
          <YamlInput
            label="The group, as in a rule file"
            text={text}
            isReadOnly={isBusy}
            set={(next) => edit({ text: next, version })}
          />
          <p class="hint small">
            {address.tenant !== '' && `Its rules read and write only the series of ${address.tenant}. `}
            {saved.version !== '' && 'To rename it, save a new group and delete this one.'}
          </p>
          <Problem text={problem} />
          <div class="bar">
            <Button type="submit" kind="primary" disabled={isBusy}>
              Save
            </Button>
            <Button disabled={isBusy || edited === null} onClick={() => (edit(null), reload())}>
              Discard changes
            </Button>
          </div>
        </form>
        {saved.versions.length > 0 && <Versions versions={saved.versions} current={saved.version} restore={restore} />}
      </div>
      {isDeleting && (
        <Sure
          action="Delete the group"
          act={() => finish(deleteGroup(opened, saved.version))}
          close={() => setDeleting(false)}
        >
          The rules of {opened.name} will no longer be evaluated, and their alerts will be resolved.{' '}
          {ruleNames.length > 0 && <b>It has {namesText(ruleNames)}.</b>}
        </Sure>
      )}
    </>
  )
}

type VersionsProps = Readonly<{ versions: readonly VersionData[]; current: string; restore: (version: string) => void }>

const Versions = ({ versions, current, restore }: VersionsProps) => (
  <section>
    <h2>Versions</h2>
    <List>
      {versions.map(({ timeMs, version, author }, i) => (
        <li key={i} class={styles.version}>
          <div>
            <time>{timeText(timeMs)}</time>
            {author !== '' && <div class="quiet small name">by {author}</div>}
          </div>
          <BadgeOrRestoreButton version={version} current={current} restore={restore} />
        </li>
      ))}
    </List>
  </section>
)

function BadgeOrRestoreButton({
  version,
  current,
  restore,
}: Omit<VersionsProps, 'versions'> & Readonly<{ version: string }>) {
  if (version === '') return <State of="off" isBadge children="deleted" />
  if (version === current) return <State of="good" isBadge children="current" />
  return (
    <Button isSmall onClick={() => restore(version)}>
      Load into the editor
    </Button>
  )
}
