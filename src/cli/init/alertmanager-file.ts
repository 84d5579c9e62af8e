// The alertmanager.yml of `promhive init`, before its secrets and templates are moved to files of their own.
import { secretsDirectory } from '../../config/init-layout.ts'
import { heartbeatAlertName } from '../../core/model/alerts/heartbeat.ts'
import { printJson } from '../../core/yaml/flow.ts'
import type { Destination } from './destinations.ts'
import { textsByIntegration } from './message-templates.ts'

export const receiverName = 'team'
export const heartbeatReceiverName = 'heartbeat'

/**
 * An alert that joins a group waits at most this long, so it is named within a minute. Machines that fail together
 * still share a few notifications, because their alerts begin within two evaluations of the rule.
 */
export const groupInterval = '45s'

/**
 * Without this flag, a notification is retried only for `groupInterval`, and a short alert could reach nobody. The time
 * covers a channel that is down for a weekend.
 */
export const retryFlag = '--alertmanager.notify.retry-for=72h'

/** The value of `group_by` for PagerDuty, with its comment. */
export const groupingByMachine =
  '[alertname, instance, severity] # an acknowledged incident must not hide the next machine that fails'

/** The settings of a destination's entry in a receiver, with its texts. */
export const settingsOf = ({ integration, options }: Destination): Record<string, unknown> => ({
  send_resolved: true,
  ...options,
  ...textsByIntegration[integration],
})

/** The lines of a map. Templates become block scalars, in which their quotes need no escapes. */
export function settingLines(settings: object): string[] {
  const indented = (lines: readonly string[]): string[] => lines.map((line) => (line === '' ? '' : `  ${line}`))
  return Object.entries(settings).flatMap(([key, value]: [string, unknown]) => {
    if (typeof value === 'object' && value !== null) return [`${key}:`, ...indented(settingLines(value))]
    const isTemplate = typeof value === 'string' && /^(\{\{ |<!DOCTYPE).*(\}\}|>)$/s.test(value)
    return isTemplate ? [`${key}: |-`, ...indented(value.split('\n'))] : [`${key}: ${printJson(value)}`]
  })
}

function entryLines(destination: Destination): string[] {
  const [firstLine, ...otherLines] = settingLines(settingsOf(destination))
  return [`      - ${firstLine}`, ...otherLines.map((line) => (line === '' ? '' : `        ${line}`))]
}

/** Sends an alert that always fires every minute to an outside service, which reports when it stops. */
export const heartbeatRoute = (alertName: string, receiver: string): string =>
  `matchers: [alertname=${alertName}] # keep this route first
receiver: ${receiver}
group_interval: 10s
repeat_interval: 55s # rounded up to a multiple of group_interval`

export type Heartbeat = Readonly<{ url: string; proxyUrl: string | null }>

export function heartbeatEntry({ url, proxyUrl }: Heartbeat): string {
  const proxy = proxyUrl === null ? {} : { http_config: { proxy_url: proxyUrl } }
  return settingLines({ url, send_resolved: false, ...proxy }).join('\n')
}

const listItem = (indent: string, yaml: string): string => `${indent}- ${yaml.replaceAll('\n', `\n${indent}  `)}`

const heartbeatRoutes = `routes:
${listItem('    ', heartbeatRoute(heartbeatAlertName, heartbeatReceiverName))}`

const heartbeatReceiver = (heartbeat: Heartbeat): string => `  - name: ${heartbeatReceiverName}
    webhook_configs:
${listItem('      ', heartbeatEntry(heartbeat))}
`

export function alertmanagerFile(
  destinations: readonly Destination[],
  heartbeatUrl: string | null = null,
  heartbeatProxyUrl: string | null = null,
): string {
  const integrationLines = Array.from(
    Map.groupBy(destinations, ({ integration }) => integration),
    ([integration, entries]) => [`    ${integration}_configs:`, ...entries.flatMap(entryLines)],
  ).flat()
  const grouping = destinations.some(({ integration }) => integration === 'pagerduty')
    ? groupingByMachine
    : '[alertname] # alerts with the same name share a notification'

  const hasHeartbeat = heartbeatUrl !== null
  const routes = hasHeartbeat ? heartbeatRoutes : '# routes:'
  const firstReceiver = hasHeartbeat ? heartbeatReceiver({ url: heartbeatUrl, proxyUrl: heartbeatProxyUrl }) : ''

  return `# Who is notified of alerts, in the format of Alertmanager. Its secrets are in ${secretsDirectory}/, which git ignores.
# The server notices changes within 30 seconds. These commands edit this file, and keep your own changes:
#
#   promhive notify add     # also list, test and remove

route:
  receiver: ${receiverName}
  group_by: ${grouping}
  group_wait: 10s # how long the first notification waits for more alerts
  group_interval: ${groupInterval} # how long later ones wait
  repeat_interval: 12h # when to remind of alerts that still fire
  # Further routes choose other receivers by labels:
  ${routes}
  #   - matchers: [severity=critical]
  #     receiver: pager

receivers:
${firstReceiver}  - name: ${receiverName}
${integrationLines.map((line) => `${line}\n`).join('')}`
}
