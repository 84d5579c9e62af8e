// A dashboard for web sites, from the HTTP probes of the blackbox exporter.
//
// `graph` and `stack` take a title and a unit of Grafana. Queries are keyed by their legends. `worse` has the values at
// which a panel turns orange and red, and `nothing` is the text for an empty result.
import { dashboard, graph, stack, stat } from './build.ts'

/** The matcher for the chosen sites. */
const of = '{instance=~"$instance"}'
/** 1 or 0 for each site. `and` leaves out probes other than HTTP, which have no status code. */
const success = `(probe_success${of} and probe_http_status_code${of})`
/** Uses the last day's value, because a failed probe reports no certificate, although its expiry may be the cause. */
const secondsLeft = `last_over_time(probe_ssl_earliest_cert_expiry${of}[1d]) - time() and probe_success${of}`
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
        stat('Sites down', { down: `sum(1 - ${success})` }, { ...quarter, worse: [1, 1] }),
        stat(
          'Slowest response',
          { slowest: `max(probe_duration_seconds${of} and ${success} == 1)` },
          { ...quarter, unit: 's', worse: [1, 5], nothing: '–' },
        ),
        stat('Next certificate expires in', { left: `min(${secondsLeft})` }, { ...quarter, unit: 's', nothing: '–' }),
        stat('State', bySite(`sort_desc(1 - ${success})`), {
          isNamed: true,
          width: 24,
          height: 4,
          worse: [1, 1],
          texts: { 0: 'up', 1: 'down' },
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
            bySite(`avg_over_time(probe_success${of}[$__rate_interval]) and ${success}`),
          ),
          max: 1,
        },
        graph('Response time', 's', bySite(`probe_duration_seconds${of} and ${success} == 1`)),
        stack('Average time by phase', 's', { '{{phase}}': `avg by (phase) (probe_http_duration_seconds${of})` }),
        graph('Days until the certificate expires', 'short', bySite(`(${secondsLeft}) / 86400`)),
      ],
    },
  ],
})
