// Adds jobs and rules from the resources of prometheus-operator to the configuration file.
import { X509Certificate } from 'node:crypto'
import { parse } from 'yaml'
import { PromhiveError } from '../../core/base/errors.ts'
import { configFeatures } from '../../config/features.ts'
import type { TlsOptions } from '../../core/model/http-options.ts'
import type { Section } from '../../config/operator/resource.ts'
import { parseSelector } from '../../config/operator/selector-text.ts'
import { Monitors, type MonitorOptions, type MonitorPorts, type MonitorWork } from '../../config/operator/watch.ts'
import { defaultTrustedNamespaces, fileNamespaces, ownNamespace } from '../trusted-namespaces.ts'
import type { Loaded } from './configuration.ts'
import { ruleChecks } from './rule-checks.ts'
import type { Settings } from './settings.ts'
import { checkKeyPair } from '../../config/node/web-files.ts'

/** What resources on Kubernetes add to the configuration of the files. */
export type FollowedMonitors = Pick<Monitors, 'status' | 'stop'> &
  Readonly<{
    addTo: (files: Loaded) => Loaded
    /** To be called after a reload, because the resources' jobs inherit from the `global` section of the files. */
    inherit: (files: Loaded) => void
  }>

/**
 * Begins to watch the resources.
 * @throws PromhiveError CONFIG_INVALID for invalid flags, and if there is no way to reach the API server.
 */
export function followMonitors(
  settings: Settings,
  loaded: Loaded,
  ports: Omit<MonitorPorts, 'workload'>,
  onChange: () => Promise<void>,
): FollowedMonitors {
  const { features, promql } = settings
  const checks = { ...ruleChecks(promql), nameValidation: loaded.config.global.metricNameValidationScheme }
  const options = { checks, features: configFeatures(features), promql, tlsProblem }
  // The latest jobs and rule groups of the resources, and the YAML of these jobs
  let work: MonitorWork = { jobs: [], groups: [], yaml: '' }
  const onWorkChanged = (newest: MonitorWork): Promise<void> => {
    work = newest
    return onChange()
  }
  const workload = ownWorkload(ports)
  const monitors = new Monitors(
    monitorOptions(settings, ports),
    globalSectionOf(loaded),
    options,
    { ...ports, workload },
    onWorkChanged,
  )
  monitors.start()
  return {
    status: () => monitors.status(),
    stop: () => monitors.stop(),
    addTo: (files) => withMonitors(files, work),
    inherit: (files) => monitors.inherit(globalSectionOf(files)),
  }
}

/** The namespace and name of this pod's StatefulSet. The name is the pod's name without its number. */
function ownWorkload({ disk, hostname }: Pick<MonitorPorts, 'disk' | 'hostname'>): MonitorPorts['workload'] {
  return { namespace: ownNamespace(disk) || 'default', name: hostname.replace(/-\d+$/, '') || 'promhive' }
}

/**
 * Checks certificates and keys that come from Secrets. Those in files are read when they are used, because the files
 * may appear later.
 */
export function tlsProblem({ ca, cert, key }: TlsOptions): string | null {
  // The text of each field is PEM, or '' if no Secret gives it
  if (ca !== '' && !pemCertificates(ca).some(isCertificate)) return 'ca has no certificate that can be read'
  return cert === '' || key === '' ? null : checkKeyPair(cert, key)
}

const pemCertificates = (pem: string): readonly string[] =>
  pem.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? []

function isCertificate(pem: string): boolean {
  try {
    void new X509Certificate(pem)
    return true
  } catch {
    return false
  }
}

function monitorOptions({ flags }: Settings, { disk }: Pick<MonitorPorts, 'disk'>): MonitorOptions {
  // The namespace and name of a Prometheus resource, whose selectors then apply; '' if the flag is not given
  const prometheus = flags['kubernetes.monitors.prometheus']
  const parseSelectorFlag = (name: 'kubernetes.monitors.selector' | 'kubernetes.monitors.namespace-selector') => {
    if (prometheus !== '' && flags[name] !== '') {
      throw new PromhiveError(
        'CONFIG_INVALID',
        `cannot use --${name} with --kubernetes.monitors.prometheus: the Prometheus resource has selectors`,
      )
    }
    try {
      return parseSelector(flags[name])
    } catch (thrown) {
      if (thrown instanceof Error) thrown.message = `cannot use --${name}: ${thrown.message}`
      throw thrown
    }
  }

  const namespaceAndName = /^[^/]+\/[^/]+$/
  if (prometheus !== '' && !namespaceAndName.test(prometheus)) {
    throw new PromhiveError(
      'CONFIG_INVALID',
      `cannot use --kubernetes.monitors.prometheus=${prometheus}: write namespace/name`,
    )
  }
  return {
    kubeconfigFile: flags['kubernetes.monitors.kubeconfig-file'],
    namespaces: flags['kubernetes.monitors.namespaces'].filter((name) => name !== ''),
    namespaceSelector: parseSelectorFlag('kubernetes.monitors.namespace-selector'),
    selector: parseSelectorFlag('kubernetes.monitors.selector'),
    prometheus,
    fileAccess: {
      namespaces: fileNamespaces(flags['kubernetes.monitors.file-namespaces'], {
        hasAccessFile: flags['web.access.file'] !== '',
        trusted: defaultTrustedNamespaces(disk, prometheus),
      }),
      flag: 'kubernetes.monitors.file-namespaces',
    },
  }
}

/** The global settings that jobs inherit. External labels are not among them. */
function globalSectionOf({ config }: Loaded): Section {
  const parsed = parse(sectionText(config.yaml, 'global') ?? '') as { global?: Record<string, unknown> } | null
  const { external_labels: _, ...inherited } = parsed?.global ?? {}
  return inherited
}

/**
 * Adds the jobs and rules of resources to a configuration. If a job has the same name as one in the file, the file
 * wins.
 */
function withMonitors(loaded: Loaded, work: MonitorWork): Loaded {
  if (work.jobs.length === 0 && work.groups.length === 0) return loaded

  const { config, groups } = loaded
  const fileJobNames = new Set(config.scrapeJobs.map(({ options }) => options.jobName))
  const addedJobs = work.jobs.filter(({ options }) => !fileJobNames.has(options.jobName))
  return {
    ...loaded,
    config: {
      ...config,
      scrapeJobs: [...config.scrapeJobs, ...addedJobs],
      yaml: appendJobs(config.yaml, work.yaml),
    },
    groups: [...groups, ...work.groups],
  }
}

/** Adds jobs to the printed configuration, which the API shows, after the jobs of the file. */
function appendJobs(configYaml: string, jobsYaml: string): string {
  const fileJobs = sectionText(configYaml, 'scrape_configs')
  if (fileJobs === null) return `${configYaml}scrape_configs:\n${jobsYaml}`
  // The replacement is a function, so that `$` in it has no special meaning
  return configYaml.replace(fileJobs, () => `${fileJobs}${jobsYaml}`)
}

/** The text of a top-level section: the line with its name, and the following lines that begin with a dash or space. */
function sectionText(yaml: string, name: string): string | null {
  return new RegExp(String.raw`^${name}:\n(?:[- ].*\n)*`, 'm').exec(yaml)?.[0] ?? null
}
