import { readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { templateData } from '../../../../../src/alerting/alertmanager/templates/data.ts'
import { openTemplates } from '../../../../../src/alerting/alertmanager/templates/templates.ts'
import type { TemplateFile } from '../../../../../src/alerting/alertmanager/templates/templates.ts'
import { fixedZone } from '../../../../../src/core/base/time-zone.ts'
import { simulatedClock } from '../../../../../src/core/ports/simulated/clock.ts'
import { notification, notifiedAlert } from '../../../../support/alertmanager/notification.ts'

const startMs = Date.parse('2026-01-02T04:00:00Z')

function open(files: TemplateFile[] = []) {
  const opened = openTemplates(files, simulatedClock(startMs), fixedZone(60))
  if (opened.kind === 'failed') throw new Error(`${opened.path}: ${opened.message}`)
  return opened.templates
}
const templates = open()
const data = templateData(
  notification({
    routeLabels: ['team', 'ops {{ x }}'],
    alerts: [
      notifiedAlert({
        labels: { instance: 'b', zone: 'ü' },
        annotations: { n: '1', same: 's' },
        startsAt: '2026-01-02T08:34:05.5+05:30',
      }),
      notifiedAlert({
        status: 'resolved',
        labels: { instance: 'a', zone: 'ü' },
        annotations: { same: 's' },
        endsAt: '2026-01-02T03:10:00Z',
      }),
    ],
  }),
)
const text = (template: string): string => {
  const result = templates.text(template, data)
  return result.kind === 'ok' ? result.text : `! ${result.message}`
}

it.each([
  ['{{ .Receiver }} {{ .Status }} {{ len .Alerts }} {{ .Alerts.Firing | len }} {{ .Alerts.Resolved | len }}', String.raw`team\.a firing 2 1 1`],
  ['{{ .CommonLabels }}|{{ .CommonLabels.SortedPairs }}|{{ .CommonLabels.Names }}|{{ .CommonLabels.Values.Join "+" }}', 'alertname=Down, zone=ü|alertname=Down, zone=ü|[alertname zone]|Down+ü'],
  ['{{ (.CommonLabels.Remove .GroupLabels.Names).Values | join "," }} {{ .CommonAnnotations.same }}[{{ .CommonAnnotations.n }}]', 'ü s[]'],
  ['{{ range .Alerts }}{{ .StartsAt }} {{ .EndsAt.IsZero }} {{ .Fingerprint }};{{ end }}', '2026-01-02 08:34:05.5 +0530 +0530 true 0123456789abcdef;2026-01-02 03:04:05.81 +0000 UTC false 0123456789abcdef;'],
  ['{{ .NotificationReason }} {{ .ExternalURL }} {{ .RouteLabels.team }} {{ routeLabels "team" }}{{ routeLabels "none" }}', 'first notification http://am ops {{ x }} ops {{ x }}'],
  ['{{ .Alerts.Resolved | toJson }}', '[{"status":"resolved","labels":{"alertname":"Down","instance":"a","zone":"ü"},"annotations":{"same":"s"},"startsAt":"2026-01-02T03:04:05.81Z","endsAt":"2026-01-02T03:10:00Z","generatorURL":"http://prom/graph?g0.expr=up","fingerprint":"0123456789abcdef"}]'],
  ['{{ toDate "2006-01-02 15:04" "2026-07-02 03:04" | tz "Europe/Berlin" | date "Jan 2 15:04 MST -07:00" }}', 'Jul 2 05:04 CEST +02:00'],
  ['{{ (toDate "2006-01-02T15:04:05Z07:00" "2026-07-02T03:04:05.25+02:00").Format "15:04:05.000" }} {{ (toDate "x" "y").IsZero }}', '03:04:05.250 true'],
  ['{{ tz "Nowhere/Town" now }}', '! template: :1:3: executing "" at <tz "Nowhere/Town" now>: error calling tz: unknown time zone Nowhere/Town'],
  ['{{ mustToDate "2006-01-02" "2026-02-30" }}', '! template: :1:3: executing "" at <mustToDate "2006-01-02" "2026-02-30">: error calling mustToDate: parsing time "2026-02-30": day out of range'],
  ['{{ toDate "02/Jan/2006:15:04:05 -0700" "10/Oct/2000:13:55:36 -0700" }} {{ toDate "2006 MST" "2020 PST" }}', '2000-10-10 13:55:36 -0700 -0700 2020-01-01 00:00:00 +0000 PST'],
  ['{{ mustToDate "3:04 PM" "13:04 PM" }}', '! template: :1:3: executing "" at <mustToDate "3:04 PM" "13:04 PM">: error calling mustToDate: parsing time "13:04 PM": hour out of range'],
  ['{{ toDate "2006" "2026" | tz "America/Sao_Paulo" }}', '2025-12-31 21:00:00 -0300 -03'],
  ['{{ printf "%v|%#v" .GroupLabels .GroupLabels }}', 'alertname=Down|template.KV{"alertname":"Down"}'],
  ['{{ mustToDate "2006" "x" }}', '! template: :1:3: executing "" at <mustToDate "2006" "x">: error calling mustToDate: parsing time "x" as "2006": cannot parse "x" as "2006"'],
  ['{{ now.Format "15:04 MST" }} {{ since (index .Alerts 0).StartsAt }} {{ humanizeDuration 3725 }}', '05:00 +0100 55m54.5s 1h 2m 5s'],
  ['{{ "aB cd" | toUpper }} {{ "aB" | toLower }} {{ "hello wORLD" | title }} [{{ trimSpace " \\t x\\n" }}]', 'AB CD ab Hello World [x]'],
  ['{{ stringSlice "a" "b" | join "-" }} {{ list 1 "b" | len }} {{ append (list 1) 2 "c" }}', 'a-b 2 [1 2 c]'],
  ['{{ list 1 "b" true | join "-" }} [{{ join "," nil }}] {{ .Alerts.Firing | len }}', '1-b-true [] 1'],
  ['{{ join "," 5 }}', '! template: :1:3: executing "" at <join "," 5>: error calling join: join expects a slice or array, got int'],
  ['{{ (toDate "2006-01-02" "2026-01-02") | addDuration "-30m" }} {{ addDuration "1.5s" now }}', '1767310200000 1767326401500'],
  ['{{ addDuration "30" now }}', '! template: :1:3: executing "" at <addDuration "30" now>: error calling addDuration: time: invalid duration "30"'],
  ['{{ match "^a.c$" "abc" }} {{ reReplaceAll "(b+)" "<$1>" "abbc" }}', 'true a<bb>c'],
  ['{{ base64encode "a?>" }} {{ base64decode "YT8-" }} {{ urlUnescape "a%20b+%C3%BC" }}', 'YT8- a?> a b ü'],
  ['{{ urlUnescape "%zz" }}', '! template: :1:3: executing "" at <urlUnescape "%zz">: error calling urlUnescape: invalid URL escape "%zz"'],
  ['{{ $d := dict "k" "v" "n" 1 }}{{ $d.k }}{{ $d.n }}{{ $d.none }} {{ toJson $d }}', 'v1<no value> {"k":"v","n":1}'],
  ['{{ "<b>" }}{{ "<b>" | html }}{{ "<b>" | safeHtml }}', '<b>&lt;b&gt;<b>'],
  ['{{ template "nothing" . }}', '! template: :1:12: executing "" at <{{template "nothing" .}}>: template "nothing" not defined'],
  ['{{ .Nothing }}', `! template: :1:3: executing "" at <.Nothing>: can't evaluate field Nothing in type *template.Data`],
])('%s', (template, expected) => expect(text(template)).toBe(expected)) // prettier-ignore

// Results of Go 1.26, with a row for each method of Time, Duration, *Location, Month and Weekday. Null: Go fails too.
const methods = JSON.parse(
  readFileSync(new URL('../../../../golden/template/time-methods.json', import.meta.url), 'utf8'),
) as {
  variables: string
  rows: [template: string, text: string | null][]
}
const unsupported = /\.(AppendBinary|AppendFormat|AppendText|GobEncode|MarshalBinary)\b/

it.each(methods.rows)('as in Go: %s', (template, expected) => {
  const result = text(methods.variables + template)
  if (unsupported.test(template)) expect(result).toContain("can't evaluate field")
  else expect(result.startsWith('! ') ? null : result, result).toBe(expected)
})

it('HTML is escaped, and safeUrl trusted', () => {
  const html = templates.html('<a href="{{ safeUrl "tel:1" }}">{{ "<b>" }}{{ safeHtml "<i>" }}</a>', data)
  expect(html).toEqual({ kind: 'ok', text: '<a href="tel:1">&lt;b&gt;<i></a>' })
})

it('definitions of files replace the defaults, empty ones do not', () => {
  const own = open([
    { path: '/a/one.tmpl', text: '{{ define "__subject" }}own{{ end }}{{ define "x" }}1{{ end }}' },
    { path: '/a/two.tmpl', text: '{{ define "__subject" }} {{ end }}{{ define "x" }}2{{ end }}' },
  ])
  expect(own.text('{{ template "slack.default.title" . }} {{ template "x" }} {{ template "two.tmpl" }}', data)).toEqual(
    {
      kind: 'ok',
      text: 'own 2 ',
    },
  )
  expect(openTemplates([{ path: '/a/b.tmpl', text: 'a\n{{ en }}' }], simulatedClock(0))).toEqual({
    kind: 'failed',
    path: '/a/b.tmpl',
    message: 'template: b.tmpl:2: function "en" not defined',
  })
})

it('the subject is the one people filter by', () => {
  expect(text('{{ template "__subject" . }}')).toBe('[FIRING:1] Down (ü)')
  const resolved = templateData(notification({ groupLabels: [], alerts: [notifiedAlert({ status: 'resolved' })] }))
  expect(templates.text('{{ template "__subject" . }}', resolved)).toEqual({ kind: 'ok', text: '[RESOLVED]  (Down)' })
})

it('labels of routes may call each other, but not in a circle', () => {
  const { receiver, groupLabels, alerts, externalUrl } = notification()
  const written = [
    'a',
    '{{ routeLabels "b" }}!',
    'b',
    '{{ .GroupLabels.alertname }}',
    'c',
    '{{ routeLabels "d" }}',
    'd',
    '{{ routeLabels "c" }}',
    'e',
    'plain',
  ]
  const { labels, problems } = templates.routeLabels(written, { receiver, groupLabels, alerts, externalUrl })
  expect(labels).toEqual(['a', 'Down!', 'b', 'Down', 'e', 'plain'])
  expect(problems.join()).toContain('route label cycle detected: c -> d -> c')
})

/** As Alertmanager's own templates write them. */
it.each([
  ['opsgenie.default.description', 's\nAlerts Firing:\n{firing}\nAlerts Resolved:\n{resolved}'],
  ['pushover.default.message', 's\n\nAlerts Firing:\n{firing}\n\n\nAlerts Resolved:\n{resolved}\n\n'],
  ['discord.default.message', '\n\nAlerts Firing:\n{firing}\n\n\nAlerts Resolved:\n{resolved}\n\n'],
  [
    'wechat.default.message',
    '[FIRING:1] Down (ü)\ns\nAlerts Firing:\n{firing}\nAlerts Resolved:\n{resolved}\nAlertmanagerUrl:\nhttp://am/#/alerts?receiver=team%5C.a',
  ],
])('programs read the text of %s', (name, expected) => {
  const source = 'Source: http://prom/graph?g0.expr=up\n'
  const firing = `Labels:\n - alertname = Down\n - instance = b\n - zone = ü\nAnnotations:\n - n = 1\n - same = s\n${source}`
  const resolved = `Labels:\n - alertname = Down\n - instance = a\n - zone = ü\nAnnotations:\n - same = s\n${source}`
  expect(text(`{{ template "${name}" . }}`)).toBe(expected.replace('{firing}', firing).replace('{resolved}', resolved))
})

it('Markdown has lists', () => {
  const one = '\nLabels:\n  - alertname = Down\n\nAnnotations:\n\nSource: http://prom/graph?g0.expr=up\n\n'
  const alone = templateData(notification({ alerts: [notifiedAlert()] }))
  expect(templates.text('{{ template "msteams.default.text" . }}', alone)).toEqual({
    kind: 'ok',
    text: `\n\n# Alerts Firing:\n${one}\n\n\n`,
  })
})

it('base64 with too much padding is an error of the template', () => {
  const result = templates.text('{{ base64decode "A===" }}', templateData(notification({ alerts: [notifiedAlert()] })))
  expect(JSON.stringify(result)).toContain('illegal base64 data at input byte 1')
})
