// Adds AlertmanagerConfig resources from Kubernetes to the configuration file of an Alertmanager. Each resource is
// converted to "sections": the routes, receivers, inhibit rules and time intervals that it contributes.
import { hostname } from 'node:os'
import type { Logger } from '../../core/base/logger.ts'
import type { MetricsRegistry } from '../../core/base/metrics.ts'
import { parseAlertmanagerConfig } from '../../config/alertmanager/alertmanager-config.ts'
import type { AlertmanagerFlags } from '../../config/alertmanager/alertmanager-flags.ts'
import { SharedWatches } from '../../ingest/discovery/kubernetes/shared.ts'
import { AlertmanagerConfigs } from '../../config/operator/alertmanager-configs.ts'
import type { AlertmanagerSections } from '../../config/operator/alertmanager-sections.ts'
import type { Clock } from '../../core/ports/clock.ts'
import type { Http } from '../../core/ports/http.ts'
import { nodeDisk } from '../../core/ports/node/disk.ts'
import { nodePrograms } from '../../core/ports/node/programs.ts'
import { printFlow, printJson } from '../../core/yaml/flow.ts'
import { parseYaml, type YamlNode } from '../../core/yaml/tree.ts'
import type { AlertmanagerSettings } from './settings.ts'

export type ConfigPorts = Readonly<{ clock: Clock; http: Http; metrics: MetricsRegistry; logger: Logger }>

/**
 * @param text returns the current configuration file.
 * @throws PromhiveError CONFIG_INVALID if there is no way to reach the API server.
 */
export function followConfigs(
  { flags, options }: AlertmanagerSettings,
  text: () => string,
  { clock, http, metrics, logger }: ConfigPorts,
  changed: () => void,
): AlertmanagerConfigs {
  return new AlertmanagerConfigs(
    configOptions(flags),
    {
      clock,
      disk: nodeDisk(),
      environment: process.env,
      kubernetes: new SharedWatches({ http, clock, programs: nodePrograms() }),
      log: logger.child({ component: 'kubernetes' }),
      userAgent: 'Promhive',
      registry: metrics,
      hostname: hostname(),
    },
    (sections) => {
      // Validates the sections in a minimal configuration that takes only `global` from the real file. Returns the
      // problems, or null if there are none
      const global = valueAt(parseYaml(text(), '').root, 'global')
      const alone = `{global: ${global === undefined ? 'null' : printFlow(global)}, route: {receiver: default}, receivers: [{name: default}]}`
      const { problems } = parseAlertmanagerConfig(withSections(alone, sections), '', options.matcherMode)
      return problems.length === 0
        ? null
        : problems.map(({ path, message }) => (path === '' ? message : `${path}: ${message}`)).join('; ')
    },
    changed,
  )
}

const configOptions = (flags: AlertmanagerFlags) => ({
  kubeconfigFile: flags['kubernetes.configs.kubeconfig-file'],
  namespaces: flags['kubernetes.configs.namespaces'].filter((name) => name !== ''),
  selector: flags['kubernetes.configs.selector'],
  isEnforced: !flags['kubernetes.configs.any-namespace'],
  fileAccess: {
    namespaces: flags['kubernetes.configs.file-namespaces'].filter((name) => name !== ''),
    flag: 'kubernetes.configs.file-namespaces',
  },
})

/**
 * Adds the sections of the resources to the text of a configuration file. The resources' routes come first, and pass
 * alerts on to the file's routes.
 */
export function withSections(text: string, sections: readonly AlertmanagerSections[]): string {
  if (sections.length === 0) return text
  const { root } = parseYaml(text, '')
  const route = valueAt(root, 'route')
  // Prints the list at `key` of `map`, with the resources' items of the kind `added` in front
  const extended = (map: YamlNode | undefined, key: string, added: keyof AlertmanagerSections): string => {
    const own = valueAt(map, key)
    const items = [
      ...sections.flatMap((one) => one[added].map(printJson)),
      ...(own?.kind === 'list' ? own.items.map(printFlow) : []),
    ]
    return `[${items.join(', ')}]`
  }
  return printWith(root, {
    route: printWith(route, { routes: extended(route, 'routes', 'routes') }),
    receivers: extended(root, 'receivers', 'receivers'),
    inhibit_rules: extended(root, 'inhibit_rules', 'inhibitRules'),
    time_intervals: extended(root, 'time_intervals', 'timeIntervals'),
  })
}

const pairsOf = (map: YamlNode | undefined) => (map?.kind === 'map' ? map.pairs : [])
const valueAt = (map: YamlNode | undefined, name: string): YamlNode | undefined =>
  pairsOf(map).findLast(({ key }) => key.text === name)?.value

/** Prints a map, with the given YAML texts as the values of some keys. */
function printWith(map: YamlNode | undefined, replaced: Readonly<Record<string, string>>): string {
  const kept = pairsOf(map).filter(({ key }) => !Object.hasOwn(replaced, key.text))
  const pairs = [...kept.map(({ key, value }) => [printFlow(key), printFlow(value)]), ...Object.entries(replaced)]
  return `{${pairs.map((pair) => pair.join(': ')).join(', ')}}`
}
