// Dedicated and virtual private servers of OVHcloud, with its signed API. Source: prometheus discovery/ovhcloud,
// github.com/ovh/go-ovh.
import { sha1 } from '../../../core/base/digests.ts'
import { messageOf, PromhiveError } from '../../../core/base/errors.ts'
import { address, alwaysPrinted, duration, secret, text } from '../../../core/schema/schema.ts'
import { cloudHttpClientOptions } from '../../../core/model/http-options.ts'
import { type Labels, labelsFrom } from '../../../core/model/labels.ts'
import { redactUrl } from '../../../core/model/net/url.ts'
import { discoverySection, type OptionsOf, plainOptions } from '../section.ts'
import { listOf } from '../../../core/cloud/api.ts'
import { pollingApi } from '../polling-api.ts'
import type { DiscoveryPorts, Mechanism } from '../mechanism.ts'
import { mergeLabelSets, targetLabels, type Meta } from '../meta-labels.ts'

/** An entry of `ovhcloud_sd_configs`. */
const section = discoverySection('ovhcloud', {
  fields: {
    endpoint: alwaysPrinted(address(), 'ovh-eu'),
    application_key: alwaysPrinted(text()),
    application_secret: alwaysPrinted(secret()),
    consumer_key: alwaysPrinted(secret()),
    refresh_interval: alwaysPrinted(duration(), 60_000),
    service: alwaysPrinted(text()),
  },
  check: (value, report) => {
    if (value.endpoint === '') report('endpoint', 'endpoint can not be empty')
    if (value.application_key === '') report('application_key', 'application key can not be empty')
    if (value.application_secret.isEmpty) report('application_secret', 'application secret can not be empty')
    if (value.consumer_key.isEmpty) report('consumer_key', 'consumer key can not be empty')
    if (value.service !== 'dedicated_server' && value.service !== 'vps')
      report('service', `unknown service: ${value.service}`)
  },
  options: (value) => ({ ...plainOptions(value), service: value.service as 'dedicated_server' | 'vps' }),
})
type OvhcloudDiscovery = OptionsOf<typeof section>

export const ovhcloudDiscovery = { ...section, open }

type Server = Readonly<{
  name?: string
  model?: Readonly<{
    datacenter?: readonly string[] | null
    offer?: string
    vcore?: number
    maximumAdditionnalIp?: number
    version?: string
    name?: string
    disk?: number
    memory?: number
  }>
  zone?: string
  displayName?: string
  cluster?: string
  state?: string
  netbootMode?: string
  memoryLimit?: number
  offerType?: string
  vcore?: number
  commercialRange?: string
  linkSpeed?: number
  rack?: string
  noIntervention?: boolean
  os?: string
  supportLevel?: string
  serverId?: number
  reverse?: string
  datacenter?: string
}>

const dedicatedMeta = (server: Server): Meta => ({
  state: server.state,
  commercial_range: server.commercialRange,
  link_speed: server.linkSpeed ?? 0,
  rack: server.rack,
  no_intervention: server.noIntervention ?? false,
  os: server.os,
  support_level: server.supportLevel,
  server_id: server.serverId ?? 0,
  reverse: server.reverse,
  datacenter: server.datacenter,
  name: server.name,
})

const vpsMeta = (server: Server): Meta => ({
  offer: server.model?.offer,
  model_vcore: server.model?.vcore ?? 0,
  maximum_additional_ip: server.model?.maximumAdditionnalIp ?? 0,
  version: server.model?.version,
  model_name: server.model?.name,
  disk: server.model?.disk ?? 0,
  memory: server.model?.memory ?? 0,
  zone: server.zone,
  display_name: server.displayName,
  cluster: server.cluster,
  state: server.state,
  name: server.name,
  netboot_mode: server.netbootMode,
  memory_limit: server.memoryLimit ?? 0,
  offer_type: server.offerType,
  vcore: server.vcore ?? 0,
})

const endpointUrls: Readonly<Record<string, string>> = {
  'ovh-eu': 'https://eu.api.ovh.com/1.0',
  'ovh-ca': 'https://ca.api.ovh.com/1.0',
  'ovh-us': 'https://api.us.ovhcloud.com/1.0',
  'kimsufi-eu': 'https://eu.api.kimsufi.com/1.0',
  'kimsufi-ca': 'https://ca.api.kimsufi.com/1.0',
  'soyoustart-eu': 'https://eu.api.soyoustart.com/1.0',
  'soyoustart-ca': 'https://ca.api.soyoustart.com/1.0',
}

function open(options: OvhcloudDiscovery, configName: string, ports: DiscoveryPorts): Mechanism {
  const baseUrl = endpointUrls[options.endpoint] ?? options.endpoint
  if (!/^https?:\/\//.test(baseUrl))
    throw new PromhiveError('CONFIG_INVALID', `unknown endpoint '${redactUrl(options.endpoint)}'`)
  const path = options.service === 'vps' ? '/vps' : '/dedicated/server'

  return pollingApi({ ...options, http: cloudHttpClientOptions }, configName, ports, async (api) => {
    // A signature is valid for a short time, according to the server's clock
    const nowSeconds = (): number => Math.floor(ports.clock.nowMs() / 1000)
    const headers = { 'x-ovh-application': options.applicationKey }
    const serverSeconds = await api.json<number>(`${baseUrl}/auth/time`, { headers })
    const serverAheadSeconds = serverSeconds - nowSeconds()
    const get = <T>(url: string): Promise<T> =>
      api.json<T>(url, { headers: signedHeaders(options, url, nowSeconds() + serverAheadSeconds) })

    const targets: Labels[] = []
    for (const name of listOf(await get<readonly string[]>(`${baseUrl}${path}`))) {
      const url = `${baseUrl}${path}/${encodeURIComponent(name)}`
      try {
        const server = await get<Server>(url)
        const ips = pickAddresses(listOf(await get<readonly string[]>(`${url}/ips`)))
        targets.push(toTarget(server, options.service, ips))
      } catch (thrown) {
        ports.log.warn(
          { discovery: 'ovhcloud', config: configName, err: messageOf(thrown) },
          `Could not get details of ${name}`,
        )
      }
    }
    return targets
  })
}

/** The headers that authenticate a GET request. The time is that of the server's clock. */
function signedHeaders(options: OvhcloudDiscovery, url: string, timeSeconds: number): Record<string, string> {
  const { applicationKey, applicationSecret, consumerKey } = options
  const body = ''
  const signedText = [applicationSecret.reveal(), consumerKey.reveal(), 'GET', url, body, timeSeconds].join('+')
  return {
    'x-ovh-application': applicationKey,
    'x-ovh-consumer': consumerKey.reveal(),
    'x-ovh-timestamp': String(timeSeconds),
    'x-ovh-signature': `$1$${sha1(signedText).toHex()}`,
  }
}

type Ips = Readonly<{ ipv4: string; ipv6: string }>

/** The last address of each family. Networks are ignored unless they contain only one address. */
function pickAddresses(ipList: readonly string[]): Ips {
  const singleAddresses = ipList.filter((ip) => !ip.includes('/') || ip.endsWith('/32')).map((ip) => ip.split('/')[0]!)
  if (singleAddresses.length === 0) throw new PromhiveError('DISCOVERY', 'could not parse IP addresses from list')
  return {
    ipv4: singleAddresses.findLast((ip) => !ip.includes(':')) ?? '',
    ipv6: singleAddresses.findLast((ip) => ip.includes(':')) ?? '',
  }
}

function toTarget(server: Server, service: OvhcloudDiscovery['service'], ips: Ips): Labels {
  // A list of data centers is printed as Go does: `[a b]`.
  const meta =
    service === 'vps'
      ? { ...vpsMeta(server), datacenter: `[${(server.model?.datacenter ?? []).join(' ')}]` }
      : dedicatedMeta(server)
  const target = targetLabels(`__meta_ovhcloud_${service}_`, ips.ipv4 || ips.ipv6, meta, ips)
  return mergeLabelSets(target, labelsFrom([['instance', server.name ?? '']]))
}
