// The button and form that save a drafted rule. Afterwards, the URL has the rule's group, index and version, so that
// the next save can replace the rule instead of adding another.
import { Save } from 'lucide'
import type { RulesData } from '../../../../../protocols/http/prometheus-responses.ts'
import type { SavedRuleData } from '../../../../../protocols/http/saved-rules.ts'
import { go } from '../../navigation/address.ts'
import { Button } from '../../design/button.tsx'
import { Notice, Problem } from '../../design/notice.tsx'
import { Dropdown } from '../../design/popover.tsx'
import { ruleGroup, type DraftRule } from '../draft/draft-rule.ts'
import { defaultNamespace, groupLink, saveRule } from './requests.ts'
import { useRunningGroup } from './running-group.ts'
import { useChange } from './use-change.ts'
import { useForm } from '../../browser/drafts.ts'
import styles from '../draft/draft-form.module.css'

/** What the page has saved last, and the version that its group then got. */
export type LastSave = Readonly<{ text: string; version: string }>

type Props = Readonly<{
  rule: DraftRule
  tenant: string
  /** Those of the URL. */
  parameters: URLSearchParams
  /** Whether the page shows the backtest of exactly this rule. */
  isTested: boolean
  lastSave: LastSave | null
  setLastSave: (lastSave: LastSave) => void
}>

/** `hasChanged`: its group has been saved again since the draft was opened. */
type Original = SavedRuleData & Readonly<{ name: string; hasChanged: boolean }>

/** The saved rule from which the draft began, as it is now; null if there is none any more. */
function findOriginal(group: RulesData['groups'][number], parameters: URLSearchParams, name: string): Original | null {
  const { version } = group.saved!
  const hasChanged = version !== parameters.get('version')
  // In another version, the position may be that of another rule
  const candidates = hasChanged
    ? group.rules.flatMap((rule, i) => (rule.name === name && rule.builtIn !== true ? [i] : []))
    : [Number(parameters.get('index'))]
  const [index = -1] = candidates
  const rule = group.rules[index]
  return rule === undefined || candidates.length > 1 ? null : { version, index, name: rule.name, hasChanged }
}

function effectText(original: Original | null, name: string): string {
  if (original === null) return 'Adds the rule to this group.'
  if (original.name !== name) return `Adds ${name} to this group, and keeps ${original.name}.`
  return 'Replaces the saved rule. To keep both, give this one another name.'
}

function submitText(original: Original | null, name: string): string {
  if (original === null) return 'Save'
  if (original.name !== name) return 'Save as new'
  return original.hasChanged ? 'Replace anyway' : 'Save'
}

export function DraftSave({ rule, tenant, parameters, isTested, lastSave, setLastSave }: Props) {
  const { isBusy, problem, run } = useChange()
  const version = parameters.get('version')
  const initial = { namespace: parameters.get('namespace') ?? defaultNamespace, name: rule.group || rule.name }
  const [{ namespace, name }, change, discard] = useForm(`save rule ${version} ${rule.name}`, initial)

  const opened = { tenant, namespace: initial.namespace, name: version === null ? '' : rule.group }
  const { group, isLoading, again } = useRunningGroup(opened)
  const original = group === undefined ? null : findOriginal(group, parameters, rule.name)
  /** What the main button replaces. A rule with another name is added, so that Enter loses no rule. */
  const namesake = original?.name === rule.name ? original : null
  const isRunning = lastSave !== null && lastSave.version === group?.saved?.version && lastSave.text === ruleGroup(rule)

  /** @param replaced null adds the rule. */
  const save = async (replaced: Original | null): Promise<void> => {
    const address = replaced === null ? { tenant, namespace: namespace.trim(), name } : opened
    const text = ruleGroup({ ...rule, group: address.name })
    // After a conflict, the next attempt needs the group's new version
    const savedRule = await saveRule(address, text, replaced).finally(again)

    const next = new URLSearchParams(parameters)
    const newValues = { tenant, namespace: address.namespace, group: address.name, ...savedRule }
    for (const [key, value] of Object.entries(newValues)) next.set(key, String(value))
    discard()
    setLastSave({ text, version: savedRule.version })
    go('draft', next, { replace: true })
  }

  if (!isTested || isLoading)
    return <Button icon={Save} disabled title="Backtest the rule first" children="Save rule" />
  const form = (close: () => void) => (
    <form
      class={styles.save}
      onSubmit={(event) => {
        event.preventDefault()
        run(() => save(namesake).then(close))
      }}
    >
      <label>
        Namespace
        <input
          required
          disabled={namesake !== null}
          value={namespace}
          onInput={(event) => change({ namespace: event.currentTarget.value })}
        />
      </label>
      <label>
        Group
        <input
          required
          disabled={namesake !== null}
          value={name}
          onInput={(event) => change({ name: event.currentTarget.value })}
        />
      </label>
      <span class="hint small name">{effectText(original, rule.name)}</span>
      {original?.hasChanged && <Notice>The group has changed since you opened this rule.</Notice>}
      <Problem text={problem} />
      <Button type="submit" kind="primary" disabled={isBusy}>
        {submitText(original, rule.name)}
      </Button>
      {original !== namesake && (
        <Button disabled={isBusy} onClick={() => run(() => save(original).then(close))}>
          Replace the saved rule
        </Button>
      )}
    </form>
  )
  return (
    <>
      <Dropdown label="Save rule" text="Save rule" button={{ icon: Save }} children={form} />
      <span class="quiet" role="status">
        {isRunning && 'Saved: the rule runs.'}
      </span>
      {group !== undefined && <a href={groupLink(opened)}>Edit or delete the group</a>}
    </>
  )
}
