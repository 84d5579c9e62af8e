// The receivers of an Alertmanager, each with the last delivery of its integrations and a button that sends a test.
//
// A receiver comes from the configuration file, or was saved through the API. Only a saved one has an `owner`: the
// label of its tenant, or no labels if it belongs to none.
import { BellOff, Send } from 'lucide'
import { useState } from 'preact/hooks'
import {
  deliveriesPath,
  receiverTestPath,
  savedReceiverTestPath,
  type DeliveriesResponse,
  type IntegrationDeliveriesResponse as Integration,
  type ReceiverTestResponse,
} from '../../../../../protocols/http/deliveries.ts'
import { Button } from '../../design/button.tsx'
import { Summary } from '../../design/disclosure.tsx'
import { Empty } from '../../design/empty.tsx'
import { List } from '../../design/list.tsx'
import { State } from '../../design/state.tsx'
import { serves } from '../../navigation/address.ts'
import { integrationText } from '../../parts/decisions.tsx'
import { SwitchedOff } from '../../parts/switched-off.tsx'
import { messageOf } from '../../server/api.ts'
import { may, tenantHeader, tenantsWith } from '../../server/caller.ts'
import { exchange } from '../../server/changes.ts'
import { editsRoutes, setsSilences, useFlags } from '../../server/flags.ts'
import { useApi } from '../../server/load.ts'
import { alertmanagerPath } from '../../server/where-alertmanagers-are.ts'
import { sinceText } from '../../text.ts'
import { readLabelLines } from './label-text.ts'
import styles from './notifications.module.css'

export function Receivers() {
  const { answer, again } = useApi<DeliveriesResponse>(alertmanagerPath(deliveriesPath), { everyMs: 10_000 })
  const receivers = Map.groupBy(answer?.data.integrations ?? [], ({ owner, receiver }) =>
    JSON.stringify([owner, receiver]),
  )
  const flags = useFlags()
  if (answer === null) return null
  if (receivers.size === 0)
    return (
      <Empty icon={BellOff} title="No receivers">
        No route leads to a receiver with an integration, such as a webhook.
      </Empty>
    )
  return (
    <>
      <List>
        {Array.from(receivers, ([key, integrations]) => (
          <Receiver key={key} integrations={integrations} onTested={again} />
        ))}
      </List>
      {serves !== 'alertmanager' && !setsSilences(flags) && <SwitchedOff feature="Testing receivers" />}
    </>
  )
}

const labelsExample = 'severity="critical", team="shop"'

type Outcome = Readonly<{ kind: 'good' | 'bad' | 'waiting'; text: string }>

function Receiver({ integrations, onTested }: Readonly<{ integrations: Integration[]; onTested: () => void }>) {
  const { receiver, owner } = integrations[0]!
  // '' if the receiver belongs to no tenant
  const [tenant = ''] = Object.values(owner ?? {})
  const flags = useFlags()
  const mayTestFile = may('admin') && (serves === 'alertmanager' || setsSilences(flags))
  // `tenantsWith` gives null if the right is not restricted to some tenants
  const mayTestSaved = editsRoutes(flags) && (tenantsWith('configure')?.includes(tenant) ?? true)
  const mayTest = owner === undefined ? mayTestFile : mayTestSaved
  const [outcome, setOutcome] = useState<Outcome | null>(null)
  const [labelsText, setLabelsText] = useState('')

  const sendTest = (): void => {
    const labels = readLabelLines(labelsText)
    if (labels === null) return setOutcome({ kind: 'bad', text: `Write the labels as ${labelsExample}.` })

    const path = alertmanagerPath(owner === undefined ? receiverTestPath : savedReceiverTestPath)
    setOutcome({ kind: 'waiting', text: 'Sending…' })
    const body = null
    const labelParameters = Object.entries(labels).map(([name, value]) => ['label', `${name}=${value}`])
    const parameters = new URLSearchParams([['receiver', receiver], ...labelParameters])
    exchange('POST', `${path}?${parameters.toString()}`, body, tenantHeader(tenant))
      .then((text) => setOutcome(outcomeOf(JSON.parse(text) as ReceiverTestResponse)))
      .catch((thrown: unknown) => setOutcome({ kind: 'bad', text: messageOf(thrown) }))
      .finally(onTested)
  }

  return (
    <li class={styles.receiver} data-state={integrations.some(({ isFailing }) => isFailing) ? 'bad' : undefined}>
      <header>
        <span>
          <b>{receiver}</b> {owner !== undefined && <small>{tenant === '' ? 'saved' : `saved by ${tenant}`}</small>}
        </span>
        {mayTest && (
          <Button isSmall icon={Send} disabled={outcome?.kind === 'waiting'} onClick={sendTest}>
            Send a test
          </Button>
        )}
      </header>
      {integrations.map((status) => (
        <LastDelivery key={status.integration} {...status} />
      ))}
      {mayTest && (
        <details>
          <Summary>Labels of the test</Summary>
          <textarea
            aria-label={`Labels of the test of ${receiver}`}
            rows={3}
            placeholder={`If templates need them, such as ${labelsExample}`}
            value={labelsText}
            onInput={(event) => setLabelsText(event.currentTarget.value)}
          />
        </details>
      )}
      <div role="status">{outcome !== null && <State of={outcome.kind}>{outcome.text}</State>}</div>
    </li>
  )
}

function outcomeOf({ results }: ReceiverTestResponse): Outcome {
  const errors = results.flatMap(({ integration, error }) =>
    error === null ? [] : `${integrationText(integration)}: ${error}`,
  )
  return errors.length === 0
    ? { kind: 'good', text: 'The test was sent.' }
    : { kind: 'bad', text: `The test has failed. ${errors.join('; ')}` }
}

function LastDelivery({ integration, lastSuccess, failure, isFailing }: Integration) {
  const delivered =
    lastSuccess === null
      ? 'No delivery on record'
      : `Last delivered ${lastSuccess.isTest ? 'a test ' : ''}${sinceText(lastSuccess.at)}`
  return (
    <div class={styles.delivery}>
      <code>{integrationText(integration)}</code>
      {failure === null ? (
        <State of={lastSuccess === null ? 'off' : 'good'}>{delivered}</State>
      ) : (
        <div>
          <State of={isFailing ? 'bad' : 'warning'}>Failing since {sinceText(failure.since)}</State>
          {failure.error !== undefined && <p>{failure.error}</p>}
          <small>{delivered}</small>
        </div>
      )}
    </div>
  )
}
