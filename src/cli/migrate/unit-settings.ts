// Carries the settings of the old units over to Promhive's unit, and refuses those that it cannot reproduce.
//
// The old units are the systemd services of Prometheus and Alertmanager that `promhive migrate` replaces. Their
// `properties` are the output of `systemctl show`, with a line for each value of a repeated setting.
import { argumentsText, inFile } from '../init/local-service.ts'
import { unitFiles } from '../init/service.ts'
import { flagsFile } from '../init/setup.ts'
import { ownUnit, refusal, type Account, type Plan } from './plan.ts'
import type { RunningService } from './running-services.ts'

export const dropInFile = `/etc/systemd/system/${ownUnit}.d/migration.conf`

type Unit = Pick<RunningService, 'unit' | 'properties' | 'environment'>

/** These change which files or networks the program sees, or run something that it may rely on. */
const unsupportedSettings = [
  'BindPaths',
  'BindReadOnlyPaths',
  'DynamicUser',
  'ExecStartPost',
  'ExecStartPre',
  'NetworkNamespacePath',
  'PrivateNetwork',
  'RootDirectory',
  'RootImage',
  'RuntimeDirectory',
]
/** Properties that list dependent units, which would stop with the old service or start it again. */
const dependents = ['BoundBy', 'ConsistsOf', 'RequiredBy', 'TriggeredBy', 'UpheldBy', 'WantedBy']
/** Settings whose values are copied from all old units to Promhive's unit. */
const inheritedLists = ['AmbientCapabilities', 'IPAddressAllow', 'IPAddressDeny']

/** Variables that systemd or a shell sets, that hold the old flags, or that tune Go's runtime. */
const unwantedVariable =
  /^(ARGS|GO(DEBUG|GC|MAXPROCS|MEMLIMIT)|HOME|INVOCATION_ID|JOURNAL_STREAM|LANG|LOGNAME|MEMORY_PRESSURE_\w+|NOTIFY_SOCKET|PATH|PIDFILE|PWD|SHELL|SHLVL|SYSTEMD_\w+|USER|_|(CACHE|CONFIGURATION|LOGS|STATE)_DIRECTORY)$/

export function checkUnits(units: readonly Unit[]): void {
  for (const { unit, properties, environment } of units) {
    for (const name of unsupportedSettings) {
      // Commands that run promtool or amtool can be dropped, because Promhive checks its files itself. systemd prints a
      // command as `{ path=… }`
      const values = (properties[name] ?? '').split('\n').filter((value) => !/^\{ path=\S+\/(prom|am)tool /.test(value))
      if (values.some((value) => value !== '' && value !== 'no'))
        throw refusal(`${unit} has ${name}=, which cannot be carried over`)
    }
    if ('CREDENTIALS_DIRECTORY' in environment)
      throw refusal(`${unit} gets credentials from systemd, which cannot be carried over`)
    if (!['enabled', 'disabled', 'static'].includes(properties['UnitFileState'] ?? ''))
      throw refusal(`${unit} is ${properties['UnitFileState']}, so it could not be disabled and started again`)

    for (const name of dependents) {
      const others = properties[name]?.match(/\S+/g) ?? []
      const other = others.find((one) => !one.endsWith('.target') && !units.some((moved) => moved.unit === one))
      if (other !== undefined) throw refusal(`${other} depends on ${unit} (${name}). Remove that dependency first`)
    }
  }

  // In one process, Prometheus' IP filter could block notifications. The check after the move would not notice that,
  // because it sends none
  const filters = new Set(units.map(({ properties }) => (properties['IPAddressDeny'] ?? '').split(/\s+/).sort().join()))
  if (filters.size > 1)
    throw refusal('the services have different values of IPAddressDeny=. With --keep-alertmanager, they stay separate')
}

/** The variables that Promhive inherits, such as proxies and cloud credentials. Throws if the units disagree. */
export function sharedEnvironment(units: readonly Unit[]): Record<string, string> {
  const shared: Record<string, string> = {}
  for (const [name, value] of units.flatMap(({ environment }) => Object.entries(environment))) {
    if (unwantedVariable.test(name)) continue
    if ((shared[name] ?? value) !== value)
      throw refusal(`the services have different values of $${name}. With --keep-alertmanager, they stay separate`)
    shared[name] = value
  }
  return shared
}

export function flagsText(words: readonly string[], environment: Readonly<Record<string, string>>): string {
  return [
    '# The flags of promhive serve. After a change: systemctl restart promhive',
    ...Object.entries(environment).map(([name, value]) => `${name}="${inFile(value)}"`),
    `${argumentsText(words)}\n`,
  ].join('\n')
}

/** `words` are the arguments of `promhive serve`. The service may write to `logDirectories`. */
type NewService = Readonly<{ account: Account; words: readonly string[]; logDirectories: readonly string[] }>

export function serviceFilesFor(units: readonly Unit[], { account, words, logDirectories }: NewService): Plan['files'] {
  const valuesOf = (name: string): string[] => units.map(({ properties }) => properties[name] ?? '').filter(Boolean)
  const dropIn = [
    '# Written by `promhive migrate`: the service has the same access as those that it has replaced.',
    '[Service]',
    `User=${account.uid}`,
    `Group=${account.gid}`,
    `SupplementaryGroups=${account.groups.join(' ')}`,
    ...(valuesOf('ProtectHome').every((value) => value === 'yes') ? [] : ['ProtectHome=read-only']),
    ...inheritedLists.flatMap((name) => valuesOf(name).map((value) => `${name}=${value}`)),
    ...logDirectories.map((path) => `ReadWritePaths=${JSON.stringify(path).replaceAll('%', '%%')}`),
  ]
  return [
    ...unitFiles().map(({ path, text }) => ({ path, text, mode: 0o644 })),
    { path: dropInFile, text: `${dropIn.join('\n')}\n`, mode: 0o644 },
    // The environment may have secrets
    { path: flagsFile, text: flagsText(words, sharedEnvironment(units)), mode: 0o600 },
  ]
}
