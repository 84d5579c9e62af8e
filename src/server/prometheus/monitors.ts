// Adds jobs and rules from the resources of prometheus-operator to the configuration file.
import { X509Certificate } from 'node:crypto'
import { parse } from 'yaml'
import { PromhiveError } from '../../core/base/errors.ts'
import { decodeText } from '../../core/base/text-file.ts'
import { configFeatures } from '../../config/features.ts'
import type { TlsOptions } from '../../core/model/http-options.ts'
import type { Section } from '../../config/operator/resource.ts'
import { parseSelector } from '../../config/operator/selector-text.ts'
import { Monitors, type MonitorOptions, type MonitorPorts, type MonitorWork } from '../../config/operator/watch.ts'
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
  const changed = (newest: MonitorWork): Promise<void> => {
    work = newest
    return onChange()
  }
  const workload = ownWorkload(ports)
  const monitors = new Monitors(
    monitorOptions(settings),
    globalSectionOf(loaded),
    options,
    { ...ports, workload },
    changed,
  )
  monitors.start()
  return {
    status: () => monitors.status(),
    stop: () => monitors.stop(),
    addTo: (files) => withMonitors(files, work),
    inherit: (files) => monitors.inherit(globalSectionOf(files)),
  }
}

const namespaceFile = '/var/run/secrets/kubernetes.io/serviceaccount/namespace'

/** The namespace and name of this pod's StatefulSet. The name is the pod's name without its number. */
function ownWorkload({ disk, hostname }: Pick<MonitorPorts, 'disk' | 'hostname'>): MonitorPorts['workload'] {
  const namespace = disk.exists(namespaceFile) ? decodeText(disk.read(namespaceFile)).trim() : ''
  return { namespace: namespace || 'default', name: hostname.replace(/-\d+$/, '') || 'promhive' }
}

/**
 * Checks certificates and keys that come from Secrets. Those in files are read when they are used, because the files
 * may appear later.
 */
export function tlsProblem({ ca, cert, key }: TlsOptions): string | null {
  if (ca !== '' && !certificates(ca).some(isCertificate)) return 'ca has no certificate that can be read'
  return cert === '' || key === '' ? null : checkKeyPair(cert, key)
}

const certificates = (pem: string): readonly string[] =>
  pem.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? []
function isCertificate(pem: string): boolean {
  try {
    void new X509Certificate(pem)
    return true
  } catch {
    return false
  }
}

function monitorOptions({ flags }: Settings): MonitorOptions {
  const prometheus = flags['kubernetes.monitors.prometheus']
  const selector = (name: 'kubernetes.monitors.selector' | 'kubernetes.monitors.namespace-selector') => {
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
  if (prometheus !== '' && !/^[^/]+\/[^/]+$/.test(prometheus)) {
    throw new PromhiveError(
      'CONFIG_INVALID',
      `cannot use --kubernetes.monitors.prometheus=${prometheus}: write namespace/name`,
    )
  }
  return {
    kubeconfigFile: flags['kubernetes.monitors.kubeconfig-file'],
    namespaces: flags['kubernetes.monitors.namespaces'].filter((name) => name !== ''),
    namespaceSelector: selector('kubernetes.monitors.namespace-selector'),
    selector: selector('kubernetes.monitors.selector'),
    prometheus,
    fileAccess: {
      namespaces: flags['kubernetes.monitors.file-namespaces'].filter((name) => name !== ''),
      flag: 'kubernetes.monitors.file-namespaces',
    },
  }
}

/** The global settings that jobs inherit. External labels are not among them. */
function globalSectionOf({ config }: Loaded): Section {
  const { external_labels: _, ...global } =
    (parse(sectionOf(config.yaml, 'global')) as { global?: Record<string, unknown> } | null)?.global ?? {}
  return global
}

/**
 * Adds the jobs and rules of resources to a configuration. If a job has the same name as one in the file, the file
 * wins.
 */
function withMonitors(loaded: Loaded, work: MonitorWork): Loaded {
  if (work.jobs.length + work.groups.length === 0) return loaded
  const { config, groups } = loaded
  const taken = new Set(config.scrapeJobs.map(({ options }) => options.jobName))
  // The printed configuration, which the API shows, gets the resources' jobs after those of the file
  const own = sectionOf(config.yaml, 'scrape_configs')
  const section = `${own === '' ? 'scrape_configs:\n' : own}${work.yaml}`
  return {
    ...loaded,
    config: {
      ...config,
      scrapeJobs: [...config.scrapeJobs, ...work.jobs.filter(({ options }) => !taken.has(options.jobName))],
      yaml: own === '' ? `${config.yaml}${section}` : config.yaml.replace(own, () => section),
    },
    groups: [...groups, ...work.groups],
  }
}

/** The section with this name in a text of YAML, with all its lines. */
function sectionOf(yaml: string, name: string): string {
  return new RegExp(String.raw`^${name}:\n(?:[- ].*\n)*`, 'm').exec(yaml)?.[0] ?? ''
}
