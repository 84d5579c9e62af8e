// docs/reference/metrics.md.
import { declaredMetrics, type Metric } from './declared-metrics.ts'
import { code, codeBlock, fromPlainText, page, paragraph, table, type Files } from './markdown.ts'

/** A metric belongs to the first topic that matches its name. */
const topics = [
  { title: 'Storage', names: /^promhive_(storage|dense|retention|head|log|appends)_/, note: '' },
  {
    title: 'Limits',
    names: /^promhive_(memory|series_limit|target)/,
    note: `\`promhive_series_limit\` lists the 100 fullest [limits](../limits.md). \`by="__memory__"\` is the automatic
      limit, and \`by="__total__"\` is \`max_series\`.`,
  },
  { title: 'Queries', names: /^promhive_(query|partial)_/, note: '' },
  { title: 'Rules and configuration', names: /^promhive_(rules?|saved|access|kubernetes)_/, note: '' },
  { title: 'Blind spots', names: /^promhive_(blind_spot|server_fault)/, note: 'See [blind spots](../blind-spots.md).' },
  { title: 'Incidents', names: /^promhive_incidents/, note: '' },
  { title: 'Status page', names: /^promhive_status_page_/, note: 'See the [status page](../status-page.md).' },
  { title: 'Remote write', names: /^promhive_remote_write_/, note: '' },
  { title: 'Hive', names: /^promhive_cluster_/, note: 'Only nodes of a [hive](../hive.md) have these metrics.' },
  { title: 'Bucket', names: /^promhive_history_/, note: 'These metrics need a [bucket](../history.md).' },
  { title: 'Alertmanager', names: /^promhive_alertmanager_/, note: 'Scrape these at the address of the Alertmanager.' },
  { title: 'Pushgateway', names: /^promhive_pushed_/, note: 'Scrape these at the address of the Pushgateway.' },
  { title: 'Actors', names: /^promhive_(actor|control)/, note: '' },
  { title: 'Process', names: /^(nodejs|promhive_loop|promhive_tracing)_/, note: '' },
]

export function metricsPage(): Files {
  const byTopic = Map.groupBy(declaredMetrics(), ({ name }) => {
    const topic = topics.find(({ names }) => names.test(name))
    if (topic === undefined) throw new Error(`${name} needs a topic in ${import.meta.filename}`)
    return topic
  })

  return page('metrics', 'Metrics', [
    paragraph(`Promhive adds these metrics to those of Prometheus, Alertmanager and Pushgateway, which keep their names.
      \`nodejs_*\` replace most of \`go_*\`. A metric appears only if its feature is in use, and one with labels may
      appear only with its first event. The shipped [alerts](alerts.md) watch the important ones.
      [Checks](checks.md#metrics) have their own.`),
    codeBlock('sh', 'curl -s http://localhost:9090/metrics | grep ^promhive_'),
    ...topics.flatMap((topic) => [`## ${topic.title}`, paragraph(topic.note), table(byTopic.get(topic)!.map(rowOf))]),
  ])
}

function rowOf({ name, kind, labels, help }: Metric): Record<string, string> {
  return { metric: code(name), type: kind, labels: labels.map(code).join(', '), meaning: fromPlainText(help) }
}
