// Loads the alerts and silences of the Alertmanager inside the server. Pages use them, as `known`, to explain why an
// alert is silenced, inhibited or acknowledged.
import { useEffect, useMemo } from 'preact/hooks'
import { pendingSilencesPath, type SilencedPendingAlert } from '../../../../protocols/http/rules/pending-silences.ts'
import { acknowledgementOfAlert, type Known, type NamedSilence } from '../parts/decisions.tsx'
import { showsAlertmanager, useFlags } from '../server/flags.ts'
import { useApi } from '../server/load.ts'
import { alertsOf, withNotifyingReceivers, type SentAlert, type SentGroup } from './alerts-of-alertmanager.ts'
import { embeddedPath, useNotifyingReceivers } from './use-deliveries.ts'

/**
 * In the result, `hasAlerts` says whether the alerts have been loaded, even if there are none. `sources` are the states
 * of the requests.
 * @param useRequest the hook that loads them. The default reports loading and errors to the enclosing `LoadBoundary`.
 * A caller that passes `sources` to a `LoadBoundary` itself uses `useApiState`.
 * @param isWanted false loads nothing.
 */
export function useKnown(useRequest = useApi, isWanted = true) {
  const isEnabled = showsAlertmanager(useFlags()) && isWanted
  const groups = useRequest<readonly SentGroup[]>('alertmanager/api/v2/alerts/groups', {
    everyMs: 10_000,
    isEnabled,
  })
  const silences = useRequest<readonly NamedSilence[]>('alertmanager/api/v2/silences', {
    everyMs: 30_000,
    isEnabled,
  })
  const pending = useRequest<readonly SilencedPendingAlert[]>(pendingSilencesPath, { everyMs: 10_000, isEnabled })
  const alerts = useMemo(() => alertsOf(groups.answer?.data ?? []), [groups.answer])
  const hasSeveralReceivers = alerts.some(({ receivers }) => receivers.length > 1)
  const notifies = useNotifyingReceivers(embeddedPath, hasSeveralReceivers)
  const known = useMemo(
    (): Known => ({
      silences: silences.answer?.data ?? [],
      alerts: alerts.map((alert) => withNotifyingReceivers(alert, notifies)),
      silencedPending: pending.answer?.data ?? [],
    }),
    [alerts, notifies, silences.answer, pending.answer],
  )

  // Reloads the silences as soon as alerts refer to other ones. Silences are polled less often than alerts, and only
  // the silence itself shows whether it is an acknowledgement
  const silenceIds = [...new Set(known.alerts.flatMap(({ status }) => status.silencedBy))].join()
  useEffect(() => {
    if (silenceIds !== '' && silences.state === 'current') silences.again()
  }, [silenceIds])

  return {
    known,
    hasAlerts: groups.answer !== null,
    sources: [groups, silences, pending],
    isAcknowledged: (alert: SentAlert): boolean => acknowledgementOfAlert(alert, known.silences) !== null,
    reload: (): void => {
      silences.again()
      groups.again()
      pending.again()
    },
  }
}
