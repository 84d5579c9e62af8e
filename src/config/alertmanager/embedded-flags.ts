// Flags of `promhive serve` for the embedded Alertmanager: Alertmanager's flags with the prefix `alertmanager.`, and a
// few of its own. A flag is declared as `kind(default or options, help)`; the first argument is optional.
// `onlyIn('server', …)` refuses the flags with --agent.
import { bool, goDuration, onlyIn, text, texts } from '../flag-table.ts'
import { alertmanagerLimitFlags as limits } from './limit-flags.ts'

export const embeddedAlertmanagerFlagTable = onlyIn('server', {
  'alertmanager.config.file': text(
    '',
    'Configuration file of an Alertmanager within this server, which receives all its alerts. Empty: no Alertmanager.',
  ),
  'web.enable-silences': bool(
    'Allow dismissing blind spots, and silences and tests of receivers in the embedded Alertmanager through this server, without the admin API.',
  ),
  'alertmanager.web.listen-address': texts(
    ':9093',
    "Address of the embedded Alertmanager's API. May be repeated. By default, it has the hosts of --web.listen-address.",
  ),
  'alertmanager.web.external-url': text('', 'URL under which users reach the embedded Alertmanager.'),
  'alertmanager.web.route-prefix': text(
    '',
    "Prefix of the embedded Alertmanager's routes. Default: the path of --alertmanager.web.external-url.",
  ),
  'alertmanager.web.cors.origin': text(
    '',
    'Regular expression of allowed CORS origins for the embedded Alertmanager, anchored at both ends. Empty: none.',
  ),
  'alertmanager.web.config.file': text(
    '',
    "[EXPERIMENTAL] File that configures TLS and users of the embedded Alertmanager's API. Default: that of --web.config.file. Empty: none.",
  ),
  'alertmanager.allowed-destination': texts(
    { placeholder: '<origin>' },
    'Where receivers that were saved by the API may connect, such as https://hooks.slack.com or smtp://mail:587. May be repeated.',
  ),
  'alertmanager.storage.path': text(
    '',
    'Directory of silences and the notification log. Default: alertmanager in the directory of the database.',
  ),
  'alertmanager.data.retention': goDuration('120h', 'How long to keep expired silences and notifications.'),
  'alertmanager.data.maintenance-interval': goDuration(
    '15m',
    'How often to remove expired silences and notifications, and to save the decisions about alerts.',
  ),
  'alertmanager.silences.max-silences': limits['silences.max-silences'],
  'alertmanager.silences.max-silence-size-bytes': limits['silences.max-silence-size-bytes'],
  'alertmanager.silences.send-resolved': bool(
    'Send the resolution of a silenced alert to the receivers that were notified of it.',
  ),
  'alertmanager.notify.retry-for': goDuration(
    '0s',
    'How long after its end an alert is still sent to a receiver that was down while it fired, also across a restart. A slow receiver may also take this long, up to 5m. With 0, both end with the group_interval.',
  ),
  'alertmanager.alerts.per-alertname-limit': limits['alerts.per-alertname-limit'],
  'alertmanager.alerts.max-memory': limits['alerts.max-memory'],
  'alertmanager.cluster.listen-address': text(
    '',
    'Address for messages of other Alertmanagers, TCP and UDP. Empty: no cluster.',
  ),
  'alertmanager.cluster.advertise-address': text(
    '',
    'Address under which other Alertmanagers reach this one, if it differs from --alertmanager.cluster.listen-address.',
  ),
  'alertmanager.cluster.peer': texts({ placeholder: '<address>' }, 'Address of another Alertmanager. May be repeated.'),
  'alertmanager.cluster.peer-timeout': goDuration(
    '15s',
    'How long to wait for each preceding peer before sending a notification.',
  ),
  'alertmanager.cluster.label': text(
    '',
    'Label of all messages between Alertmanagers. Messages with another label are ignored.',
  ),
})

export type EmbeddedAlertmanagerFlagName = (typeof embeddedAlertmanagerFlagTable)[number]['name']
export const embeddedAlertmanagerFlagNames: readonly EmbeddedAlertmanagerFlagName[] = embeddedAlertmanagerFlagTable.map(
  ({ name }) => name,
)
