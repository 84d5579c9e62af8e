// A dashboard for web sites, from the HTTP probes of the blackbox exporter.
//
// `graph` and `stack` take a title and a unit of Grafana. Queries are keyed by their legends. `orange` and `red` are
// the values from which a panel has that colour.
import { dashboard, graph, stack, stat } from './build.ts'

const chosenSites = '{instance=~"$instance"}'
/** 1 or 0 for each site. `and` leaves out probes other than HTTP, which have no status code. */
const success = `(probe_success${chosenSites} and probe_http_status_code${chosenSites})`
/** Uses the last day's value, because a failed probe reports no certificate, although its expiry may be the cause. */
const certificateExpiry = `last_over_time(probe_ssl_earliest_cert_expiry${chosenSites}[1d])`
const secondsLeft = `${certificateExpiry} - time() and probe_success${chosenSites}`
/** A quarter of the grid's 24 columns. */
const quarter = { width: 6 }
const bySite = (expr: string) => ({ '{{instance}}': expr })

export const sites = dashboard({
  uid: 'promhive-sites',
  title: 'Web sites',
  description: 'Whether web sites respond, how fast, and when their certificates expire.',
  tags: ['blackbox_exporter'],
  variables: [
    { name: 'instance', label: 'Site', query: 'label_values(probe_http_status_code, instance)', isMulti: true },
  ],
  rows: [
    {
      title: 'Now',
      panels: [
        stat('Sites up', { up: `sum${success}` }, quarter),
        stat('Sites down', { down: `sum(1 - ${success})` }, { ...quarter, thresholds: { orange: 1, red: 1 } }),
        stat(
          'Slowest response',
          { slowest: `max(probe_duration_seconds${chosenSites} and ${success} == 1)` },
          { ...quarter, unit: 's', thresholds: { orange: 1, red: 5 }, noDataText: '–' },
        ),
        stat(
          'Next certificate expires in',
          { left: `min(${secondsLeft})` },
          { ...quarter, unit: 's', noDataText: '–' },
        ),
        stat('State', bySite(`sort_desc(1 - ${success})`), {
          showsName: true,
          width: 24,
          height: 4,
          thresholds: { orange: 1, red: 1 },
          valueTexts: { 0: 'up', 1: 'down' },
        }),
      ],
    },
    {
      title: 'Over time',
      panels: [
        // An average, so that a short outage between two points of a long range stays visible
        {
          ...graph(
            'Successful probes',
            'percentunit',
            bySite(`avg_over_time(probe_success${chosenSites}[$__rate_interval]) and ${success}`),
          ),
          max: 1,
        },
        graph('Response time', 's', bySite(`probe_duration_seconds${chosenSites} and ${success} == 1`)),
        stack('Average time by phase', 's', {
          '{{phase}}': `avg by (phase) (probe_http_duration_seconds${chosenSites})`,
        }),
        graph('Days until the certificate expires', 'short', bySite(`(${secondsLeft}) / 86400`)),
      ],
    },
  ],
})
