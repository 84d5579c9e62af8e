// Adds AlertmanagerConfig resources from Kubernetes to the configuration file of an Alertmanager. Each resource is
// converted to "sections": the routes, receivers, inhibit rules and time intervals that it contributes.
import { hostname } from 'node:os'
import type { Logger } from '../../core/base/logger.ts'
import type { MetricsRegistry } from '../../core/base/metrics.ts'
import { parseMergedConfig } from '../../config/alertmanager/alertmanager-config.ts'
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
import { defaultTrustedNamespaces, fileNamespaces } from '../trusted-namespaces.ts'
import type { AlertmanagerSettings } from './settings.ts'

export type ConfigPorts = Readonly<{ clock: Clock; http: Http; metrics: MetricsRegistry; logger: Logger }>

/** The parsers take the path of a file, only to name it in their messages. */
const noPath = ''

/**
 * Creates the watcher of the resources, which the caller must start.
 * @param readFileText returns the current configuration file.
 * @throws PromhiveError CONFIG_INVALID if there is no way to reach the API server.
 */
export function followConfigs(
  { flags, options, hasAccessFile }: AlertmanagerSettings & Readonly<{ hasAccessFile: boolean }>,
  readFileText: () => string,
  { clock, http, metrics, logger }: ConfigPorts,
  onChange: () => void,
): AlertmanagerConfigs {
  return new AlertmanagerConfigs(
    configOptions(flags, { hasAccessFile }),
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
    (sections, untrusted) => findProblems(sections, untrusted, readFileText(), options.matcherMode),
    onChange,
  )
}

/**
 * Validates the sections in a minimal configuration that takes only `global` from the real file. Returns the problems,
 * or null if there are none.
 */
function findProblems(
  sections: readonly AlertmanagerSections[],
  untrustedReceivers: ReadonlySet<string>,
  fileText: string,
  matcherMode: AlertmanagerSettings['options']['matcherMode'],
): string | null {
  const global = valueAt(parseYaml(fileText, noPath).root, 'global')
  const globalText = global === undefined ? 'null' : printFlow(global)
  const minimalConfig = `{global: ${globalText}, route: {receiver: default}, receivers: [{name: default}]}`

  const { problems } = parseMergedConfig(withSections(minimalConfig, sections), noPath, matcherMode, untrustedReceivers)
  if (problems.length === 0) return null
  return problems.map(({ path, message }) => (path === '' ? message : `${path}: ${message}`)).join('; ')
}

const configOptions = (flags: AlertmanagerFlags, { hasAccessFile }: Readonly<{ hasAccessFile: boolean }>) => ({
  kubeconfigFile: flags['kubernetes.configs.kubeconfig-file'],
  namespaces: flags['kubernetes.configs.namespaces'].filter((name) => name !== ''),
  selector: flags['kubernetes.configs.selector'],
  // Whether routes match only the alerts of their resource's namespace
  isEnforced: !flags['kubernetes.configs.any-namespace'],
  fileAccess: {
    namespaces: fileNamespaces(flags['kubernetes.configs.file-namespaces'], {
      hasAccessFile,
      trusted: defaultTrustedNamespaces(nodeDisk()),
    }),
    flag: 'kubernetes.configs.file-namespaces',
  },
})

/**
 * Adds the sections of the resources to the text of a configuration file. The resources' routes come first, and pass
 * alerts on to the file's routes. The result is YAML in flow style, with braces and brackets.
 */
export function withSections(text: string, sections: readonly AlertmanagerSections[]): string {
  if (sections.length === 0) return text
  const { root } = parseYaml(text, noPath)
  const route = valueAt(root, 'route')

  // Prints the resources' items of one section, followed by those of the file
  const printMerged = (section: keyof AlertmanagerSections, fileList: YamlNode | undefined): string => {
    const resourceItems = sections.flatMap((resource) => resource[section].map(printJson))
    const fileItems = fileList?.kind === 'list' ? fileList.items.map(printFlow) : []
    return `[${[...resourceItems, ...fileItems].join(', ')}]`
  }

  return printWith(root, {
    route: printWith(route, { routes: printMerged('routes', valueAt(route, 'routes')) }),
    receivers: printMerged('receivers', valueAt(root, 'receivers')),
    inhibit_rules: printMerged('inhibitRules', valueAt(root, 'inhibit_rules')),
    time_intervals: printMerged('timeIntervals', valueAt(root, 'time_intervals')),
  })
}

const pairsOf = (map: YamlNode | undefined) => (map?.kind === 'map' ? map.pairs : [])
const valueAt = (map: YamlNode | undefined, name: string): YamlNode | undefined =>
  pairsOf(map).findLast(({ key }) => key.text === name)?.value

/** Prints a map, with the given YAML texts as the values of some keys. */
function printWith(map: YamlNode | undefined, replaced: Readonly<Record<string, string>>): string {
  const unchangedPairs = pairsOf(map)
    .filter(({ key }) => !Object.hasOwn(replaced, key.text))
    .map(({ key, value }) => `${printFlow(key)}: ${printFlow(value)}`)
  const replacedPairs = Object.entries(replaced).map(([key, value]) => `${key}: ${value}`)
  return `{${[...unchangedPairs, ...replacedPairs].join(', ')}}`
}
