// `aws_sd_configs`: one section for all AWS mechanisms. `role` selects the mechanism, whose defaults apply.
import { toHttpClientOptions } from '../../../core/schema/http-client.ts'
import { address, alwaysPrinted, duration, field, int, nullableList, oneOf, text } from '../../../core/schema/schema.ts'
import { quote } from '../../../core/model/labels.ts'
import { credentials, filter } from '../aws/section.ts'
import { checkHttpClient, discoverySection, type OptionsOf, plainOptions, withHttp } from '../section.ts'
import { type Ec2Discovery, ec2Discovery } from './ec2.ts'
import { type EcsDiscovery, ecsDiscovery } from './ecs.ts'
import { type ElasticacheDiscovery, elasticacheDiscovery } from './elasticache.ts'
import { type LightsailDiscovery, lightsailDiscovery } from './lightsail.ts'
import type { DiscoveryPorts, Mechanism } from '../mechanism.ts'
import { type MqDiscovery, mqDiscovery } from './mq.ts'
import { type MskDiscovery, mskDiscovery } from './msk.ts'
import { type RdsDiscovery, rdsDiscovery } from './rds.ts'

const roles = {
  ec2: ec2Discovery,
  ecs: ecsDiscovery,
  elasticache: elasticacheDiscovery,
  lightsail: lightsailDiscovery,
  mq: mqDiscovery,
  msk: mskDiscovery,
  rds: rdsDiscovery,
}
type Role =
  Ec2Discovery | EcsDiscovery | ElasticacheDiscovery | LightsailDiscovery | MqDiscovery | MskDiscovery | RdsDiscovery

const role = oneOf(Object.keys(roles) as (keyof typeof roles)[], (name) => `unknown AWS SD role ${quote(name)}`)

/**
 * Prometheus checks neither the HTTP client nor the filters here,
 * and missing HTTP options are false instead of having their usual defaults.
 */
const section = discoverySection('aws', {
  fields: {
    role: alwaysPrinted(role),
    region: field(text()),
    endpoint: field(address()),
    ...credentials,
    refresh_interval: field(duration()),
    port: field(int()),
    ...httpDefaultsOff(),
    filters: field(nullableList(filter, '[]*aws.Filter', 'empty or null section in filters')),
    clusters: field(nullableList(text(), '[]string')),
  },
  check: (value, report) => {
    if (value.role === '') report('role', `unknown AWS SD role ${quote(value.role)}`)
    return checkHttpClient(value, report)
  },
  options: (value): Readonly<{ role: Role }> => {
    // This section has no defaults of its own, so 0 means "not set". The numbers below are the mechanisms' defaults.
    const { role: kind, refreshIntervalMs, port, filters, clusters, ...rest } = plainOptions(value)
    const base = {
      ...rest,
      refreshIntervalMs: refreshIntervalMs === 0 ? 60_000 : refreshIntervalMs,
      port: port === 0 ? 80 : port,
      http: toHttpClientOptions(value),
    }
    const more = { clusters: clusters ?? [], filters: filters ?? [] }
    switch (kind) {
      case 'lightsail':
        return { role: { kind, ...base } }
      case 'ecs':
        return { role: { kind, ...base, clusters: more.clusters, requestConcurrency: 20 } }
      case 'mq': {
        const { port: _, ...access } = base
        return { role: { kind, ...access, requestConcurrency: 10 } }
      }
      case 'msk':
      case 'elasticache':
        return { role: { kind, ...base, clusters: more.clusters, requestConcurrency: 10 } }
      case 'rds':
        return { role: { kind, ...base, ...more, requestConcurrency: 10 } }
      default:
        return { role: { kind: 'ec2', ...base, filters: more.filters } }
    }
  },
})

export const awsDiscovery = { ...section, open }

/** The HTTP client's keys, with false as the default of `follow_redirects` and `enable_http2`. */
function httpDefaultsOff() {
  const { follow_redirects, enable_http2, ...rest } = withHttp({}, {})
  return {
    ...rest,
    follow_redirects: { ...follow_redirects, initial: () => false },
    enable_http2: { ...enable_http2, initial: () => false },
  }
}

function open({ role }: OptionsOf<typeof section>, config: string, ports: DiscoveryPorts): Mechanism {
  return (roles[role.kind].open as (options: Role, config: string, ports: DiscoveryPorts) => Mechanism)(
    role,
    config,
    ports,
  )
}
