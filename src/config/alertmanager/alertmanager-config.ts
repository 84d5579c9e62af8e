// Converts the text of alertmanager.yml to one frozen value, or to a list of problems. Source: alertmanager
// config/config.go.
import type { EventOutputOptions } from '../../alerting/alertmanager/events/output.ts'
import type { InhibitRuleOptions } from '../../alerting/alertmanager/muting/inhibition.ts'
import type { TimeInterval } from '../../alerting/alertmanager/muting/time-intervals.ts'
import { Route, type RouteOptions } from '../../alerting/alertmanager/routing/route.ts'
import type { TemplateFile } from '../../alerting/alertmanager/templates/templates.ts'
import { templateZoneWarnings } from '../../alerting/alertmanager/templates/zone-warnings.ts'
import { zoneDataWarning } from '../../core/base/time-zone.ts'
import { zoneNameWarning } from '../../core/base/time/zone-names.ts'
import { labelsKey, quote } from '../../core/model/labels.ts'
import { printYaml } from '../../core/schema/dump.ts'
import type { ConfigProblem } from '../../core/schema/problem.ts'
import { baseDirectoryOf, readText } from '../config-files.ts'
import { checkReceiverGlobals, receiverGlobalFields } from '../../alerting/alertmanager/receivers/global.ts'
import {
  inheritReceiver,
  receiverConfig,
  type ReceiverOptions,
} from '../../alerting/alertmanager/receivers/receiver.ts'
import {
  alwaysPrinted,
  duration,
  field,
  filePath,
  list,
  optional,
  Reader,
  struct,
  type ValueOf,
} from '../../core/schema/schema.ts'
import { finishTracing, tracingConfig, type TracingOptions } from '../storage-config.ts'
import { isNull } from '../../core/yaml/scalar.ts'
import { finishSteps } from '../../core/base/steps.ts'
import { expandEnvironment, type Environment } from '../../core/yaml/environment.ts'
import { printFlow } from '../../core/yaml/flow.ts'
import { parseYaml, type YamlScalar, type YamlTree } from '../../core/yaml/tree.ts'
import { eventRecorderConfig, toEventOutputs } from './event-recorder-config.ts'
import type { MatcherReading } from './matchers-config.ts'
import {
  checkRoutes,
  inhibitRuleConfig,
  routeConfig,
  toInhibitRule,
  toRouteOptions,
  type RouteValue,
} from './route-config.ts'
import { withSecrets } from './secret-files.ts'
import { locationWarnings, muteTimeIntervalList, timeIntervalList, toTimeIntervals } from './time-config.ts'
import { missingFlagWarnings, variableUseOf, type VariableUse } from '../../core/schema/variables.ts'
import { rootPath } from '../places.ts'

/** A loaded configuration. It never changes; a reload creates a new one. */
export type AlertmanagerConfig = Readonly<{
  file: string
  resolveTimeoutMs: number
  route: RouteOptions
  inhibitRules: readonly InhibitRuleOptions[]
  /** Each receiver includes the settings that it inherits from `global`. */
  receivers: readonly ReceiverOptions[]
  timeIntervals: ReadonlyMap<string, readonly TimeInterval[]>
  /** Globs of template files, absolute or relative like the configuration's own path. */
  templates: readonly string[]
  /** The outputs of `--enable-feature=event-recorder`. */
  eventOutputs: EventOutputOptions
  /**
   * The text of the file, with its secrets. It is parsed again when sections from Kubernetes resources are added.
   * Environment variables are already replaced, so that this second parse need not give these sections access to them.
   */
  text: string
  /** Includes defaults, and shows secrets as `<secret>`: for /api/v2/status. */
  yaml: string
  /** Warnings for the log. */
  warnings: readonly string[]
  /** The warnings about time zones that tzdata lacks. A server loads such a file, but the check commands fail. */
  unknownZones: readonly string[]
  /** How the file uses environment variables, with the warnings about them. */
  variables: VariableUse
  tracing: TracingOptions | null
  /** Only for a configuration that was saved by the API. `resolveTimeoutMs` is null if it has no `resolve_timeout`. */
  saved?: Readonly<{ templateFiles: readonly TemplateFile[]; resolveTimeoutMs: number | null }>
}>

export type AlertmanagerLoadResult =
  | Readonly<{ config: AlertmanagerConfig; problems: readonly [] }>
  | Readonly<{ config: null; problems: readonly ConfigProblem[] }>

const resolveTimeoutMsDefault = 300_000

// Names such as 'config.plain' are Alertmanager's Go types, which appear in error messages.
const globalConfig = struct(
  'config.plain',
  { resolve_timeout: alwaysPrinted(duration(), resolveTimeoutMsDefault), ...receiverGlobalFields },
  { check: checkReceiverGlobals },
)

/** The schema of the whole file. `reading` chooses the syntax of matchers, and receives the warnings about them. */
export function schemaOf(reading: MatcherReading) {
  return struct('config.plain', {
    global: field(optional(globalConfig)),
    route: field(optional(routeConfig(reading))),
    inhibit_rules: field(list(inhibitRuleConfig(reading), '[]common.InhibitRule')),
    receivers: field(list(receiverConfig, '[]config.Receiver')),
    templates: alwaysPrinted(list(filePath())),
    mute_time_intervals: field(muteTimeIntervalList),
    time_intervals: field(timeIntervalList),
    tracing: field(tracingConfig),
    event_recorder: field(eventRecorderConfig),
  })
}

/** The sections in the form of the file. Receivers include what they inherit. */
export type AlertmanagerValue = ValueOf<ReturnType<typeof schemaOf>> & Readonly<{ route: RouteValue }>

type LoadOptions = Readonly<{
  readFile: (path: string) => Uint8Array
  mode: MatcherReading['mode']
  /** Only with --config.expand-env. */
  env?: Environment | undefined
}>
type FurtherCheck = (value: AlertmanagerValue, reader: Reader) => void

/** Reads a file and finds all its problems at once. */
export function loadAlertmanagerConfig(path: string, { readFile, mode, env }: LoadOptions): AlertmanagerLoadResult {
  const problems: ConfigProblem[] = []
  const written = readText(path, { readFile }, problems)
  if (written === null) return { config: null, problems }
  const { text, problems: ofSecrets } = withSecrets(path, written, readFile)
  if (ofSecrets.length > 0) return { config: null, problems: ofSecrets }

  if (env === undefined) {
    const tree = parseYaml(text, path)
    return readTree(tree, { source: text, path, mode, unexpandedWarnings: missingFlagWarnings(text, path) })
  }

  const tree = finishSteps(expandEnvironment(parseYaml(text, path), { file: path, env }))
  // The expanded tree is printed as YAML again, to become `config.text`
  return readTree(tree, { source: printFlow(tree.root), path, mode })
}

/**
 * Like `loadAlertmanagerConfig`, for a text. It never reads the environment.
 * @param mode the syntax of matchers; `fallback` tries both the classic one and the one for UTF-8.
 * @param check reports further problems.
 */
export function parseAlertmanagerConfig(
  source: string,
  path: string,
  mode: MatcherReading['mode'] = 'fallback',
  check?: FurtherCheck,
): AlertmanagerLoadResult {
  return readTree(parseYaml(source, path), { source, path, mode, check })
}

/** Like `parseAlertmanagerConfig`, for a text with receivers whose authors may not have the credentials in `global`. */
export function parseMergedConfig(
  source: string,
  path: string,
  mode: MatcherReading['mode'],
  untrustedReceivers: ReadonlySet<string>,
): AlertmanagerLoadResult {
  return readTree(parseYaml(source, path), { source, path, mode, untrustedReceivers })
}

/** The values that are read as secrets, also if the file has problems. */
export function secretScalarsIn(tree: YamlTree): Iterable<YamlScalar> {
  const reader = new Reader(tree, { file: '', directory: '' })
  schemaOf({ mode: 'fallback', warn: () => {} }).read(tree.root, reader, rootPath)
  return reader.secrets.keys()
}

type TreeOptions = Readonly<{
  source: string
  path: string
  mode: MatcherReading['mode']
  check?: FurtherCheck | undefined
  untrustedReceivers?: ReadonlySet<string>
  /** Warnings about variables in the text that were not replaced. */
  unexpandedWarnings?: readonly string[]
}>

/** Reads the sections, and checks the references between them. `reader` collects the problems. */
function readTree(
  tree: YamlTree,
  { source, path, mode, check, untrustedReceivers, unexpandedWarnings = [] }: TreeOptions,
): AlertmanagerLoadResult {
  if (tree.problems.length > 0) return { config: null, problems: tree.problems }
  const reader = new Reader(tree, { file: path, directory: baseDirectoryOf(path) })
  const warnings: string[] = []
  const schema = schemaOf({ mode, warn: (message) => warnings.push(message) })
  const fail = (): AlertmanagerLoadResult => {
    const problems = [...reader.problems].sort((a, b) => a.line - b.line || a.column - b.column)
    return { config: null, problems }
  }

  if (isNull(tree.root)) {
    reader.problem(tree.root.at, rootPath, 'no route provided in config')
    return fail()
  }
  const value = schema.read(tree.root, reader, rootPath)
  if (value === undefined) return fail()
  const global = value.global ?? globalConfig.defaults()

  const receiverNames = new Set<string>()
  for (const receiver of value.receivers) {
    if (receiverNames.has(receiver.name)) {
      reader.problemIn(receiver, 'name', `notification config name ${quote(receiver.name)} is not unique`)
    }
    receiverNames.add(receiver.name)
  }
  const receivers = value.receivers.map((receiver) =>
    inheritReceiver(receiver, global, reader, { isTrusted: untrustedReceivers?.has(receiver.name) !== true }),
  )

  const timeIntervals = new Map<string, readonly TimeInterval[]>()
  for (const [sectionName, intervals] of [
    ['mute time interval', value.mute_time_intervals],
    ['time interval', value.time_intervals],
  ] as const) {
    for (const interval of intervals) {
      if (timeIntervals.has(interval.name))
        reader.problemIn(interval, 'name', `${sectionName} ${quote(interval.name)} is not unique`)
      timeIntervals.set(interval.name, toTimeIntervals(interval))
    }
  }

  if (value.route === null) {
    // If the route is null because it could not be read, that problem has been reported already
    if (reader.problems.length === 0) reader.problemIn(value, 'route', 'no routes provided')
    return fail()
  }
  checkRoutes(value.route, { receivers: receiverNames, timeIntervals: new Set(timeIntervals.keys()) }, reader)
  // `moved` gives the copy the position of the original in the file, for the check's error messages
  check?.(reader.moved(value, { ...value, route: value.route, receivers }), reader)
  if (reader.problems.length > 0) return fail()

  const route = toRouteOptions(value.route)
  const variables = variableUseOf(reader, unexpandedWarnings)
  const namedIntervals = [...value.mute_time_intervals, ...value.time_intervals]
  const unknownZones = locationWarnings(namedIntervals, reader, zoneNameWarning)
  const config: AlertmanagerConfig = Object.freeze({
    file: path,
    resolveTimeoutMs: global.resolve_timeout,
    route,
    inhibitRules: Object.freeze(value.inhibit_rules.map(toInhibitRule)),
    receivers: Object.freeze(receivers),
    timeIntervals,
    templates: value.templates,
    eventOutputs: toEventOutputs(value.event_recorder),
    tracing: finishTracing(value.tracing),
    text: source,
    yaml: printYaml(schema.print({ ...value, global, receivers })),
    warnings: Object.freeze([
      ...variables.warnings,
      ...warnings,
      ...unknownZones,
      ...locationWarnings(namedIntervals, reader, zoneDataWarning),
      ...templateZoneWarnings({ path, text: source }),
      ...routeWarnings(value.route, route, reader),
    ]),
    unknownZones,
    variables,
  })
  return { config, problems: [] }
}

/**
 * Warnings about valid settings with unexpected effects. Visits each route in two forms: as `written` in the file, and
 * as a `Route` with its inherited settings.
 */
function routeWarnings(value: RouteValue, options: RouteOptions, reader: Reader): string[] {
  const warnings: string[] = []
  const leafKeys = new Set<string>()
  const visit = (written: RouteValue, route: Route): void => {
    const { line, column } = reader.placeOf(written)
    const warn = (message: string): void => void warnings.push(`${reader.file}:${line}:${column}: ${message}`)
    const { repeatIntervalMs, groupIntervalMs } = route

    // A notification is repeated at the group's first flush after repeat_interval. That interval starts slightly after
    // a flush, so even an exact multiple of group_interval takes one more. Warn if the delay exceeds a tenth
    const actualRepeatMs = (Math.floor(repeatIntervalMs / groupIntervalMs) + 1) * groupIntervalMs
    if (setsInterval(written) && actualRepeatMs - repeatIntervalMs > repeatIntervalMs / 10) {
      warn(
        `notifications repeat every ${secondsText(actualRepeatMs)}, not every ${secondsText(repeatIntervalMs)}: ` +
          `groups are looked at once in a group_interval of ${secondsText(groupIntervalMs)}`,
      )
    }

    if (written.routes.length === 0) {
      // `route.key` consists of the matchers of the route and its ancestors
      const leafKey = labelsKey([route.key, route.receiver])
      if (leafKeys.has(leafKey)) {
        warn(
          `this route and another have the same matchers ${route.key} and receiver ${quote(route.receiver)}: they share one entry in the notification log, and one of them may stay silent`,
        )
      }
      leafKeys.add(leafKey)
    }
    written.routes.forEach((child, i) => visit(child, route.routes[i]!))
  }
  visit(value, new Route(options))
  return warnings
}

/** Whether the route itself sets an interval. Inherited intervals give no further warnings. */
function setsInterval(written: RouteValue): boolean {
  return written.repeat_interval !== null || written.group_interval !== null
}

function secondsText(ms: number): string {
  return `${ms / 1000}s`
}
