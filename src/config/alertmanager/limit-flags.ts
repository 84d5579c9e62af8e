// The limits of alerts and silences, which the Alertmanager inside `promhive serve` has too.
// A flag is declared as `kind(default, help)`; the default is optional.
import { int, size } from '../flag-table.ts'

export const alertmanagerLimitFlags = {
  'silences.max-silences': int('100000', 'Maximum number of silences, including expired ones. 0: no limit.'),
  'silences.max-silence-size-bytes': int('1048576', 'Maximum size of a silence. 0: no limit.'),
  'alerts.per-alertname-limit': int(
    '0',
    'Maximum number of alerts with the same name; further ones are rejected. 0: no limit.',
  ),
  'alerts.max-memory': size(
    'Maximum memory of all alerts, such as 2GB; further ones are rejected. Default: 1GB, or less under a small memory limit.',
  ),
}
