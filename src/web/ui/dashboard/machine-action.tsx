// The action and the links that only the built-in dashboard Machine has. Their code is loaded only there.
import { machineDashboardUid } from '../../../../protocols/http/dashboards/dashboards.ts'
import { useLaterIf } from '../navigation/later.ts'
import { setsSilences, useFlags } from '../server/flags.ts'
import type { Held } from './variables/variables.ts'

/** `variables`: the dashboard's variables with their chosen values. */
type Props = Readonly<{ uid: string; variables: readonly Held[] }>

const chosenOf = (variables: readonly Held[], name: string) =>
  variables.find(({ variable }) => variable.name === name)?.chosen ?? []

export function MachineAction({ uid, variables }: Props) {
  const [instance = ''] = chosenOf(variables, 'instance')
  const isOffered = setsSilences(useFlags()) && uid === machineDashboardUid && instance !== ''
  const Button = useLaterIf(
    isOffered,
    async () => (await import('../pages/silences/machine-silence-button.tsx')).MachineSilenceButton,
  )
  return isOffered && Button !== null ? <Button instance={instance} filters={chosenOf(variables, 'filters')} /> : null
}

export function MachineLinks({ uid, variables, time }: Props & Readonly<{ time: string }>) {
  const [instance = ''] = chosenOf(variables, 'instance')
  const isOffered = uid === machineDashboardUid && instance !== ''
  const Links = useLaterIf(isOffered, async () => (await import('./service-links.tsx')).ServiceLinks)
  return isOffered && Links !== null ? (
    <Links instance={instance} filters={chosenOf(variables, 'filters')} time={time} />
  ) : null
}
