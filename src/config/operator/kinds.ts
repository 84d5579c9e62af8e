// Where the Kubernetes API server has the resources of prometheus-operator.
import type { MonitorKind } from './resource.ts'

type ResourceKind = MonitorKind | 'AlertmanagerConfig'

/** Version and plural name of each kind, for its path on the API server. */
export const resourcePaths: Readonly<Record<ResourceKind, Readonly<{ version: string; plural: string }>>> = {
  ServiceMonitor: { version: 'monitoring.coreos.com/v1', plural: 'servicemonitors' },
  PodMonitor: { version: 'monitoring.coreos.com/v1', plural: 'podmonitors' },
  Probe: { version: 'monitoring.coreos.com/v1', plural: 'probes' },
  ScrapeConfig: { version: 'monitoring.coreos.com/v1alpha1', plural: 'scrapeconfigs' },
  PrometheusRule: { version: 'monitoring.coreos.com/v1', plural: 'prometheusrules' },
  AlertmanagerConfig: { version: 'monitoring.coreos.com/v1alpha1', plural: 'alertmanagerconfigs' },
}

export function apiVersionOf(kind: ResourceKind): string {
  return resourcePaths[kind].version
}
