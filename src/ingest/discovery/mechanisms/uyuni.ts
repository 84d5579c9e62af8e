// Exporters on systems that Uyuni or SUSE Manager monitors, from its XML-RPC API. Source: prometheus discovery/uyuni.
import { PromhiveError } from '../../../core/base/errors.ts'
import { address, alwaysPrinted, duration, field, secret, text } from '../../../core/schema/schema.ts'
import { parseGoUrl } from '../../../core/model/net/url.ts'
import { httpSection, type OptionsOf, withHttp } from '../section.ts'
import type { Api } from '../../../core/cloud/api.ts'
import { pollingApi } from '../polling-api.ts'
import type { DiscoveryPorts, Mechanism } from '../mechanism.ts'
import { targetLabels } from '../meta-labels.ts'
import { readXml, type Xml } from '../../../core/cloud/xml.ts'

const section = httpSection('uyuni', {
  fields: withHttp(
    { server: alwaysPrinted(address()), username: alwaysPrinted(text()), password: alwaysPrinted(secret()) },
    {
      entitlement: field(text(), 'monitoring_entitled'),
      separator: field(text(), ','),
      refresh_interval: field(duration(), 60_000),
    },
  ),
  check: (value, report) => {
    const { problem } = parseGoUrl(value.server)
    if (value.server === '') report('server', 'Uyuni SD configuration requires server host')
    else if (problem !== null) report('server', `Uyuni Server URL is not valid: ${problem}`)
    if (value.username === '') report('username', 'Uyuni SD configuration requires a username')
    if (value.password.isEmpty) report('password', 'Uyuni SD configuration requires a password')
  },
})
type UyuniDiscovery = OptionsOf<typeof section>

export const uyuniDiscovery = { ...section, open }

/** Parameters and results of calls. `i4` and `int` are numbers. */
type Value = string | number | boolean | readonly Value[] | { readonly [name: string]: Value }
type Struct = { readonly [name: string]: Value }

/** The lifetime that is requested for a session. The session is renewed after half of it. */
const tokenSeconds = 600

function open(options: UyuniDiscovery, config: string, ports: DiscoveryPorts): Mechanism {
  const { username, password, entitlement, separator } = options
  const url = `${options.server.replace(/\/+$/, '')}/rpc/api`
  let session = { token: '' as Value, untilMs: 0 }
  return pollingApi(options, config, ports, async (api) => {
    const nowMs = ports.clock.nowMs()
    if (nowMs >= session.untilMs) {
      const token = await call(api, url, 'auth.login', [username, password.reveal(), tokenSeconds])
      session = { token, untilMs: nowMs + (tokenSeconds / 2) * 1000 }
    }
    const { token } = session
    try {
      const systems = structs(
        await call(api, url, 'system.listSystemGroupsForSystemsWithEntitlement', [token, entitlement]),
      )
      const ids = systems.map(({ id = 0 }) => id)
      const endpoints = structs(await call(api, url, 'system.monitoring.listEndpoints', [token, ids]))
      const networks = structs(await call(api, url, 'system.getNetworkForSystems', [token, ids]))
      return endpoints.map((endpoint) => {
        const { system_id: id } = endpoint
        const network = networks.find((one) => one['system_id'] === id) ?? {}
        const groups = structs(systems.find((one) => one['id'] === id)?.['system_groups'] ?? [])
        return targetLabels('__meta_uyuni_', `${textOf(network['hostname'])}:${textOf(endpoint['port'])}`, {
          minion_hostname: textOf(network['hostname']),
          primary_fqdn: textOf(network['primary_fqdn']),
          system_id: textOf(id),
          groups: groups.map(({ name }) => textOf(name)).join(separator),
          endpoint_name: textOf(endpoint['endpoint_name']),
          exporter: textOf(endpoint['exporter_name']),
          proxy_module: textOf(endpoint['module']),
          metrics_path: textOf(endpoint['path']),
          scheme: endpoint['tls_enabled'] === true ? 'https' : 'http',
        })
      })
    } catch (thrown) {
      session = { token: '', untilMs: 0 } // the session may have expired early
      throw thrown
    }
  })
}

const textOf = (value: Value | undefined): string => (typeof value === 'object' ? '' : String(value ?? ''))
const structs = (value: Value): readonly Struct[] => (Array.isArray(value) ? (value as readonly Struct[]) : [])

async function call(api: Api, url: string, method: string, parameters: readonly Value[]): Promise<Value> {
  const params = parameters.map((value) => `<param>${printed(value)}</param>`).join('')
  const body = `<?xml version="1.0" encoding="UTF-8"?><methodCall><methodName>${method}</methodName><params>${params}</params></methodCall>`
  const response = await api.request(url, {
    method: 'POST',
    headers: { 'content-type': 'text/xml' },
    body: new TextEncoder().encode(body),
  })
  const root = readXml(response.body, 'methodResponse')
  const fault = root.get('fault', 'value')
  if (fault.exists) throw new PromhiveError('DISCOVERY', `${method}: ${textOf((read(fault) as Struct)['faultString'])}`)
  return read(root.get('params', 'param', 'value'))
}

function printed(value: Value): string {
  const escaped = (plain: string): string => plain.replace(/&/g, '&amp;').replace(/</g, '&lt;').replace(/>/g, '&gt;')
  if (Array.isArray(value))
    return `<value><array><data>${(value as readonly Value[]).map(printed).join('')}</data></array></value>`
  return typeof value === 'number'
    ? `<value><int>${value}</int></value>`
    : `<value><string>${escaped(textOf(value))}</string></value>`
}

function read(value: Xml): Value {
  const [typed] = value.all()
  if (typed === undefined) return value.text // values without a type are strings
  switch (typed.name) {
    case 'i4':
    case 'i8':
    case 'int':
    case 'double':
      return Number(typed.text)
    case 'boolean':
      return typed.text.trim() === '1'
    case 'array':
      return typed.get('data').all('value').map(read)
    case 'struct':
      return Object.fromEntries(
        typed.all('member').map((member) => [member.get('name').text, read(member.get('value'))]),
      )
    default:
      return typed.text
  }
}
