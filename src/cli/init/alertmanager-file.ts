// The alertmanager.yml that `promhive init` writes.
//
// Text in {{ }} is a Go template, which the Alertmanager expands for each notification.
import type { Destination } from './destinations.ts'

export const receiverName = 'team'

/**
 * Template pipelines that escape a summary, because the label values in it must not become mentions or links. They use
 * only functions that the original Alertmanager has too.
 */
const escapes = {
  none: '',
  slack: ' | reReplaceAll "&" "&amp;" | reReplaceAll "<" "&lt;" | reReplaceAll ">" "&gt;"',
  teams: ' | reReplaceAll "][(]" "] ("',
}

/** An alert's summary, or else its name and instance. `escape` is one of `escapes`. */
const summary = (escape: string): string =>
  `{{ or .Annotations.summary (print .Labels.alertname " " .Labels.instance)${escape} }}`
const slackLines = `{{ range .Alerts }}{{ .Status }}: ${summary(escapes.slack)}\n{{ end }}`

/** For example: "[FIRING] ‹summary of the first alert› (1 of 3 alerts)". */
const titleWith = (escape: string): string =>
  `[{{ toUpper .Status }}] {{ with or .Alerts.Firing .Alerts }}{{ with index . 0 }}${summary(escape)}{{ end }}` +
  '{{ if gt (len .) 1 }} (1 of {{ len . }} alerts){{ end }}{{ end }}'
const title = titleWith(escapes.none)

/**
 * The URL of the incident page for the alert in the title. Only the server that evaluates the rule can show its graph,
 * so an alert from another server links to the Alertmanager's list of alerts instead.
 */
const incidentUrl =
  '{{ with index (or .Alerts.Firing .Alerts) 0 }}{{ if eq $.ExternalURL (reReplaceAll "/graph[?].*" "" .GeneratorURL) }}' +
  '{{ $.ExternalURL }}/alert?{{ range .Labels.SortedPairs }}{{ urlquery .Name }}={{ urlquery .Value }}&{{ end }}' +
  '__at={{ .StartsAt.UnixMilli }}{{ else }}{{ template "__alertmanagerURL" $ }}{{ end }}{{ end }}'

/** For services whose titles cannot be links. The link comes first, because a long message is cut. */
const withIncidentLink = (template: string): string =>
  `[Open the incident](${incidentUrl})\n{{ template "${template}" . }}`

/** PagerDuty refuses an event whose severity it does not know. */
const pagerDutySeverity =
  '{{ $s := .CommonLabels.severity }}{{ if eq $s "critical" "warning" "info" }}{{ $s }}{{ else }}error{{ end }}'

/**
 * By integration, the settings that replace the default texts. The defaults may not name the failing machine: their
 * titles have only the labels that all alerts share, and Slack's text is empty.
 */
const textsByIntegration: Readonly<Record<string, object>> = {
  email: { headers: { Subject: title } },
  slack: {
    title: titleWith(escapes.slack),
    title_link: incidentUrl,
    fallback: titleWith(escapes.slack),
    text: slackLines,
  },
  discord: { title, message: withIncidentLink('discord.default.message') },
  msteamsv2: { title: titleWith(escapes.teams), text: withIncidentLink('msteamsv2.default.text') },
  pagerduty: {
    description: title,
    client_url: incidentUrl,
    severity: pagerDutySeverity,
    source: '{{ or .CommonLabels.instance "Promhive" }}',
  },
}

/** Sends the alert Watchdog, which always fires, every minute to an outside service that reports when it stops. */
const heartbeatRoute = `routes:
    - matchers: [alertname=Watchdog] # keep this route first
      receiver: heartbeat
      group_interval: 10s
      repeat_interval: 55s # rounded up to a multiple of group_interval`

const heartbeatReceiver = (url: string): string => `  - name: heartbeat
    webhook_configs:
      - url: ${JSON.stringify(url)}
        send_resolved: false
`

export function alertmanagerFile(destinations: readonly Destination[], heartbeatUrl: string | null = null): string {
  const integrationLines = destinations.flatMap(({ integration, options }) => [
    `    ${integration}_configs:`,
    '      - send_resolved: true',
    ...Object.entries({ ...options, ...textsByIntegration[integration] }).map(
      ([key, value]) => `        ${key}: ${JSON.stringify(value)}`,
    ),
  ])
  const grouping = destinations.some(({ integration }) => integration === 'pagerduty')
    ? '[alertname, instance, severity] # an acknowledged incident must not hide the next machine that fails'
    : '[alertname] # alerts with the same name share a notification'
  const exampleLines = [
    '    # Nobody is notified yet. For example:',
    '    # webhook_configs:',
    '    #   - url: https://example.org/alerts',
  ]

  const hasHeartbeat = heartbeatUrl !== null
  const routes = hasHeartbeat ? heartbeatRoute : '# routes:'
  const firstReceiver = hasHeartbeat ? heartbeatReceiver(heartbeatUrl) : ''
  const nameComment = hasHeartbeat ? ' # rules/heartbeat.yml has this name too' : ''

  return `# Who is notified of alerts, in the format of Alertmanager. This file may contain secrets.
# The server notices changes within 30 seconds. To send a test notification:
#
#   promhive amtool receiver test ${receiverName} --config.file=alertmanager.yml

route:
  receiver: ${receiverName}
  group_by: ${grouping}
  group_wait: 10s # how long the first notification waits for more alerts
  group_interval: 5m # how long later ones wait
  repeat_interval: 12h # when to remind of alerts that still fire
  # Further routes choose other receivers by labels:
  ${routes}
  #   - matchers: [severity=critical]
  #     receiver: pager

receivers:
${firstReceiver}  - name: ${receiverName}${nameComment}
${(destinations.length === 0 ? exampleLines : integrationLines).join('\n')}
`
}
