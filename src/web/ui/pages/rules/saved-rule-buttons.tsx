// The buttons that edit and delete one rule of a saved group.
import { Pencil, Trash2 } from 'lucide'
import type { RulesData } from '../../../../../protocols/http/prometheus-responses.ts'
import { Button, LinkButton } from '../../design/button.tsx'
import { openDialog } from '../../design/open-dialogs.tsx'
import { draftOfRule } from '../draft/draft-rule.ts'
import { ChangeDialog } from '../status-page/change-dialog.tsx'
import { deleteRule, groupLink } from './requests.ts'

type Group = RulesData['groups'][number]
type Props = Readonly<{ group: Group; rule: Group['rules'][number]; changed: () => void }>

export function SavedRuleButtons({ group, rule, changed }: Props) {
  const { version, ...owner } = group.saved!
  const address = { ...owner, name: group.name }
  const isAlerting = rule.type === 'alerting'

  // The dialog keeps the version that the user has seen, so a change meanwhile cannot make it delete another rule
  const send = () => deleteRule(address, { version, index: group.rules.indexOf(rule) })
  const askToDelete = (): void =>
    openDialog('delete rule', () => (close) => (
      <ChangeDialog title={`Delete ${rule.name}`} action="Delete the rule" isDanger {...{ send, changed, close }}>
        <p class="name">
          The rule will no longer be evaluated{isAlerting && ', and its alerts will be resolved'}. It stays in the
          earlier versions of the group {group.name}.
        </p>
      </ChangeDialog>
    ))

  return (
    <>
      {/* A recording rule has no backtest, so it is edited in the text of its group */}
      <LinkButton
        kind="plain"
        isSmall
        icon={Pencil}
        href={isAlerting ? `draft?${draftOfRule(group, rule).toString()}` : groupLink(address)}
      >
        Edit
      </LinkButton>
      <Button kind="plain" isSmall icon={Trash2} label={`Delete ${rule.name}`} onClick={askToDelete} />
    </>
  )
}
