// The flags of `promhive pushgateway`: Pushgateway's own, with its defaults. Source: pushgateway main.go.
import { regexProblem } from '../core/model/regex.ts'
import { parseFlags, printFlag, type FlagValues } from './flag-parser.ts'
import { printFlagHelp } from './help/flag-help.ts'
import { pushgatewayHelp } from './help/server-help.ts'
import { loggingFlags, webConfigFileFlag, webRoutePrefixFlag, webSystemdSocketFlag } from './shared-flags.ts'
import { bool, flagTable, goDuration, onlyIn, text, texts } from './flag-table.ts'

export const pushgatewayFlagTable = flagTable({
  'web.listen-address': texts(':9091', 'Address for pushes, metrics, API and page. May be repeated.'),
  ...webSystemdSocketFlag,
  ...webConfigFileFlag,
  'web.telemetry-path': text('/metrics', 'Path under which metrics are scraped.'),
  'web.external-url': text({ placeholder: '<URL>' }, 'URL under which users reach this Pushgateway.'),
  ...webRoutePrefixFlag,
  'web.cors.origin': text(
    '',
    'Regular expression of origins whose pages may push and delete metrics, anchored at both ends. Empty: none.',
  ),
  'web.enable-lifecycle': bool('Allow shutdown by HTTP request.'),
  'web.enable-admin-api': bool('Allow deleting all pushed metrics by HTTP request.'),
  'persistence.file': text(
    { placeholder: '<file>' },
    'File that stores the metrics, in the format of Pushgateway. A push is answered when its metrics are stored. Empty: metrics are only kept in memory.',
  ),
  'persistence.interval': goDuration(
    '5m',
    'How often to rewrite --persistence.file; until then, changes are in a second file beside it.',
  ),
  'push.disable-consistency-check': bool(
    'Accept metrics that contradict others. This may make scrapes fail: do not use it in production.',
  ),
  'push.enable-utf8-names': bool(
    'Allow any UTF-8 name for metrics and labels. The URL of a push contains escaped names, as in Prometheus.',
  ),
  ...loggingFlags,
})

/** The flags as texts, for the status page. */
export const pushgatewayFlagTexts = (flags: PushgatewayFlags): Record<string, string> =>
  Object.fromEntries(pushgatewayFlagTable.map((spec) => [spec.name, printFlag(spec, flags[spec.name])]))

export type PushgatewayFlags = FlagValues<typeof pushgatewayFlagTable>
export type ParsedPushgatewayFlags =
  | Readonly<{ kind: 'flags'; flags: PushgatewayFlags }>
  /** The output of --help or --version. */
  | Readonly<{ kind: 'text'; text: string }>
  | Readonly<{ kind: 'problem'; message: string }>

/** Parses a command line without the program's name. */
export function parsePushgatewayFlags(argv: readonly string[], version: string): ParsedPushgatewayFlags {
  const parsed = parseFlags(pushgatewayFlagTable, argv)
  if (parsed.kind === 'problem')
    return { kind: 'problem', message: `promhive pushgateway: error: ${parsed.message}, try --help` }
  if (parsed.kind === 'version') return { kind: 'text', text: version }
  if (parsed.kind === 'help') {
    return { kind: 'text', text: printFlagHelp('promhive pushgateway', pushgatewayHelp, pushgatewayFlagTable) }
  }

  if (parsed.flags['persistence.interval'] <= 0)
    return { kind: 'problem', message: '--persistence.interval must be above 0' }
  const corsProblem = regexProblem(parsed.flags['web.cors.origin'], { anchored: true })
  if (corsProblem !== null) return { kind: 'problem', message: `error parsing --web.cors.origin: ${corsProblem}` }
  return { kind: 'flags', flags: parsed.flags }
}

/** Flags of `promhive serve` for the embedded Pushgateway: Pushgateway's flags with the prefix `pushgateway.`. */
export const embeddedPushgatewayFlagTable = onlyIn('server', {
  'pushgateway.web.listen-address': texts(
    { initial: '', placeholder: '<address>' },
    'Address of a Pushgateway within this server, such as :9091. Scrape it like any other Pushgateway, with honor_labels. Empty: no Pushgateway.',
  ),
  'pushgateway.web.config.file': text(
    '',
    '[EXPERIMENTAL] File that configures TLS and users of the embedded Pushgateway. Default: that of --web.config.file. Empty: none.',
  ),
  'pushgateway.web.cors.origin': text(
    '',
    'Regular expression of origins whose pages may push to the embedded Pushgateway, anchored at both ends. Empty: none.',
  ),
  'pushgateway.persistence.file': text(
    '',
    'File that stores the embedded Pushgateway’s metrics. Default: pushgateway/metrics in the directory of the database.',
  ),
  'pushgateway.web.enable-admin-api': bool('Allow deleting all pushed metrics by HTTP request.'),
  'pushgateway.push.enable-utf8-names': bool('Allow any UTF-8 name for pushed metrics and labels.'),
})
