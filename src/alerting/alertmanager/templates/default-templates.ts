// The default templates of receivers. Their names and plain texts are Alertmanager's, because users call and replace
// templates by name, and because programs such as PagerDuty's rules and mail filters parse the texts. The HTML mail is
// our own. The functions `__label` and `__annotation` escape only as much as the service's `Markup` asks for
// (../receivers/markup.ts): for most services, annotations keep their formatting.

/** Building blocks that the templates of several receivers call. */
const sharedTemplates = `
{{ define "__alertmanager" }}Alertmanager{{ end }}
{{ define "__alertmanagerURL" }}{{ .ExternalURL }}/#/alerts?receiver={{ urlquery .Receiver }}{{ end }}
{{ define "__description" }}{{ end }}

{{ define "__subject" -}}
[{{ toUpper .Status }}{{ with .Alerts.Firing }}:{{ len . }}{{ end }}] {{ .GroupLabels.Values.Join " " | __label }} {{ with .CommonLabels.Remove .GroupLabels.Names }}({{ .Values.Join " " | __label }}){{ end }}
{{- end }}

{{ define "__text_alert_list" }}{{ range . -}}
Labels:
{{ range .Labels.SortedPairs }} - {{ __label .Name }} = {{ __label .Value }}
{{ end }}Annotations:
{{ range .Annotations.SortedPairs }} - {{ __annotation .Name }} = {{ __annotation .Value }}
{{ end }}Source: {{ __annotation .GeneratorURL }}
{{ end }}{{ end }}

{{ define "__text_alert_list_markdown" }}{{ range . }}
Labels:
{{ range .Labels.SortedPairs }}  - {{ __label .Name }} = {{ __label .Value }}
{{ end }}
Annotations:
{{ range .Annotations.SortedPairs }}  - {{ __annotation .Name }} = {{ __annotation .Value }}
{{ end }}
Source: {{ __annotation .GeneratorURL }}
{{ end }}
{{ end }}
`

const states = ['Firing', 'Resolved']
const commonAnnotations = '{{ .CommonAnnotations.Values.Join " " | __annotation }}'

/** Lists firing alerts, then resolved ones, with empty lines around each part. */
function spacedBody({ firstLine = '', headingMarkup = '', listTemplate = '__text_alert_list' } = {}): string {
  const part = (state: string): string =>
    `{{ with .Alerts.${state} }}\n${headingMarkup}Alerts ${state}:\n{{ template "${listTemplate}" . }}\n{{ end }}\n`
  return `${firstLine}\n${states.map(part).join('')}`
}

const compactPart = (state: string): string =>
  `{{ with .Alerts.${state} -}}\nAlerts ${state}:\n{{ template "__text_alert_list" . }}\n{{- end }}`
/** Like `spacedBody`, without the empty lines. */
const compactBody = `${commonAnnotations}\n${states.map(compactPart).join('\n')}`

/** Template bodies, each with the names under which it is defined. */
const namesByBody: Readonly<Record<string, readonly string[]>> = {
  [compactBody]: ['opsgenie.default.description', 'victorops.default.state_message'],
  [spacedBody({ firstLine: commonAnnotations })]: [
    'pushover.default.message',
    'sns.default.message',
    'webex.default.message',
  ],
  [spacedBody()]: ['telegram.default.message', 'discord.default.message'],
  [spacedBody({ headingMarkup: '# ', listTemplate: '__text_alert_list_markdown' })]: [
    'msteams.default.text', 'msteamsv2.default.text', 'jira.default.description', 'mattermost.default.text',
  ], // prettier-ignore
}

/** Template names that are aliases of the shared templates. */
const aliases: Readonly<Record<string, readonly string[]>> = {
  __subject: [
    'slack.default.title', 'pagerduty.default.description', 'opsgenie.default.message',
    'victorops.default.entity_display_name', 'pushover.default.title', 'sns.default.subject', 'discord.default.title',
    'msteams.default.summary', 'msteams.default.title', 'msteamsv2.default.title', 'jira.default.summary',
    'rocketchat.default.title', 'mattermost.default.title', 'email.default.subject', 'dingtalk.default.title',
  ], // prettier-ignore
  __alertmanager: [
    'slack.default.username', 'pagerduty.default.client', 'victorops.default.monitoring_tool',
    'rocketchat.default.alias', 'mattermost.default.username',
  ], // prettier-ignore
  __alertmanagerURL: [
    'slack.default.titlelink', 'pagerduty.default.clientURL', 'opsgenie.default.source', 'pushover.default.url',
    'rocketchat.default.titlelink', 'mattermost.default.titlelink',
  ], // prettier-ignore
  __text_alert_list: ['pagerduty.default.instances'],
}

/** Templates that are empty unless users define them. */
const emptyTemplateNames = [
  'slack.default.callbackid', 'slack.default.pretext', 'slack.default.iconemoji', 'slack.default.iconurl',
  'slack.default.text', 'slack.default.footer', 'wechat.default.to_user', 'wechat.default.to_party',
  'wechat.default.to_tag', 'wechat.default.agent_id', 'discord.default.content', 'rocketchat.default.emoji',
  'rocketchat.default.iconurl', 'rocketchat.default.text',
] // prettier-ignore

/** Templates that belong to a single integration. */
const integrationTemplates = `
{{ define "slack.default.fallback" }}{{ template "slack.default.title" . }} | {{ template "slack.default.titlelink" . }}{{ end }}
{{ define "slack.default.color" }}{{ if eq .Status "firing" }}danger{{ else }}good{{ end }}{{ end }}
{{ define "mattermost.default.fallback" }}{{ template "mattermost.default.title" . }} | {{ template "mattermost.default.titlelink" . }}{{ end }}
{{ define "mattermost.default.color" }}{{ if eq .Status "firing" }}danger{{ else }}good{{ end }}{{ end }}
{{ define "wechat.default.message" }}{{ template "__subject" . }}
${compactBody}
AlertmanagerUrl:
{{ template "__alertmanagerURL" . }}{{ end }}
{{ define "googlechat.default.message" }}*{{ template "__subject" . }}*
{{ template "webex.default.message" . }}<{{ template "__alertmanagerURL" . }}|{{ template "__alertmanager" . }}>{{ end }}
{{ define "dingtalk.default.message" }}### {{ template "__subject" . }}
{{ template "msteams.default.text" . }}
[{{ template "__alertmanager" . }}]({{ template "__alertmanagerURL" . }}){{ end }}

{{ define "jira.default.priority" -}}
{{ $alerts := .Alerts.Firing }}{{ if not $alerts }}{{ $alerts = .Alerts.Resolved }}{{ end -}}
{{ $priority := "" -}}
{{ range $alerts -}}
  {{ if eq .Labels.severity "critical" }}{{ $priority = "High" -}}
  {{ else if and (eq .Labels.severity "warning") (ne $priority "High") }}{{ $priority = "Medium" -}}
  {{ else if and (eq .Labels.severity "info") (eq $priority "") }}{{ $priority = "Low" }}{{ end -}}
{{ end }}{{ $priority }}{{ end }}
`

const mailTemplates = `
{{ define "__html_alert" -}}
<div style="margin:0 0 16px;padding:12px 16px;border:1px solid #ddd;border-radius:4px">
<strong>{{ or .Labels.alertname "(no alertname)" }}</strong>
<table style="margin:8px 0;border-spacing:0">
{{ range (.Labels.Remove (stringSlice "alertname")).SortedPairs }}<tr><td style="padding:1px 12px 1px 0;color:#666">{{ .Name }}</td><td>{{ .Value }}</td></tr>
{{ end }}{{ range .Annotations.SortedPairs }}<tr><td style="padding:1px 12px 1px 0;color:#666">{{ .Name }}</td><td>{{ .Value }}</td></tr>
{{ end }}</table>
{{ if .GeneratorURL }}<a href="{{ .GeneratorURL }}">Source</a>{{ end }}
</div>
{{ end }}

{{ define "email.default.html" -}}
<!DOCTYPE html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<title>{{ template "__subject" . }}</title>
</head>
<body style="margin:0;padding:16px;background:#f6f6f6;color:#222;font:14px/1.5 'Helvetica Neue',Helvetica,Arial,sans-serif">
<div style="max-width:640px;margin:0 auto;background:#fff;border-radius:4px;overflow:hidden">
<div style="padding:16px;color:#fff;font-size:16px;background:{{ if .Alerts.Firing }}#c2410c{{ else }}#15803d{{ end }}">
{{ len .Alerts }} {{ if eq (len .Alerts) 1 }}alert{{ else }}alerts{{ end }}{{ range .GroupLabels.SortedPairs }} {{ .Name }}={{ .Value }}{{ end }}
</div>
<div style="padding:16px">
<p style="margin:0 0 16px"><a href="{{ template "__alertmanagerURL" . }}">Show in {{ template "__alertmanager" . }}</a></p>
{{ with .Alerts.Firing }}<h3 style="margin:0 0 8px">Firing: {{ len . }}</h3>
{{ range . }}{{ template "__html_alert" . }}{{ end }}{{ end }}
{{ with .Alerts.Resolved }}<h3 style="margin:0 0 8px">Resolved: {{ len . }}</h3>
{{ range . }}{{ template "__html_alert" . }}{{ end }}{{ end }}
<p style="margin:0;color:#666">Sent by <a href="{{ .ExternalURL }}">{{ template "__alertmanager" . }}</a></p>
</div>
</div>
</body>
</html>
{{ end }}
`

export const defaultTemplates: string = [
  sharedTemplates,
  ...Object.entries(aliases).flatMap(([target, names]) =>
    names.map((name) => `{{ define "${name}" }}{{ template "${target}" . }}{{ end }}\n`),
  ),
  ...Object.entries(namesByBody).flatMap(([text, names]) =>
    names.map((name) => `{{ define "${name}" }}${text}{{ end }}\n`),
  ),
  ...emptyTemplateNames.map((name) => `{{ define "${name}" }}{{ end }}\n`),
  integrationTemplates,
  mailTemplates,
].join('')
