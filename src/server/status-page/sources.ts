// Adapts the server's targets, rules and samples to what the status page reads.
import type { ReportedKind } from '../../../protocols/http/availability/reports.ts'
import { readExpression } from '../../alerting/rules/expression.ts'
import { kindOfCheck } from '../../analysis/availability/kinds.ts'
import type { Sources } from '../../analysis/status-page/observer.ts'
import { Cancel } from '../../core/base/cancel.ts'
import { labelValue } from '../../core/model/labels.ts'
import { isProbeUrl } from '../../core/model/net/url.ts'
import type { KnownTarget } from '../../core/model/targets/lookup.ts'
import { checkLabel, kindOfAddress } from '../../ingest/checks/definition.ts'
import { keepsLabel, maySetLabel } from '../../promql/kept-labels.ts'
import { allFeatures } from '../../promql/parse/parse.ts'
import { exporterSignals } from '../availability/exporter-signals.ts'
import type { StatusPageDependencies } from './dependencies.ts'

/** Far more than the page's checks have in some minutes, at an interval of a second. */
const samplesMax = 2_000_000

/** The status page treats machines like other exporters. */
function kindOf({ allLabels, url }: KnownTarget): ReportedKind {
  if (labelValue(allLabels, checkLabel) === '') return isProbeUrl(url) && url.includes('/probe?') ? 'probe' : 'exporter'
  return kindOfCheck(kindOfAddress(labelValue(allLabels, '__address__')) ?? 'http')
}

const labelEffect: Sources['labelEffect'] = (query, label) => {
  const { expr } = readExpression(query, allFeatures)
  if (maySetLabel(expr, label)) return 'sets'
  return keepsLabel(expr, label) ? 'keeps' : 'drops'
}

export function sourcesOf({ roles, backend: { rules, series }, maintenance }: StatusPageDependencies): Sources {
  return {
    targets: () => roles().targets,
    kindOf,
    exporterSignals: exporterSignals(),
    ruleGroups: () => rules.groups(),
    labelEffect,
    samples(matchers, startMs, endMs) {
      const query = { matchers, startMs, endMs, samplesMax, skipsBucket: true, partialResponse: true }
      return series.reserving(new Cancel(), 'show fewer checks', (reservation) => series.samples(query, reservation))
    },
    maintenance,
  }
}
