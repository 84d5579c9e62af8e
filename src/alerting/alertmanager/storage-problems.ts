// Reports state files that cannot be written, in a metric and in a notice of the web application.
import { manualTopics, type ManualTopic } from '../../../protocols/http/manual-topics.ts'
import type { MetricsRegistry } from '../../core/base/metrics.ts'

/** Messages that the web application shows above every page. */
export type Notices = Readonly<{
  add: (text: string, details?: readonly string[], manual?: ManualTopic) => void
  remove: (text: string) => void
}>

const consequences = {
  silences: 'Silences are kept in memory only, and a restart loses the latest changes',
  alerts: 'Alerts are kept in memory only, and a restart may lose their resolution',
  nflog: 'The notification log is kept in memory only, and a restart may repeat notifications',
  undelivered: 'The alerts that failing receivers have missed are kept in memory only, and a restart loses them',
}
export type StateFileName = keyof typeof consequences

const noDetails: readonly string[] = []

/** Returns the `onProblem` callback for each file. */
export function storageProblems(metrics: MetricsRegistry, notices: Notices | undefined) {
  const failing = metrics.gauge(
    'promhive_alertmanager_storage_failing',
    'Whether a state file cannot be written, so that changes are kept in memory only.',
    ['file'],
  )
  return (file: StateFileName): ((problem: string | null) => void) => {
    const gauge = failing.labels(file)
    let shownNotice: string | null = null
    return (problem) => {
      gauge.set(problem === null ? 0 : 1)
      if (shownNotice !== null) notices?.remove(shownNotice)
      shownNotice = problem === null ? null : `${consequences[file]}: ${problem}`
      if (shownNotice !== null) notices?.add(shownNotice, noDetails, manualTopics.alertmanagerFiles)
    }
  }
}
