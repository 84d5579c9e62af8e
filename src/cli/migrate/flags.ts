// Translates the command lines of Prometheus and Alertmanager into flags of `promhive serve`.
import { resolve } from 'node:path'
import { alertmanagerFlagTable } from '../../config/alertmanager/alertmanager-flags.ts'
import { embeddedAlertmanagerFlagNames } from '../../config/alertmanager/embedded-flags.ts'
import { parseFlags } from '../../config/flag-parser.ts'
import { refusal } from './plan.ts'
import type { RunningService } from './running-services.ts'

/** `value` is null for a switch. */
export type Flag = Readonly<{ name: string; value: string | null }>
/**
 * `words` are the arguments for `promhive serve`. `dropped` are flags without a counterpart, whose absence changes
 * neither samples nor notifications.
 */
export type Translation = Readonly<{ words: string[]; dropped: string[] }>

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

/** What has become of the features of Prometheus 2: a flag, or null for the default behaviour. */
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

const wordOf = ({ name, value }: Flag): string => (value === null ? `--${name}` : `--${name}=${value}`)

export const hasFlag = (flags: readonly Flag[], wanted: string): boolean => flags.some(({ name }) => name === wanted)

/** '' if the flag is missing. */
export const valueOf = (flags: readonly Flag[], wanted: string): string =>
  flags.find(({ name }) => name === wanted)?.value ?? ''

export const featuresOf = (flags: readonly Flag[]): string[] =>
  flags.flatMap(({ name, value }) => (name === 'enable-feature' ? (value?.match(/[^,]+/g) ?? []) : []))

/** The path below which the server has its API: '' or `/name`. */
export function routePrefixOf(flags: readonly Flag[]): string {
  const path = valueOf(flags, 'web.route-prefix') || (URL.parse(valueOf(flags, 'web.external-url'))?.pathname ?? '')
  return ['', ...path.split('/').filter(Boolean)].join('/')
}

/** The given flags, and the program's default paths. All paths are absolute. */
export function readFlags({
  argv,
  help,
  workingDirectory,
}: Pick<RunningService, 'argv' | 'help' | 'workingDirectory'>): Flag[] {
  const flags: Flag[] = []
  for (const word of argv) {
    const [, name, value = null] = /^--([^=]+)(?:=(.*))?$/s.exec(word) ?? []
    if (name !== undefined) flags.push({ name, value })
    // Neither program has positional arguments, so this is the value in `--name value`. Only `@file`, which stands for
    // the flags in that file, is not supported
    else if (flags.at(-1)?.value === null && !word.startsWith('@')) flags.push({ name: flags.pop()!.name, value: word })
    else throw refusal(`the argument ${JSON.stringify(word)} is not a flag`)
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
  const blockDurationMin = valueOf(flags, 'storage.tsdb.min-block-duration') || '2h'
  if (
    valueOf(flags, 'storage.tsdb.max-block-duration') === blockDurationMin ||
    hasFlag(flags, 'storage.tsdb.delay-compact-file.path')
  )
    throw refusal(
      'Prometheus has the flags for a Thanos sidecar, which would find no new blocks in the old directory. See docs/migration.md',
    )

  const words = [`--config.file=${configFile}`, `--storage.tsdb.path=${dataDirectory}`]
  const dropped: string[] = []
  for (const flag of flags) {
    if (['config.file', 'storage.tsdb.path', 'enable-feature'].includes(flag.name)) continue
    if (needlessInPrometheus.has(flag.name)) dropped.push(wordOf(flag))
    // The deprecated `storage.tsdb.retention` becomes `storage.tsdb.retention.time`, unless that is given too
    else if (flag.name !== 'storage.tsdb.retention') words.push(wordOf(flag))
    else if (hasFlag(flags, 'storage.tsdb.retention.time')) dropped.push(wordOf(flag))
    else words.push(`--storage.tsdb.retention.time=${flag.value}`)
  }

  for (const feature of features) {
    const successor = formerFeatures.get(feature)
    if (successor === null) dropped.push(`--enable-feature=${feature}`)
    else words.push(successor ?? `--enable-feature=${feature}`)
  }
  return { words: [...new Set(words)], dropped }
}

/** `hasPeers`: other Alertmanagers have joined this one, which its own flags need not show. */
export function translateAlertmanager(
  flags: readonly Flag[],
  { hasPeers }: Readonly<{ hasPeers: boolean }>,
): Translation {
  const words: string[] = []
  const dropped: string[] = []
  for (const flag of flags) {
    // The embedded Alertmanager keeps its data in Promhive's directory
    if (flag.name === 'storage.path') continue
    const name = embeddedAlertmanagerFlagNames.find((embedded) => embedded === `alertmanager.${flag.name}`)
    if (name !== undefined) words.push(wordOf({ ...flag, name }))
    else if (needlessInAlertmanager.has(flag.name) || repeatsDefault(flag)) dropped.push(wordOf(flag))
    else
      throw refusal(`the embedded Alertmanager has no ${wordOf(flag)}. With --keep-alertmanager, yours keeps running`)
  }

  // Unlike Alertmanager, the embedded one does not listen for peers by default
  if ((hasPeers || hasFlag(flags, 'cluster.peer')) && !hasFlag(flags, 'cluster.listen-address'))
    words.push('--alertmanager.cluster.listen-address=0.0.0.0:9094')
  return { words, dropped }
}

/** Whether Alertmanager would behave the same without this flag. */
function repeatsDefault(flag: Flag): boolean {
  const valuesOf = (argv: string[]): string | null => {
    const parsed = parseFlags(alertmanagerFlagTable, argv)
    return parsed.kind === 'flags' ? JSON.stringify(parsed.flags) : null
  }
  return valuesOf([wordOf(flag)]) === valuesOf([])
}
