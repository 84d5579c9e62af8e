// Translates the command lines of Prometheus and Alertmanager into flags of `promhive serve`.
import { resolve } from 'node:path'
import { alertmanagerFlagTable } from '../../config/alertmanager/alertmanager-flags.ts'
import { embeddedAlertmanagerFlagNames } from '../../config/alertmanager/embedded-flags.ts'
import { parseFlags } from '../../config/flag-parser.ts'
import { inheritedFlags } from '../../config/inherited-flags.ts'
import { serveFlagTable } from '../../config/serve-flags.ts'
import { refusal } from './plan.ts'
import type { RunningService } from './running-services.ts'

/** `value` is null for a switch. */
export type Flag = Readonly<{ name: string; value: string | null }>
/**
 * `args` are the arguments for `promhive serve`. `dropped` are flags without a counterpart, whose absence changes
 * neither samples nor notifications.
 */
export type Translation = Readonly<{ args: string[]; dropped: string[] }>

/** Their values are made absolute, because Promhive's service has another working directory. */
const pathFlags = [
  'config.file',
  'storage.path',
  'storage.tsdb.path',
  'web.config.file',
  'web.console.templates',
  'web.console.libraries',
  'web.user-assets',
]

/** The flags in these two sets have no counterpart, and end up in `Translation.dropped`. */
const needlessInPrometheus = new Set([
  'alertmanager.timeout',
  'storage.tsdb.allow-overlapping-blocks',
  'storage.tsdb.use-lockfile',
  'no-storage.tsdb.use-lockfile',
  'web.local-assets',
])
const needlessInAlertmanager = new Set([
  'alerts.gc-interval',
  'data.maintenance-interval',
  'log.format',
  'log.level',
  'web.ui-path',
])

/** The flag that has replaced each feature of Prometheus 2, or null if the feature has become the default behaviour. */
const formerFeatures = new Map([
  ['remote-write-receiver', '--web.enable-remote-write-receiver'],
  ['otlp-write-receiver', '--web.enable-otlp-receiver'],
  ['auto-gomaxprocs', null],
  ['auto-gomemlimit', null],
  ['expand-external-labels', null],
  ['new-service-discovery-manager', null],
  ['no-default-scrape-port', null],
  ['promql-at-modifier', null],
  ['promql-negative-offset', null],
])

const printFlag = ({ name, value }: Flag): string => (value === null ? `--${name}` : `--${name}=${value}`)

export const hasFlag = (flags: readonly Flag[], flagName: string): boolean =>
  flags.some(({ name }) => name === flagName)

/** '' if the flag is missing. */
export const flagValue = (flags: readonly Flag[], flagName: string): string =>
  flags.find(({ name }) => name === flagName)?.value ?? ''

/** The values of all --enable-feature flags, each of which is a list with commas. */
export function featuresOf(flags: readonly Flag[]): string[] {
  const lists = flags.filter(({ name }) => name === 'enable-feature').map(({ value }) => value ?? '')
  return lists.flatMap((list) => list.split(',')).filter((feature) => feature !== '')
}

/** The path below which the server has its API: '' or `/name`. */
export function routePrefixOf(flags: readonly Flag[]): string {
  const path = flagValue(flags, 'web.route-prefix') || (URL.parse(flagValue(flags, 'web.external-url'))?.pathname ?? '')
  const segments = path.split('/').filter(Boolean)
  return segments.map((segment) => `/${segment}`).join('')
}

/** The given flags, and the program's default paths. All paths are absolute. */
export function readFlags({
  argv,
  help,
  workingDirectory,
}: Pick<RunningService, 'argv' | 'help' | 'workingDirectory'>): Flag[] {
  const flags: Flag[] = []
  for (const arg of argv) {
    const [, name, value = null] = /^--([^=]+)(?:=(.*))?$/s.exec(arg) ?? []
    if (name !== undefined) {
      flags.push({ name, value })
      continue
    }

    // Neither program has positional arguments, so this is the value in `--name value`. Only `@file`, which stands for
    // the flags in that file, is not supported
    const previous = flags.pop()
    if (previous === undefined || previous.value !== null || arg.startsWith('@'))
      throw refusal(`the argument ${JSON.stringify(arg)} is not a flag`)
    flags.push({ name: previous.name, value: arg })
  }

  // The output of --help shows defaults as `--name="value"`
  for (const [, name = '', value = ''] of help.matchAll(/^ +--([\w.-]+)="([^"]+)"/gm))
    if (pathFlags.includes(name) && !hasFlag(flags, name)) flags.push({ name, value })

  return flags.map(({ name, value }) => ({
    name,
    value: value && pathFlags.includes(name) ? resolve(workingDirectory, value) : value,
  }))
}

/** Unknown flags are passed on, and `check service` then refuses them. */
export function translatePrometheus(flags: readonly Flag[], configFile: string, dataDirectory: string): Translation {
  const features = featuresOf(flags)
  if (hasFlag(flags, 'agent') || features.includes('agent'))
    throw refusal('Prometheus runs as an agent. Use `promhive serve --agent`')

  // Thanos' sidecar needs compaction to be delayed, or switched off by equal block durations
  const blockDurationMin = flagValue(flags, 'storage.tsdb.min-block-duration') || '2h'
  const isCompactionOff = flagValue(flags, 'storage.tsdb.max-block-duration') === blockDurationMin
  if (isCompactionOff || hasFlag(flags, 'storage.tsdb.delay-compact-file.path'))
    throw refusal(
      'Prometheus has the flags for a Thanos sidecar, which would find no new blocks in the old directory. See docs/migration.md',
    )

  const args = [`--config.file=${configFile}`, `--storage.tsdb.path=${dataDirectory}`]
  const dropped: string[] = []
  for (const flag of flags) {
    if (['config.file', 'storage.tsdb.path', 'enable-feature'].includes(flag.name)) continue

    if (flag.name === 'storage.tsdb.retention') {
      // This deprecated flag becomes `storage.tsdb.retention.time`, unless that is given too
      if (hasFlag(flags, 'storage.tsdb.retention.time')) dropped.push(printFlag(flag))
      else args.push(`--storage.tsdb.retention.time=${flag.value}`)
    } else if (needlessInPrometheus.has(flag.name)) {
      dropped.push(printFlag(flag))
    } else {
      args.push(printFlag(flag))
    }
  }

  for (const feature of features) {
    const replacement = formerFeatures.get(feature)
    if (replacement === undefined) args.push(`--enable-feature=${feature}`)
    else if (replacement === null) dropped.push(`--enable-feature=${feature}`)
    else args.push(replacement)
  }
  return { args: [...new Set(args)], dropped }
}

/** `hasPeers`: other Alertmanagers have joined this one, which its own flags need not show. */
export function translateAlertmanager(
  flags: readonly Flag[],
  { hasPeers }: Readonly<{ hasPeers: boolean }>,
): Translation {
  const args: string[] = []
  const dropped: string[] = []
  for (const flag of flags) {
    // The embedded Alertmanager keeps its data in Promhive's directory
    if (flag.name === 'storage.path') continue
    const name = embeddedAlertmanagerFlagNames.find((embedded) => embedded === `alertmanager.${flag.name}`)
    if (name !== undefined) args.push(printFlag({ ...flag, name }))
    else if (needlessInAlertmanager.has(flag.name) || repeatsDefault(flag)) dropped.push(printFlag(flag))
    else
      throw refusal(
        `the embedded Alertmanager has no ${printFlag(flag)}. With --keep-alertmanager, yours keeps running`,
      )
  }

  // Unlike Alertmanager, the embedded one does not listen for peers by default
  if ((hasPeers || hasFlag(flags, 'cluster.peer')) && !hasFlag(flags, 'cluster.listen-address'))
    args.push('--alertmanager.cluster.listen-address=0.0.0.0:9094')
  return { args, dropped }
}

/**
 * Keeps the Alertmanager's address and logins as they are, where it would take the server's. Its senders would
 * otherwise be refused.
 */
export function withOwnListener(args: readonly string[]): string[] {
  const parsed = parseFlags(serveFlagTable, args)
  // `check service` reports invalid flags
  if (parsed.kind !== 'flags') return [...args]

  const { flags, given } = parsed
  const inherited = inheritedFlags(flags, given)
  const changedNames = (['alertmanager.web.listen-address', 'alertmanager.web.config.file'] as const).filter(
    (name) => name in inherited && String(inherited[name]) !== String(flags[name]),
  )
  return [...args, ...changedNames.map((name) => `--${name}=${String(flags[name])}`)]
}

/** Whether Alertmanager would behave the same without this flag. */
function repeatsDefault(flag: Flag): boolean {
  const parsedAsJson = (argv: string[]): string | null => {
    const parsed = parseFlags(alertmanagerFlagTable, argv)
    return parsed.kind === 'flags' ? JSON.stringify(parsed.flags) : null
  }
  return parsedAsJson([printFlag(flag)]) === parsedAsJson([])
}
