// Lists the obstacles to a move from Prometheus to Promhive, for a trial's report: flags, settings and parts of
// dashboards that would not work as before. Flags are named without their values, which may be secret. A trial runs
// Promhive beside that Prometheus, and `PrometheusFacts` are its version, flags and configuration.
import type { DashboardData } from '../../../protocols/http/dashboards/dashboards.ts'
import type { Remark } from '../../../protocols/http/trial.ts'
import { configFeatures, readFeatures } from '../../config/features.ts'
import { parseConfig } from '../../config/prometheus-config.ts'
import { serveFlagTable } from '../../config/serve-flags.ts'
import { applicableChanges, type NamedExpression } from '../../config/version-changes/applicable.ts'
import { printProblem } from '../../core/schema/problem.ts'
import { specOf } from './flags.ts'
import type { PrometheusFacts } from './source/prometheus.ts'

/**
 * The flags API lists all flags, set or not. To tell which were set, these are the non-empty defaults of Prometheus'
 * flags that Promhive lacks.
 */
const formerDefaults: Readonly<Record<string, string>> = {
  'storage.tsdb.allow-overlapping-blocks': 'true',
  'web.local-assets': '/usr/share/prometheus/web/',
}

/** What the flags API shows for a flag that is off or empty. */
const zeroValues = ['', '0', '0s', '0B', 'false']

/** @param unknown names on the trial's command line that `serve` would refuse. */
export function flagObstacles({ flags }: PrometheusFacts, unknown: readonly string[]): Remark[] {
  const isSet = (name: string): boolean => !zeroValues.includes(flags[name]!) && flags[name] !== formerDefaults[name]
  const lacking = Object.keys(flags).filter((name) => specOf(serveFlagTable, name) === undefined && isSet(name))
  // The features that turn on nothing in Promhive
  const features = featuresOf(flags).filter((name) => readFeatures([name]).features.size === 0)
  return [
    ...Array.from(new Set([...lacking, ...unknown]), (name) => ({
      name: `--${name}`,
      detail: 'Promhive has no such flag.',
      remedy: flagRemedy(name),
    })),
    ...features.map((name) => ({ name: `--enable-feature=${name}`, detail: 'This switch has no effect in Promhive.' })),
  ]
}

const flagRemedy = (name: string): string =>
  name === 'storage.tsdb.retention' ? 'Use --storage.tsdb.retention.time.' : 'Leave it out.'

/** The names in the value of --enable-feature. */
export const featuresOf = (flags: PrometheusFacts['flags']): string[] => flags['enable-feature']?.match(/[\w-]+/g) ?? []

/** The problems that Promhive finds in the configuration of Prometheus. Files that it names count as empty. */
export function settingObstacles({ configYaml, flags }: PrometheusFacts): Remark[] {
  const features = configFeatures(readFeatures(featuresOf(flags)).features)
  const nameInMessages = 'status/config'
  const { problems } = parseConfig(configYaml, nameInMessages, {
    readFile: () => new Uint8Array(),
    glob: () => [],
    env: () => '',
    features,
  })
  // The API replaces secrets by a placeholder, which is not valid everywhere
  return problems
    .map(printProblem)
    .filter((text) => !text.includes('<secret>'))
    .map((detail) => ({ name: 'Configuration of Prometheus', detail }))
}

/** `missing` says what of a dashboard or panel is not applied or drawn; '' if nothing. */
export function dashboardObstacles({ title, missing, panels }: DashboardData): Remark[] {
  const panelRemarks = panels.map((panel) => ({
    name: `${title} › ${panel.title || panel.path}`,
    detail: panel.missing,
  }))
  return [{ name: title, detail: missing }, ...panelRemarks].filter(({ detail }) => detail !== '')
}

/**
 * The changes of behaviour since this version of Prometheus that affect its configuration or queries. Changes that
 * depend on the targets are left to the comparisons.
 */
export function changeObstacles(
  { version, flags, configYaml }: PrometheusFacts,
  queries: readonly NamedExpression[],
): Remark[] {
  return applicableChanges({ version, features: featuresOf(flags), configYaml, queries })
    .filter(({ id }) => id !== 'utf8Names' && id !== 'contentType')
    .map(({ name, detail, remedy }) => ({ name, detail, remedy }))
}
