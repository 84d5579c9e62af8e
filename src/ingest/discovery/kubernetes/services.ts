// Services and ingresses, which are mostly targets of probes. Source: prometheus discovery/kubernetes, service.go and
// ingress.go.
import type { Labels } from '../../../core/model/labels.ts'
import { hostPort, delimitedList } from '../meta-labels.ts'
import type { RawObject } from './collection.ts'
import { objectLabels, prefix, targetLabels, type Pair } from './labels.ts'

type RawService = RawObject &
  Readonly<{
    spec?: Readonly<{
      type?: string
      clusterIP?: string
      externalName?: string
      loadBalancerIP?: string
      ipFamilies?: readonly string[]
      ipFamilyPolicy?: string
      ports?: readonly Readonly<{ name?: string; port?: number; protocol?: string }>[]
    }>
    status?: Readonly<{ loadBalancer?: Readonly<{ ingress?: readonly Readonly<{ ip?: string }>[] }> }>
  }>

export type Service = Readonly<{
  labels: Labels
  targets: readonly Labels[]
  /** The first address family of a dual-stack service; '' for other services. */
  primaryFamily: string
}>

export function readService(raw: RawObject): Service {
  const { metadata, spec, status } = raw as RawService
  const { name = '', namespace = '' } = metadata ?? {}
  const type = spec?.type ?? ''
  const loadBalancerIps = (status?.loadBalancer?.ingress ?? []).flatMap(({ ip = '' }) => (ip === '' ? [] : [ip]))
  const isDualStack = spec?.ipFamilyPolicy === 'PreferDualStack' || spec?.ipFamilyPolicy === 'RequireDualStack'
  return {
    labels: objectLabels('service', raw, [[`${prefix}namespace`, namespace]]),
    targets: (spec?.ports ?? []).map((port) =>
      targetLabels(hostPort(`${name}.${namespace}.svc`, port.port ?? 0), {
        service_port_name: port.name,
        service_port_number: String(port.port ?? 0),
        service_port_protocol: port.protocol,
        service_type: type,
        ...(type === 'ExternalName'
          ? { service_external_name: spec?.externalName }
          : { service_cluster_ip: spec?.clusterIP }),
        ...(type === 'LoadBalancer' && {
          service_loadbalancer_ip: spec?.loadBalancerIP,
          service_loadbalancer_ips: delimitedList(loadBalancerIps),
        }),
      }),
    ),
    primaryFamily: isDualStack ? (spec?.ipFamilies?.[0] ?? '') : '',
  }
}

type RawIngress = RawObject &
  Readonly<{
    spec?: Readonly<{
      ingressClassName?: string
      tls?: readonly Readonly<{ hosts?: readonly string[] }>[]
      rules?: readonly Readonly<{
        host?: string
        http?: Readonly<{ paths?: readonly Readonly<{ path?: string }>[] }>
      }>[]
    }>
  }>

export type Ingress = Readonly<{ labels: Labels; targets: readonly Labels[] }>

export function readIngress(raw: RawObject): Ingress {
  const { metadata, spec } = raw as RawIngress
  const tlsHosts = (spec?.tls ?? []).flatMap(({ hosts }) => hosts ?? [])
  const extraPairs: Pair[] = [
    [`${prefix}namespace`, metadata?.namespace ?? ''],
    [`${prefix}ingress_class_name`, spec?.ingressClassName ?? ''],
  ]
  return {
    labels: objectLabels('ingress', raw, extraPairs),
    targets: (spec?.rules ?? []).flatMap(({ host = '', http }) => {
      const scheme = tlsHosts.some((pattern) => matchesHost(pattern, host)) ? 'https' : 'http'
      // A rule without `http` gives one target, for the path `/`.
      const paths = http === undefined ? ['/'] : (http.paths ?? []).map(({ path }) => path || '/')
      return paths.map((path) => targetLabels(host, { ingress_scheme: scheme, ingress_host: host, ingress_path: path }))
    }),
  }
}

/** Whether the names are equal; `*.example.com` matches names with exactly one more label. */
function matchesHost(pattern: string, host: string): boolean {
  if (pattern === host) return true
  return pattern.startsWith('*.') && host.includes('.') && pattern.slice(1) === host.slice(host.indexOf('.'))
}
