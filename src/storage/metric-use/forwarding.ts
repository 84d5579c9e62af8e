// Says where remote write sends a metric, from its name alone.
import type { RemoteWriteOptions } from '../../config/remote-config.ts'
import { labelsFromObject, metricNameLabel } from '../../core/model/labels.ts'
import { redactUrl } from '../../core/model/net/url.ts'
import { compileRelabel } from '../../ingest/relabel/relabel.ts'
import type { RelabelRule } from '../../ingest/relabel/rule.ts'

type Endpoint = Pick<RemoteWriteOptions, 'name' | 'url' | 'writeRelabelRules'>

/** Returns a function that lists the endpoints that may get series of a metric: all that do not drop it by its name. */
export function forwarding(endpoints: readonly Endpoint[]): (metric: string) => string[] {
  const filters = endpoints.map(({ name, url, writeRelabelRules }) => ({
    title: name || redactUrl(url),
    filter: compileRelabel(nameOnlyRules(writeRelabelRules)),
  }))
  return (metric) => {
    const labels = labelsFromObject({ [metricNameLabel]: metric })
    return filters.filter(({ filter }) => filter.apply(labels) !== null).map(({ title }) => title)
  }
}

/** The rules that keep or drop series by their original name only. */
function nameOnlyRules(rules: readonly RelabelRule[]): RelabelRule[] {
  const firstRenameIndex = rules.findIndex(mayRename)
  const rulesBeforeRename = firstRenameIndex === -1 ? rules : rules.slice(0, firstRenameIndex)
  return rulesBeforeRename
    .filter(({ action }) => action === 'keep' || action === 'drop')
    .filter(({ sourceLabels }) => sourceLabels.every((label) => label === metricNameLabel))
}

/** Whether a rule may change the metric name. A target with `$` has a capture group, and may expand to `__name__`. */
function mayRename({ action, targetLabel }: RelabelRule): boolean {
  return action === 'labelmap' || targetLabel === metricNameLabel || targetLabel.includes('$')
}
