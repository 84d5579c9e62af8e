// Flags that several commands share. A flag is declared as `kind(default or options, help)`; the first argument is
// optional, and `initial` is the default.
import { bool, choice, duration, text, texts } from './flag-table.ts'

export const expandEnvFlag = {
  'config.expand-env': bool(
    'Replace ${env:NAME} and ${env:NAME:-default} in the values of prometheus.yml and alertmanager.yml.',
  ),
}
export const stallTimeoutFlag = {
  'process.stall-timeout': duration(
    '5m',
    'End with a failure if the main thread or a storage worker is stuck for this long; at least 1s. 0: never.',
  ),
}
export const webConfigFileFlag = {
  'web.config.file': text('', '[EXPERIMENTAL] File that configures TLS and users of the web server.'),
  'web.access.file': text(
    '',
    'File that grants rights to users, groups and tokens. Empty: all users may do everything.',
  ),
}
export const webHostNameFlag = {
  'web.host-name': texts(
    { placeholder: '<name>' },
    'Refuse all host names except this one, that of --web.external-url, IP addresses and localhost, so that no web site can reach the server under a name of its own. May be repeated.',
  ),
}
export const webSystemdSocketFlag = {
  'web.systemd-socket': bool('Listen on the sockets that systemd passes, instead of --web.listen-address.'),
}
export const webRoutePrefixFlag = {
  'web.route-prefix': text(
    { placeholder: '<path>' },
    'Prefix of the web endpoints. Defaults to the path of --web.external-url.',
  ),
}

/** For Alertmanager and Pushgateway. `serve` declares its own, because Prometheus has other error messages. */
export const loggingFlags = {
  'log.level': choice(
    { initial: 'info', values: ['debug', 'info', 'warn', 'error'] },
    'Only log messages with the given severity or above. One of: [debug, info, warn, error]',
  ),
  'log.format': choice(
    { initial: 'logfmt', values: ['logfmt', 'json'] },
    'Output format of log messages. One of: [logfmt, json]',
  ),
}
