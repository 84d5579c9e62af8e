// The texts of the notifications that `promhive init` and `promhive notify add` set up. They are Go templates, which
// the Alertmanager expands for each notification. Except for those of ntfy, they also work in Alertmanager 0.25.
// src/cli/git/moved-templates.ts writes them to a file of their own.
//
// The default texts may not name the failing machine: their titles have only the labels that all alerts share, and
// Slack's text is empty.
import { removedAnnotation } from '../../core/model/alerts/removal.ts'

/** Pipelines that escape a text, because the label values in it must not become mentions or links. */
const escapes = {
  none: '',
  slack: ' | reReplaceAll "&" "&amp;" | reReplaceAll "<" "&lt;" | reReplaceAll ">" "&gt;"',
  teams: ' | reReplaceAll "][(]" "] ("',
  // An underscore within a word, as in node_exporter, is no markup
  discord: String.raw` | reReplaceAll "[\\\\*~|<\\[\\x60]|\\b_|_\\b" "\\$0"`,
}

/** The summary of the alert in `.`, or else its name and instance. */
const summary = 'or .Annotations.summary (print .Labels.alertname " " .Labels.instance)'

/** Whether the alert in `.` was resolved only because its target was lost, so that the problem may still exist. */
const hasDataEnded = '.Annotations.DataEnded'
/** Whether it has ended because a user removed its target or its rule. `hasDataEnded` is then true as well. */
const isRemoved = `.Annotations.${removedAnnotation}`
/** What precedes the summary of the alert in `.`, if that no longer fires. */
const endPrefix = `or (and ${isRemoved} "Removed: ") (and ${hasDataEnded} "Data ended: ") "Resolved: "`

/** The alerts of the notification, without the resolutions that this channel has announced already. */
const alerts = '(or $.CommonAnnotations.AlertsToAnnounce $.Alerts)'

/** Sets `$latest` to the alert that began last. It is the news, if the others were in an earlier notification. */
const findLatest =
  `{{ $alerts := or .Alerts.Firing ${alerts} }}{{ $latest := index $alerts 0 }}` +
  '{{ range $alerts }}{{ if .StartsAt.After $latest.StartsAt }}{{ $latest = . }}{{ end }}{{ end }}'

/** Sets `$title`, for example to "[FIRING] ‹summary› (1 of 3 alerts)". It needs `findLatest`. */
const makeTitle = (escape: string): string =>
  `{{ $title := "" }}{{ with $latest }}{{ $title = ${summary} | printf "[%s] %.200s" (or (and ${isRemoved} "REMOVED") (and ${hasDataEnded} "DATA ENDED") (toUpper $.Status))${escape} }}{{ end }}` +
  '{{ if gt (len $alerts) 1 }}{{ $title = printf "%s (1 of %d alerts)" $title (len $alerts) }}{{ end }}'

const title = (escape = escapes.none): string => `${findLatest}${makeTitle(escape)}{{ $title }}`

/**
 * Sets `$url` to the incident page of the alert in `.`. Only the server that evaluates the rule can show its graph, so
 * an alert from another server links to the Alertmanager's list of alerts instead. So does one whose labels would fill
 * the message with this URL.
 */
const makeUrl =
  '{{ $url := print $.ExternalURL "/alert?" }}' +
  '{{ range .Labels.SortedPairs }}{{ $url = print $url (urlquery .Name) "=" (urlquery .Value) "&" }}{{ end }}' +
  '{{ $url = print $url "__at=" .StartsAt.UnixMilli }}' +
  '{{ if or (ne $.ExternalURL (reReplaceAll "/graph[?].*" "" .GeneratorURL)) (gt (len $url) 1500) }}' +
  '{{ $url = print $.ExternalURL "/#/alerts?receiver=" (urlquery $.Receiver) }}{{ end }}'

const latestUrl = `${findLatest}{{ with $latest }}${makeUrl}{{ $url }}{{ end }}`

/** Repeats `body` for the firing alerts, and then for the resolved ones. */
const forEachAlert = (body: string): string =>
  `{{ range $status := stringSlice "firing" "resolved" }}{{ range ${alerts} }}{{ if eq .Status $status }}${body}{{ end }}{{ end }}{{ end }}`

/** Repeats `body` for the links that the alert in `.` has. In it, `.` is the URL. */
const forEachLink = (body: (name: string) => string): string =>
  ['Runbook', 'Dashboard']
    .map((name) => `{{ with .Annotations.${name.toLowerCase()}_url }}${body(name)}{{ end }}`)
    .join('')

/** Repeats `body` for the annotations that are neither shown elsewhere nor settings of Promhive. */
const forEachDetail = (body: string): string =>
  `{{ range .Annotations.SortedPairs }}{{ if not (match "^(summary$|runbook_url$|dashboard_url$|promhive_|__)" .Name) }}${body}{{ end }}{{ end }}`

const detailName = '{{ if ne .Name "description" }}{{ .Name }}: {{ end }}'
const timeLayout = '"2 Jan 15:04 MST"'
const stateAndTime = `{{ if eq .Status "firing" }}Firing since {{ .StartsAt.Format ${timeLayout} }}{{ else if ${isRemoved} }}Removed at {{ .EndsAt.Format ${timeLayout} }}{{ else if ${hasDataEnded} }}Data ended at {{ .EndsAt.Format ${timeLayout} }}, so the problem may still exist{{ else }}Resolved at {{ .EndsAt.Format ${timeLayout} }}{{ end }}`
const labelList = '{{ range $i, $label := .Labels.SortedPairs }}{{ if $i }}, {{ end }}{{ .Name }}={{ .Value }}{{ end }}'

/** It has no tables, widths or colours of text, so that it fits a phone and follows the mail program's dark mode. */
const mailHtml = `<!DOCTYPE html>
<html lang="en">
<head><meta name="viewport" content="width=device-width, initial-scale=1"><meta name="color-scheme" content="light dark"></head>
<body>
<div style="font:16px/1.4 system-ui,sans-serif;max-width:40em;overflow-wrap:anywhere;word-break:break-word">
{{ if gt (len ${alerts}) 1 }}<h1 style="font-size:20px">${title()}</h1>{{ end }}
${forEachAlert(`${makeUrl}
<div style="margin:16px 0;padding-left:12px;border-left:4px solid {{ if eq .Status "firing" }}#e5484d{{ else if ${hasDataEnded} }}#8b8d98{{ else }}#30a46c{{ end }}">
<h2 style="font-size:18px;margin:0">{{ if ne .Status "firing" }}{{ ${endPrefix} }}{{ end }}{{ ${summary} }}</h2>
<div>${stateAndTime}</div>
${forEachDetail(`<p style="margin:8px 0;white-space:pre-line">${detailName}{{ .Value }}</p>`)}
<p style="margin:12px 0"><a href="{{ $url }}">Open the alert</a>${forEachLink((name) => ` &nbsp;·&nbsp; <a href="{{ . }}">${name}</a>`)}</p>
<div style="font-size:14px;opacity:.75">${labelList}</div>
</div>
`)}
</div>
</body>
</html>`

const mailText = `{{ if gt (len ${alerts}) 1 }}${title()}

{{ end }}${forEachAlert(`${makeUrl}{{ if ne .Status "firing" }}{{ ${endPrefix} }}{{ end }}{{ ${summary} }}
${stateAndTime}
${forEachDetail(`${detailName}{{ .Value }}\n`)}Alert: {{ $url }}
${forEachLink((name) => `${name}: {{ . }}\n`)}Labels: ${labelList}

`)}`

/** For the ended alerts in `.`: "Removed" if all of them were, and otherwise "Resolved". */
const endedHeading = `{{ $word := "Removed" }}{{ range . }}{{ if not ${isRemoved} }}{{ $word = "Resolved" }}{{ end }}{{ end }}{{ $word }}`

/** For chats that read Markdown. The links come first, because a long message is cut. */
function markdownMessage(escape: string): string {
  const section = (state: string): string => `{{ with ${alerts}.${state} }}

Alerts ${state === 'Resolved' ? endedHeading : state}:
{{ range . }}
- {{ if ${isRemoved} }}Removed: {{ else if ${hasDataEnded} }}Data ended: {{ end }}{{ ${summary}${escape} }}{{ end }}{{ end }}`

  const links = forEachLink((name) => `\n\n[${name}]({{ . | reReplaceAll "[)]" "%29" }})`)
  return `${findLatest}{{ with $latest }}${makeUrl}[Open the incident]({{ $url }})${links}${forEachDetail(`

${detailName}{{ .Value | printf "%.500s"${escape} }}`)}{{ end }}${section('Firing')}${section('Resolved')}`
}

/**
 * Appends a line for each alert to `$text`, as far as they fit into 4,000 bytes. The template limits itself, because
 * the Alertmanager does not know the limit of a webhook, and would hide the alerts that it omits from `findLatest`.
 * @param sizeOf a pipeline that turns a text into its size.
 */
const appendLines = (sizeOf: string): string =>
  '{{ $isFull := false }}' +
  forEachAlert(
    `{{ if not $isFull }}{{ $line := ${summary} | printf "%.200s\\n" }}` +
      `{{ if ne .Status "firing" }}{{ $line = print (${endPrefix}) $line }}{{ end }}` +
      `{{ if gt (print $text $line | ${sizeOf}) 4000 }}{{ $line = "and more alerts" }}{{ $isFull = true }}{{ end }}` +
      '{{ $text = print $text $line }}{{ end }}',
  )

/** It is sent without markup, so nothing needs escaping. Telegram takes 4,096 characters. */
const telegramMessage =
  `${findLatest}${makeTitle(escapes.none)}{{ $text := println $title }}{{ with $latest }}${makeUrl}` +
  '{{ with .Annotations.description }}{{ $text = printf "%s%.500s\\n" $text . }}{{ end }}' +
  '{{ $text = printf "%sAlert: %s\\n" $text $url }}' +
  `${forEachLink((name) => `{{ $text = printf "%s${name}: %s\\n" $text . }}`)}{{ end }}` +
  `{{ if gt (len ${alerts}) 1 }}{{ $text = println $text }}${appendLines('len')}{{ end }}{{ $text }}`

/**
 * ntfy takes a request of 8,192 bytes with a message of 4,096. The Alertmanager reads the output of these templates as
 * YAML, so `toJson` keeps a text a text.
 */
export const ntfyPayload = {
  title: `${findLatest}${makeTitle(escapes.none)}{{ toJson $title }}`,
  message: `{{ $text := "" }}${appendLines('toJson | len')}{{ toJson $text }}`,
  click: `${findLatest}{{ with $latest }}${makeUrl}{{ toJson $url }}{{ end }}`,
  priority:
    '{{ $priority := 3 }}{{ range .Alerts.Firing }}{{ if eq .Labels.severity "critical" }}{{ $priority = 4 }}{{ end }}{{ end }}{{ $priority }}',
}

/** In a long list, these links would displace alerts. The title then leads to them. */
const slackDashboard =
  `{{ if le (len ${alerts}) 10 }}{{ with .Annotations.dashboard_url }}` +
  ` · <{{ . | reReplaceAll "[|]" "%7C"${escapes.slack} }}|Dashboard>{{ end }}{{ end }}`

/** By integration, the settings that replace the default texts. */
export const textsByIntegration: Readonly<Record<string, Readonly<Record<string, unknown>>>> = {
  email: { headers: { Subject: title() }, html: mailHtml, text: mailText },
  slack: {
    title: title(escapes.slack),
    title_link: latestUrl,
    fallback: title(escapes.slack),
    text: forEachAlert(
      `{{ if ${isRemoved} }}removed{{ else if ${hasDataEnded} }}data ended{{ else }}{{ .Status }}{{ end }}: {{ ${summary}${escapes.slack} }}${slackDashboard}\n`,
    ),
  },
  discord: { title: title(), message: markdownMessage(escapes.discord) },
  msteamsv2: { title: title(escapes.teams), text: markdownMessage(escapes.teams) },
  telegram: { parse_mode: '', message: telegramMessage },
  pagerduty: {
    description: title(),
    client_url: latestUrl,
    // PagerDuty refuses an event whose severity it does not know
    severity:
      '{{ $s := .CommonLabels.severity }}{{ if eq $s "critical" "warning" "info" }}{{ $s }}{{ else }}error{{ end }}',
    source: '{{ or .CommonLabels.instance "Promhive" }}',
  },
}
