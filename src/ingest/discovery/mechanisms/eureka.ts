// Instances of applications in Eureka. Source: prometheus discovery/eureka.
import { metaOf, type Elements } from '../aws/fields.ts'
import { address, duration, field } from '../../../core/schema/schema.ts'
import { parseGoUrl } from '../../../core/model/net/url.ts'
import { type Labels, labelsFrom } from '../../../core/model/labels.ts'
import { httpSection, type OptionsOf, withHttp } from '../section.ts'
import { pollingApi } from '../polling-api.ts'
import type { DiscoveryPorts, Mechanism } from '../mechanism.ts'
import { hostPort, keyed, merged, type Meta, targetLabels } from '../meta-labels.ts'
import { readXml, type Xml } from '../../../core/cloud/xml.ts'

const section = httpSection('eureka', {
  fields: withHttp({ server: field(address()) }, { refresh_interval: field(duration(), 30_000) }),
  check: (value, report) => {
    const { problem, scheme, host } = parseGoUrl(value.server)
    if (value.server === '') report('server', 'eureka_sd: empty or null eureka server')
    else if (problem !== null) report('server', problem)
    else if (scheme === '' || host === '') report('server', 'eureka_sd: invalid eureka server URL')
  },
})
type EurekaDiscovery = OptionsOf<typeof section>

export const eurekaDiscovery = { ...section, open }

function open(options: EurekaDiscovery, config: string, ports: DiscoveryPorts): Mechanism {
  return pollingApi(options, config, ports, async (api) => {
    const { body } = await api.request(`${options.server}/apps`, { headers: { accept: 'application/xml' } })
    return readXml(body, 'applications')
      .all('application')
      .flatMap((app) => app.all('instance').map((instance) => targetOf(app.get('name').text, instance)))
  })
}

const instanceElements: Elements = {
  hostname: 'hostName',
  homepage_url: 'homePageUrl',
  statuspage_url: 'statusPageUrl',
  healthcheck_url: 'healthCheckUrl',
  ip_addr: 'ipAddr',
  vip_address: 'vipAddress',
  secure_vip_address: 'secureVipAddress',
  status: 'status',
  id: 'instanceId',
  datacenterinfo_name: ['dataCenterInfo', 'name'],
}

function targetOf(app: string, instance: Xml): Labels {
  const text = (name: string): string => instance.get(name).text
  /** The labels for a port's number and for whether it is enabled; none if the element is missing. */
  const port = (name: string, element: Xml): Meta =>
    element.exists ? { [name]: Number(element.text), [`${name}_enabled`]: element.attribute('enabled') === 'true' } : {}
  // Prometheus does not decode entities in metadata
  const metadata = (start: string, element: Xml): Meta =>
    keyed(start, Object.fromEntries(element.all().map((item) => [item.name, item.source])))
  const target = targetLabels(
    '__meta_eureka_',
    hostPort(text('hostName'), instance.get('port').exists ? Number(text('port')) : 80),
    {
      app_name: app,
      app_instance_country_id: Number(text('countryId')),
      ...metaOf(instance, instanceElements, 'app_instance_'),
    },
    port('app_instance_port', instance.get('port')),
    port('app_instance_secure_port', instance.get('securePort')),
    metadata('app_instance_datacenterinfo_metadata_', instance.get('dataCenterInfo', 'metadata')),
    metadata('app_instance_metadata_', instance.get('metadata')),
  )
  return merged(target, labelsFrom([['instance', text('instanceId')]]))
}
