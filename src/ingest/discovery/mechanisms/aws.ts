// `aws_sd_configs`: one section for all AWS mechanisms. `role` selects the mechanism, whose defaults apply.
import { toHttpClientOptions } from '../../../core/schema/http-client.ts'
import { address, alwaysPrinted, duration, field, int, nullableList, oneOf, text } from '../../../core/schema/schema.ts'
import { quote } from '../../../core/model/labels.ts'
import { credentials, filter } from '../aws/section.ts'
import { discoverySection, checkHttpClient, httpClientFields, type OptionsOf, plainOptions } from '../section.ts'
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
  | Ec2Discovery
  | EcsDiscovery
  | ElasticacheDiscovery
  | LightsailDiscovery
  | MqDiscovery
  | MskDiscovery
  | RdsDiscovery

const role = oneOf(Object.keys(roles) as (keyof typeof roles)[], (name) => `unknown AWS SD role ${quote(name)}`)

/** The defaults of the mechanisms. They are applied in `options`, because the keys of this section have none. */
const defaults = { refreshIntervalMs: 60_000, port: 80, requestConcurrency: 10, ecsRequestConcurrency: 20 }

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
    const { role: kind, refreshIntervalMs, port, ...written } = plainOptions(value)
    const { filters: writtenFilters, clusters: writtenClusters, ...accountOptions } = written
    const filters = writtenFilters ?? []
    const clusters = writtenClusters ?? []
    const { requestConcurrency } = defaults
    // A key that is not set has the value 0
    const common = {
      ...accountOptions,
      refreshIntervalMs: refreshIntervalMs === 0 ? defaults.refreshIntervalMs : refreshIntervalMs,
      port: port === 0 ? defaults.port : port,
      http: toHttpClientOptions(value),
    }

    switch (kind) {
      case 'lightsail':
        return { role: { kind, ...common } }
      case 'ecs':
        return { role: { kind, ...common, clusters, requestConcurrency: defaults.ecsRequestConcurrency } }
      case 'mq': {
        const { port: _, ...withoutPort } = common
        return { role: { kind, ...withoutPort, requestConcurrency } }
      }
      case 'msk':
      case 'elasticache':
        return { role: { kind, ...common, clusters, requestConcurrency } }
      case 'rds':
        return { role: { kind, ...common, clusters, filters, requestConcurrency } }
      default:
        return { role: { kind: 'ec2', ...common, filters } }
    }
  },
})

export const awsDiscovery = { ...section, open }

/** The HTTP client's keys. `follow_redirects` and `enable_http2` are false by default, and are printed last. */
function httpDefaultsOff() {
  const { follow_redirects, enable_http2, ...rest } = httpClientFields({ followRedirects: false, enableHttp2: false })
  return { ...rest, follow_redirects, enable_http2 }
}

function open({ role }: OptionsOf<typeof section>, configName: string, ports: DiscoveryPorts): Mechanism {
  const openRole = roles[role.kind].open as (options: Role, configName: string, ports: DiscoveryPorts) => Mechanism
  return openRole(role, configName, ports)
}
