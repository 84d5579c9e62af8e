// The services of the status page, with their public states and their private checks.
import { Pencil, Plus, Trash2 } from 'lucide'
import { useState } from 'preact/hooks'
import {
  serviceStateTexts,
  type ServiceState,
  type StatusPageService,
} from '../../../../../protocols/http/availability/status-page.ts'
import { Button } from '../../design/button.tsx'
import { List } from '../../design/list.tsx'
import { Problem } from '../../design/notice.tsx'
import { State, type StateKind } from '../../design/state.tsx'
import { Sure } from '../../parts/sure.tsx'
import { useChange } from '../rules/use-change.ts'
import { changePage, type SetupProps } from './requests.ts'
import { ServiceDialog } from './service-dialog.tsx'
import styles from './status-page.module.css'

const stateKinds: Readonly<Record<ServiceState, StateKind>> = {
  up: 'good',
  partial: 'warning',
  down: 'bad',
  maintenance: 'waiting',
  unknown: 'off',
}

export function ServiceList({ setup: { services, maySetUp }, changed }: SetupProps) {
  const [edited, setEdited] = useState<Readonly<{ old: StatusPageService | null }> | null>(null)
  const [toRemove, setToRemove] = useState<StatusPageService | null>(null)
  const { problem, run } = useChange()
  const remove = ({ name }: StatusPageService): void =>
    run(async () => void (await changePage('services/remove', { service: name }).finally(changed)))

  const row = (service: StatusPageService) => (
    <li key={service.id}>
      <span>
        <State of={stateKinds[service.state]} isBadge children={serviceStateTexts[service.state]} />
      </span>
      <span class={styles.about}>
        <b>{service.name}</b>
        <span class={styles.detail}>
          {service.checks
            .map(({ instance, isGone }) => (isGone ? `${instance} (no longer monitored)` : instance))
            .join(', ')}
        </span>
      </span>
      {maySetUp && (
        <span class={styles.actions}>
          <Button
            kind="plain"
            icon={Pencil}
            label={`Change ${service.name}`}
            onClick={() => setEdited({ old: service })}
          />
          <Button kind="plain" icon={Trash2} label={`Remove ${service.name}`} onClick={() => setToRemove(service)} />
        </span>
      )}
    </li>
  )
  return (
    <section>
      <div class={styles.heading}>
        <h2>Services</h2>
        {maySetUp && (
          <Button
            kind={services.length === 0 ? 'primary' : undefined}
            icon={Plus}
            onClick={() => setEdited({ old: null })}
          >
            Add a service
          </Button>
        )}
      </div>
      <Problem text={problem} />
      {services.length === 0 ? (
        <p class="hint">A service is a public name for one or more of your checks.</p>
      ) : (
        <List class={styles.list}>{services.map(row)}</List>
      )}
      {edited !== null && <ServiceDialog old={edited.old} changed={changed} close={() => setEdited(null)} />}
      {toRemove !== null && (
        <Sure action="Remove" act={() => remove(toRemove)} close={() => setToRemove(null)}>
          {toRemove.name} and its badge will vanish from the page. Its checks go on.
        </Sure>
      )}
    </section>
  )
}
