// What /monitors says of resources that are used but match nothing.
import { expect, it } from 'vitest'
import type { MonitorStatus } from '../../../../protocols/http/monitor-responses.ts'
import { parseConfig } from '../../../../src/config/prometheus-config.ts'
import { labelsFrom, type Labels } from '../../../../src/core/model/labels.ts'
import { compileRelabel } from '../../../../src/ingest/relabel/relabel.ts'
import { withTargets } from '../../../../src/server/prometheus/monitor-targets.ts'
import { memoryFiles } from '../../../support/config-files.ts'

const resource = (name: string, scrapePools = [`serviceMonitor/shop/${name}/0`]): MonitorStatus => ({
  kind: 'ServiceMonitor', namespace: 'shop', name, state: 'used', reason: '', scrapePools, targets: 0, ruleGroups: 0,
}) // prettier-ignore
const service = (app: string, port: string): Labels =>
  labelsFrom([
    ['__address__', '10.0.0.1:80'],
    ['__meta_kubernetes_service_label_app', app],
    ['__meta_kubernetes_service_labelpresent_app', 'true'],
    ['__meta_kubernetes_endpoint_port_name', port],
  ])
const rules = `[{action: keep, source_labels: [__meta_kubernetes_service_label_app, __meta_kubernetes_service_labelpresent_app], regex: (web);true},
  {action: keep, source_labels: [__meta_kubernetes_endpoint_port_name], regex: metrics}, {action: drop, source_labels: [__address__], regex: '10.*'}]`
const job = (name: string): string =>
  `{job_name: serviceMonitor/shop/${name}/0, kubernetes_sd_configs: [{role: endpoints, namespaces: {names: [shop]}}], relabel_configs: ${rules}}`
const { config } = parseConfig(`scrape_configs: [${['web', 'none', 'cut'].map(job).join()}]`, 'p.yml', memoryFiles({}))

it.each([
  [[service('db', 'metrics')], '1 discovered, none kept: service_label_app is "db", not "web"'],
  [
    [service('db', 'metrics'), service('web', 'http')],
    '2 discovered, none kept: endpoint_port_name is "http", not "metrics"',
  ],
  [[service('web', 'metrics')], '1 discovered, none kept: __address__ is "10.0.0.1:80"'],
])('says what leaves targets out: %j', async (dropped, reason) => {
  const relabeling = compileRelabel(config!.scrapeJobs[0]!.options.relabelRules)
  const found = await withTargets(
    { problems: [], resources: [resource('web'), resource('full'), resource('none'), resource('cut')] },
    config!.scrapeJobs,
    {
      counts: async () => [{ scrapePool: 'serviceMonitor/shop/full/0', count: 1 }] as never,
      dropped: async () =>
        dropped.map((discoveredLabels) => ({ scrapePool: 'serviceMonitor/shop/web/0', discoveredLabels })),
      droppedCounts: async () => ({ 'serviceMonitor/shop/web/0': dropped.length }),
      discoveryTroubles: async () => [
        {
          of: 'scrape',
          set: 'serviceMonitor/shop/cut/0',
          mechanism: 'kubernetes',
          reason: 'endpoints in shop: forbidden',
          sinceMs: 0,
        },
      ],
      relabelSteps: async (_, labels) =>
        relabeling.steps(labels).map(({ rule, labels: output, keep }) => ({
          rule: { source_labels: rule.sourceLabels, regex: rule.regex, action: rule.action },
          output,
          keep,
        })) as never,
    },
  )
  expect(found.resources.map(({ name, targets, reason: why }) => [name, targets, why])).toEqual([
    ['web', 0, reason],
    ['full', 1, ''],
    ['none', 0, 'there are no endpoints in the namespace shop'],
    ['cut', 0, 'discovery fails: endpoints in shop: forbidden'],
  ])
})
