// A dashboard for the server's checks, and for the probes of a blackbox exporter, whatever their module.
//
// `graph` and `stack` take a title and a unit of Grafana. Queries are keyed by their legends. `orange` and `red` are
// the values from which a panel has that colour.
import { checkMetrics } from '../../../../protocols/http/checks.ts'
import { dashboard, graph, stack, stat } from './build.ts'
import { acrossRenames, availability, chosenChecks as chosenSites, renameVariables } from './renamed-checks.ts'

/** 1 or 0 for each site. */
const success = `probe_success${chosenSites}`
/** Uses the last day's value, because a failed probe reports no certificate, although its expiry may be the cause. */
const lastSeen = (metric: string, sites: string, offset: string): string =>
  `last_over_time(${metric}${sites}[1d]${offset})`
/** A blackbox exporter that accepts any certificate has no verified chain, and reports a negative time for it. */
const certificateExpiry = (sites: string, offset = ''): string =>
  `(${lastSeen('probe_ssl_last_chain_expiry_timestamp_seconds', sites, offset)} > 0 or ${lastSeen('probe_ssl_earliest_cert_expiry', sites, offset)})`
const secondsLeft = `${certificateExpiry(chosenSites)} - time() and ${success}`
const slowestResponse = `max(probe_duration_seconds${chosenSites} and ${success} == 1)`

/**
 * A graph's last point is at the start of the present step, which over 30 days is up to an hour ago. So each point
 * includes the step that it begins. Otherwise the latest outage would be missing, and all samples of a young server.
 */
const ahead = ' offset -$__interval'
const newestInStep = (selector: string): string => `(last_over_time(${selector}[$__interval]${ahead}) or ${selector})`
const isProbed = (sites: string): string => newestInStep(`probe_success${sites}`)

const causes = (sites: string): string => `max_over_time(${checkMetrics.cause}${sites}[$__rate_interval]${ahead})`
/** An average, so that a short outage between two points of a long range stays visible. */
const successRatio = (sites: string): string =>
  `avg_over_time(probe_success${sites}[$__rate_interval]${ahead}) and ${isProbed(sites)}`
const responseTime = (sites: string): string =>
  `${newestInStep(`probe_duration_seconds${sites}`)} and ${isProbed(sites)} == 1`
const phases = (sites: string): string => newestInStep(`probe_http_duration_seconds${sites}`)
const daysLeft = (sites: string): string =>
  `(${certificateExpiry(sites, ahead)} - time()) / 86400 and ${isProbed(sites)}`
/** Rounded down to the three decimals of a percentage that are shown. */
const roundedAvailability = `floor((${availability}) * 1e5) / 1e5`
/** Likewise, to the one decimal that a graph shows. */
const roundedSuccessRatio = `floor(${acrossRenames('avg', successRatio)} * 1e3) / 1e3`
/** A quarter of the grid's 24 columns. */
const quarter = { width: 6, noDataText: '–' }
/** Every panel says why it is empty, because the general explanation would name the labels of other checks. */
const noResults = { noDataText: 'No results in this time range' }

const nameLabel = 'short_name'
const legend = `{{${nameLabel}}}`

/** Leaves out the scheme of a web site, so that its host fits into a narrow tile. */
const shortened = (expr: string): string =>
  `label_replace(${expr}, "${nameLabel}", "$1", "instance", "(?:https?://)?(.*?)/?")`

/** Gives each series a name for legends. Equal ones are followed by the scheme `http`, the job and the module. */
function named(expr: string): string {
  const ambiguous = `on (${nameLabel}) count by (${nameLabel}) (${shortened(success)}) > 1`
  const withScheme = `label_replace(${shortened(expr)} and ${ambiguous}, "plain_scheme", "$1", "instance", "(http)://.*")`
  const inFull = `label_join(${withScheme}, "${nameLabel}", " ", "${nameLabel}", "plain_scheme", "job", "module")`
  return `${shortened(expr)} unless ${ambiguous} or ${inFull}`
}

const bySite = (expr: string) => ({ [legend]: named(expr) })

export const sites = dashboard({
  uid: 'promhive-sites',
  title: 'Web sites and checks',
  description: 'Whether sites, ports, hosts and cron jobs are up, how fast they respond, and when certificates expire.',
  tags: ['blackbox_exporter'],
  variables: [
    {
      name: 'instance',
      label: 'Check',
      query: `label_values({__name__=~"probe_success|${checkMetrics.error}"}, instance)`,
      isMulti: true,
    },
    ...renameVariables,
  ],
  rows: [
    {
      title: 'Now',
      panels: [
        stat('Checks up', { up: `sum(${success})` }, quarter),
        stat('Checks down', { down: `sum(1 - ${success})` }, { ...quarter, thresholds: { orange: 1, red: 1 } }),
        stat(
          'Slowest response',
          { slowest: slowestResponse },
          { ...quarter, unit: 's', thresholds: { orange: 1, red: 5 } },
        ),
        stat('Next certificate expires in', { left: `min(${secondsLeft})` }, { ...quarter, unit: 's' }),
        stat(
          'State',
          { [legend]: `sort_desc(${named(`1 - ${success}`)})` },
          {
            showsName: true,
            width: 24,
            height: 6,
            thresholds: { orange: 1, red: 1 },
            valueTexts: { 0: 'up', 1: 'down' },
            noDataText: 'No current result',
          },
        ),
      ],
    },
    {
      title: 'Over time',
      panels: [
        {
          title: 'Availability',
          description:
            'Rounded down, and the worst first. Promhive shows the figures of its report. Grafana shows the share of ' +
            'successful probes instead, which counts maintenance as downtime and is not weighted by time.',
          ...noResults,
          availabilityOf: 'instance',
          kind: 'bargauge',
          unit: 'percentunit',
          decimals: 3,
          min: 0,
          max: 1,
          steps: [
            { color: 'red', value: null },
            { color: 'orange', value: 0.99 },
            { color: 'green', value: 0.999 },
          ],
          queries: { [legend]: `sort(${named(`${roundedAvailability} and ignoring (machine, team) ${success}`)})` },
        },
        {
          ...stack('Causes of failures', 'short', {
            [`${legend}: {{cause}}`]: named(acrossRenames('max', causes, { windowMs: '$__rate_interval_ms' })),
          }),
          description: 'A blackbox exporter reports no causes.',
          noDataText: 'None',
        },
        { ...graph('Successful probes', 'percentunit', bySite(roundedSuccessRatio)), ...noResults, max: 1 },
        {
          ...graph('Response time', 's', bySite(acrossRenames('avg', responseTime))),
          noDataText: 'No response in this time range',
        },
        {
          ...stack('Average time by phase', 's', {
            '{{phase}}': `avg by (phase) (${acrossRenames('avg', phases)})`,
          }),
          noDataText: 'No results of a web site',
        },
        {
          ...graph('Days until the certificate expires', 'short', bySite(acrossRenames('max', daysLeft))),
          noDataText: 'No certificate was seen',
        },
      ],
    },
  ],
})
