// Loads what an Alertmanager has delivered, and what it has failed to deliver.
import { useMemo } from 'preact/hooks'
import type { HistoryResponse } from '../../../../protocols/http/decision-responses.ts'
import { deliveriesPath, type DeliveriesResponse } from '../../../../protocols/http/deliveries.ts'
import { useApi } from '../server/load.ts'
import { deadReceivers, lostMessages, notificationTimes } from './alerts-of-alertmanager.ts'

/** Gives the address of a path of the Alertmanager. */
type PathOf = (path: string) => string

export const embeddedPath: PathOf = (path) => `alertmanager/${path}`

/** `attempts` are the decisions `sent` and `failed`, the newest first. */
export function useDeliveries(pathOf: PathOf, isEnabled = true) {
  const history = useApi<HistoryResponse>(pathOf('api/promhive/history'), {
    parameters: { decision: ['sent', 'failed'] },
    everyMs: 10_000,
    isEnabled,
  }).answer?.data
  const integrations = useApi<DeliveriesResponse>(pathOf(deliveriesPath), {
    everyMs: 10_000,
    isEnabled: history?.decisions.some(({ decision }) => decision === 'failed') === true,
  }).answer?.data.integrations

  return useMemo(() => {
    const dead = deadReceivers(history, integrations ?? [])
    const attempts = history?.decisions ?? []
    return { attempts, dead, lost: lostMessages(history, dead), notifiedMs: notificationTimes(history) }
  }, [history, integrations])
}

/** Returns a test for whether a receiver has an integration. Until that is known, all receivers pass. */
export function useNotifyingReceivers(pathOf: PathOf, isEnabled = true): (receiver: string) => boolean {
  const { answer } = useApi<DeliveriesResponse>(pathOf(deliveriesPath), { everyMs: 60_000, isEnabled })
  return useMemo(() => {
    const names = new Set(answer?.data.integrations.map(({ receiver }) => receiver))
    return (receiver) => answer === null || names.has(receiver)
  }, [answer])
}
