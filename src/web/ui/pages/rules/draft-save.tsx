// The button and form that save a drafted rule. Afterwards, the URL has the rule's group, index and version, so that
// the next save replaces the rule instead of adding another.
import { Save } from 'lucide'
import { go } from '../../navigation/address.ts'
import { Button } from '../../design/button.tsx'
import { Problem } from '../../design/notice.tsx'
import { Dropdown } from '../../design/popover.tsx'
import { ruleGroup, type DraftRule } from '../draft/draft-rule.ts'
import { defaultNamespace, groupLink, saveRule } from './requests.ts'
import { useChange } from './use-change.ts'
import { useForm } from '../../browser/drafts.ts'
import styles from '../draft/draft-form.module.css'

/** `isTested`: the page shows the backtest of exactly this rule. `parameters` are those of the URL. */
type Props = Readonly<{ rule: DraftRule; tenant: string; parameters: URLSearchParams; isTested: boolean }>

export function DraftSave({ rule, tenant, parameters, isTested }: Props) {
  const { isBusy, problem, run } = useChange()
  const version = parameters.get('version')
  const [{ namespace, name }, change, discard] = useForm(`save rule ${version} ${rule.name}`, {
    namespace: parameters.get('namespace') ?? defaultNamespace,
    name: rule.group || rule.name,
  })
  // The version of the saved group, and the position of the rule in it; null for a new rule
  const replacedRule = version === null ? null : { version, index: Number(parameters.get('index')) }
  const address = { tenant, namespace: namespace.trim(), name }

  const save = async (): Promise<void> => {
    const savedRule = await saveRule(address, ruleGroup({ ...rule, group: name }), replacedRule)

    // The parameter `saved` makes the page confirm the save
    const newValues = { tenant, namespace: address.namespace, group: name, ...savedRule, saved: 1 }
    const next = new URLSearchParams(parameters)
    for (const [key, value] of Object.entries(newValues)) next.set(key, String(value))
    discard()
    go('draft', next, { replace: true })
  }

  if (!isTested) return <Button icon={Save} disabled title="Backtest the rule first" children="Save rule" />
  const form = (close: () => void) => (
    <form
      class={styles.save}
      onSubmit={(event) => {
        event.preventDefault()
        run(() => save().then(close))
      }}
    >
      <label>
        Namespace
        <input
          required
          disabled={replacedRule !== null}
          value={namespace}
          onInput={(event) => change({ namespace: event.currentTarget.value })}
        />
      </label>
      <label>
        Group
        <input
          required
          disabled={replacedRule !== null}
          value={name}
          onInput={(event) => change({ name: event.currentTarget.value })}
        />
      </label>
      <span class="hint small">
        {replacedRule === null ? 'Adds the rule to this group.' : 'Replaces the saved rule.'}
      </span>
      <Problem text={problem} />
      <Button type="submit" kind="primary" disabled={isBusy}>
        Save
      </Button>
    </form>
  )
  return (
    <>
      <Dropdown label="Save rule" text="Save rule" button={{ icon: Save }} children={form} />
      <span class="quiet" role="status">
        {parameters.has('saved') && 'Saved: the rule runs.'}
      </span>
      {replacedRule !== null && <a href={groupLink(address)}>Edit or delete the group</a>}
    </>
  )
}
