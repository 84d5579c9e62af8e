import type { Labels } from '../../core/model/labels.ts'
import { labelPairs, labelValue, labelsEqual, withLabel } from '../../core/model/labels.ts'
import type { OutgoingAlert } from './alert.ts'
import type { Relabel } from './options.ts'

/**
 * Adds external labels that an alert does not have yet, and then relabels it. Dropped alerts are removed. Unchanged
 * alerts are the same objects. Source: prometheus notifier/alert.go relabelAlerts.
 */
export function relabelAlerts<Alert extends Pick<OutgoingAlert, 'labels'>>(
  alerts: readonly Alert[],
  externalLabels: Labels,
  relabel: Relabel,
): Alert[] {
  const result: Alert[] = []
  for (const alert of alerts) {
    let labels = alert.labels
    for (const [name, value] of labelPairs(externalLabels))
      if (labelValue(labels, name) === '') labels = withLabel(labels, name, value)
    const relabelled = relabel(labels)
    if (relabelled !== null)
      result.push(labelsEqual(relabelled, alert.labels) ? alert : { ...alert, labels: relabelled })
  }
  return result
}
