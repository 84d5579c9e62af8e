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
import { podMonitorJobs, serviceMonitorJobs } from './monitors.ts'
import { probeJobs } from './probe.ts'
import { placeOf } from './relabeling.ts'
import type { Assets, MonitorKind, Resource, Section } from './resource.ts'
import { ruleGroups, type PrometheusRuleSpec } from './rules.ts'
import { scrapeConfigJobs } from './scrape-config.ts'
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

/** The type `never` lets each function take the spec of its own kind. */
type MakeJobs = (resource: Resource<never>, settings: MonitorSettings, assets: Assets) => JobSection[]
const makeJobs: Readonly<Record<Exclude<MonitorKind, 'PrometheusRule'>, MakeJobs>> = {
  ServiceMonitor: serviceMonitorJobs,
  PodMonitor: podMonitorJobs,
  Probe: probeJobs,
  ScrapeConfig: scrapeConfigJobs,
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

  const sections = makeJobSections(kind, resource, assets, options)
  if (sections.length === 0) return { jobs: [], groups: [], yaml: '' }

  // JSON is YAML, so the jobs go through the parser of prometheus.yml, without access to files or the environment
  const text = JSON.stringify({ global: options.global, scrape_configs: sections.map(({ job }) => job) })
  const { config, problems } = parseConfig(text, kind, {
    readFile: refuseFile,
    glob: () => [],
    env: () => undefined,
    features: options.features,
  })
  if (config === null) {
    throw new PromhiveError(
      'CONFIG_INVALID',
      problems.map(({ path, message }) => withPlaceInResource(path, message, sections)).join('; '),
    )
  }

  config.scrapeJobs.forEach((job, i) => checkTls(job, sections[i]!.origin, options))
  return { jobs: config.scrapeJobs, groups: [], yaml: scrapeConfigsYaml(config.yaml) }
}

/** Throws if a certificate or key of the job, or of its discovery, is invalid. `origin` is for the message. */
function checkTls(job: ScrapeJob, origin: string, options: DeriveOptions): void {
  const discoveryClients = job.discovery.flatMap((section) => ('http' in section ? [section.http] : []))
  const clients = [job.options.http, ...discoveryClients]
  for (const tls of clients.flatMap((client) => [client.tls, client.oauth2?.tls])) {
    const problem = tls === undefined ? null : options.tlsProblem(tls)
    if (problem !== null) throw new PromhiveError('CONFIG_INVALID', joinMessage([origin, 'tlsConfig', problem]))
  }
}

const joinMessage = (parts: readonly string[]): string => parts.filter((part) => part !== '').join(': ')

/** V8's message about a missing object. Captures its prefix, which is a place in the resource, and the field. */
const missingObjectMessage = /^(.*?)Cannot read properties of (?:undefined|null) \(reading '(.*)'\)$/

/**
 * With old resource definitions, fields may be missing that this code relies on.
 * The resulting error is reported as a mistake in the resource.
 */
function makeJobSections(
  kind: Exclude<MonitorKind, 'PrometheusRule'>,
  resource: Resource,
  assets: Assets,
  { settings }: DeriveOptions,
): JobSection[] {
  try {
    return makeJobs[kind](resource as Resource<never>, settings, assets)
  } catch (thrown) {
    if (!(thrown instanceof TypeError)) throw thrown
    const [, place = '', field] = missingObjectMessage.exec(thrown.message) ?? []
    const why = field === undefined ? thrown.message : `${place}something is missing that has the field "${field}"`
    throw new PromhiveError('CONFIG_INVALID', why, {}, thrown)
  }
}

function refuseFile(path: string): never {
  throw new PromhiveError('CONFIG_INVALID', `cannot read ${path}: a resource has no other files`)
}

/**
 * Prefixes the message with its position in the resource, translated from the `path` in the generated configuration:
 * `scrape_configs[1].relabel_configs[12].regex` → `endpoints[1]: relabelings[0].regex`
 */
function withPlaceInResource(path: string, message: string, sections: readonly JobSection[]): string {
  const [, jobIndex, pathInJob = ''] = /^scrape_configs\[(\d+)\]\.?(.*)$/.exec(path) ?? []
  if (jobIndex === undefined) return joinMessage([path, message])

  // `origin` is the part of the resource that the job comes from, such as `endpoints[1]`
  const { origin, job } = sections[Number(jobIndex)]!
  return joinMessage([origin, translateRulePath(pathInJob, job), message])
}

/** If the path leads into one of the resource's relabelling rules, returns its path in the resource. Else keeps it. */
function translateRulePath(pathInJob: string, job: Section): string {
  const [, listKey, ruleIndex, pathInRule = ''] = /^((?:metric_)?relabel_configs)\[(\d+)\](.*)$/.exec(pathInJob) ?? []
  if (listKey === undefined) return pathInJob

  const rules = job[listKey] as readonly Section[] | undefined
  // Undefined for a generated rule, which is not in the resource
  const placeInResource = placeOf(rules?.[Number(ruleIndex)])
  return placeInResource === undefined ? pathInJob : placeInResource + camelCase(pathInRule)
}

const camelCase = (text: string): string => text.replace(/_(.)/g, (_, letter: string) => letter.toUpperCase())

/** The list under `scrape_configs:`. */
function scrapeConfigsYaml(yaml: string): string {
  const [, listLines = ''] = /^scrape_configs:\n((?:[- ].*\n)*)/m.exec(yaml) ?? []
  return listLines
}
