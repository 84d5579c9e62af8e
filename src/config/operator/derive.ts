// Converts one resource of prometheus-operator to scrape jobs or rule groups, which are checked like those of the
// configuration file, or gives the reason why it cannot be used. `assets` reads the keys of Secrets and ConfigMaps.
import { PromhiveError } from '../../core/base/errors.ts'
import type { ConfigFeatures } from '../global-config.ts'
import { parseConfig } from '../prometheus-config.ts'
import type { RuleChecks } from '../rule-files.ts'
import type { ScrapeJob } from '../scrape-config.ts'
import type { PromqlFeatures } from '../../promql/ast.ts'
import type { RuleGroup } from '../../alerting/rules/options.ts'
import type { TlsOptions } from '../../core/model/http-options.ts'
import { podMonitorJobs, serviceMonitorJobs, type PodMonitorSpec, type ServiceMonitorSpec } from './monitors.ts'
import { probeJobs, type ProbeSpec } from './probe.ts'
import { placeOf } from './relabeling.ts'
import type { Assets, MonitorKind, Resource, Section } from './resource.ts'
import { ruleGroups, type PrometheusRuleSpec } from './rules.ts'
import { scrapeConfigJobs, type ScrapeConfigSpec } from './scrape-config.ts'
import type { JobSection } from './scrape-job.ts'
import type { MonitorSettings } from './settings.ts'

export type Derived = Readonly<{
  jobs: readonly ScrapeJob[]
  groups: readonly RuleGroup[]
  /** The jobs in the format of the configuration file, secrets as `<secret>`. */
  yaml: string
}>

export type DeriveOptions = Readonly<{
  settings: MonitorSettings
  /** Settings that jobs inherit: the `global` section of the configuration file, or of the Prometheus resource. */
  global: Section
  checks: RuleChecks
  features: ConfigFeatures
  promql: PromqlFeatures
  /** Checks certificates and keys within a configuration. Returns the problem, or null. */
  tlsProblem: (tls: TlsOptions) => string | null
}>

type MakeJobs = (resource: Resource<never>, settings: MonitorSettings, assets: Assets) => JobSection[]
const makeJobs: Readonly<Record<Exclude<MonitorKind, 'PrometheusRule'>, MakeJobs>> = {
  ServiceMonitor: serviceMonitorJobs as (
    resource: Resource<ServiceMonitorSpec>,
    settings: MonitorSettings,
    assets: Assets,
  ) => JobSection[],
  PodMonitor: podMonitorJobs as (
    resource: Resource<PodMonitorSpec>,
    settings: MonitorSettings,
    assets: Assets,
  ) => JobSection[],
  Probe: probeJobs as (resource: Resource<ProbeSpec>, settings: MonitorSettings, assets: Assets) => JobSection[],
  ScrapeConfig: scrapeConfigJobs as (
    resource: Resource<ScrapeConfigSpec>,
    settings: MonitorSettings,
    assets: Assets,
  ) => JobSection[],
}

/** Throws an error with the reason if the resource cannot be used. */
export function derive(resource: Resource, assets: Assets, options: DeriveOptions): Derived {
  const { kind } = resource
  if (kind === 'PrometheusRule') {
    const groups = ruleGroups(
      resource as Resource<PrometheusRuleSpec>,
      options.settings,
      options.checks,
      options.promql,
    )
    return { jobs: [], groups, yaml: '' }
  }
  const sections = jobsOfSpec(kind, resource, assets, options)
  if (sections.length === 0) return { jobs: [], groups: [], yaml: '' }
  // JSON is YAML, so the jobs go through the parser of prometheus.yml, without access to files or the environment
  const text = JSON.stringify({ global: options.global, scrape_configs: sections.map(({ job }) => job) })
  const { config, problems } = parseConfig(text, kind, {
    readFile,
    glob: () => [],
    env: () => undefined,
    features: options.features,
  })
  if (config === null) {
    throw new PromhiveError(
      'CONFIG_INVALID',
      problems.map(({ path, message }) => inResource(path, message, sections)).join('; '),
    )
  }
  config.scrapeJobs.forEach(({ options: { http }, discovery }, i) => {
    const clients = [http, ...discovery.flatMap((one) => ('http' in one ? [one.http] : []))]
    for (const tls of clients.flatMap((client) => [client.tls, client.oauth2?.tls])) {
      const why = tls === undefined ? null : options.tlsProblem(tls)
      if (why !== null)
        throw new PromhiveError(
          'CONFIG_INVALID',
          [sections[i]!.at, 'tlsConfig', why].filter((part) => part !== '').join(': '),
        )
    }
  })
  return { jobs: config.scrapeJobs, groups: [], yaml: jobsOf(config.yaml) }
}

/**
 * With old resource definitions, fields may be missing that this code relies on.
 * The resulting error is reported as a mistake in the resource.
 */
function jobsOfSpec(
  kind: Exclude<MonitorKind, 'PrometheusRule'>,
  resource: Resource,
  assets: Assets,
  { settings }: DeriveOptions,
): JobSection[] {
  try {
    return makeJobs[kind](resource as Resource<never>, settings, assets)
  } catch (thrown) {
    if (!(thrown instanceof TypeError)) throw thrown
    const [, place = '', field] =
      /^(.*?)Cannot read properties of (?:undefined|null) \(reading '(.*)'\)$/.exec(thrown.message) ?? []
    const why = field === undefined ? thrown.message : `${place}something is missing that has the field "${field}"`
    throw new PromhiveError('CONFIG_INVALID', why, {}, thrown)
  }
}

function readFile(path: string): never {
  throw new PromhiveError('CONFIG_INVALID', `cannot read ${path}: a resource has no other files`)
}

/**
 * Prefixes the message with its position in the resource, translated from the `path` in the generated configuration:
 * `scrape_configs[1].relabel_configs[12].regex` → `endpoints[1]: relabelings[0].regex`
 */
function inResource(path: string, message: string, sections: readonly JobSection[]): string {
  const [, number, rest = ''] = /^scrape_configs\[(\d+)\]\.?(.*)$/.exec(path) ?? []
  if (number === undefined) return [path, message].filter((part) => part !== '').join(': ')
  // `at` is the part of the resource that the job comes from, such as `endpoints[1]`
  const { at, job } = sections[Number(number)]!
  const [whole = '', list = '', index, field = ''] = /^((?:metric_)?relabel_configs)\[(\d+)\](.*)$/.exec(rest) ?? []
  // Where the resource has this relabelling rule; undefined for a generated rule
  const place = placeOf((job[list] as readonly Section[] | undefined)?.[Number(index)])
  const inJob = place === undefined ? rest : place + field.replace(/_(.)/g, (_, letter: string) => letter.toUpperCase())
  return [at, whole === '' ? rest : inJob, message].filter((part) => part !== '').join(': ')
}

/** The list under `scrape_configs:`. */
function jobsOf(yaml: string): string {
  return /^scrape_configs:\n((?:[- ].*\n)*)/m.exec(yaml)?.[1] ?? ''
}
