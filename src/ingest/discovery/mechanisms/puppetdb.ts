// The resources in the response to a PuppetDB query, each as a target. Source: prometheus discovery/puppetdb.
import { PromhiveError } from '../../../core/base/errors.ts'
import { parseJsonText } from '../../../core/base/text-file.ts'
import { address, alwaysPrinted, bool, duration, field, int, text } from '../../../core/schema/schema.ts'
import { formatFloatG } from '../../../core/model/number-text.ts'
import { checkWebUrl, httpSection, type OptionsOf, withHttp } from '../section.ts'
import { listOf } from '../../../core/cloud/api.ts'
import { pollingApi } from '../polling-api.ts'
import type { DiscoveryPorts, Mechanism } from '../mechanism.ts'
import { hostPort, listed, sanitized, targetLabels } from '../meta-labels.ts'

const section = httpSection('puppetdb', {
  fields: withHttp(
    {},
    {
      refresh_interval: field(duration(), 60_000),
      url: alwaysPrinted(address()),
      query: alwaysPrinted(text()),
      include_parameters: alwaysPrinted(bool()),
      port: alwaysPrinted(int(), 80),
    },
  ),
  check: (value, report) => {
    checkWebUrl(value.url, (message) => report('url', message))
    if (value.query === '') report('query', 'query missing')
  },
})
type PuppetdbDiscovery = OptionsOf<typeof section>

export const puppetdbDiscovery = { ...section, open }

type Resource = Readonly<{
  certname?: string
  tags?: readonly string[] | null
  parameters?: Readonly<Record<string, unknown>> | null
  resource?: string
  type?: string
  title?: string
  exported?: boolean
  file?: string
  environment?: string
}>

function open(options: PuppetdbDiscovery, config: string, ports: DiscoveryPorts): Mechanism {
  const url = new URL(options.url)
  url.pathname = `${url.pathname.replace(/\/+$/, '')}/pdb/query/v4`
  const { query, port, includeParameters } = options
  return pollingApi(options, config, ports, async (api) => {
    const response = await api.request(url.href, {
      method: 'POST',
      headers: { accept: 'application/json', 'content-type': 'application/json' },
      body: new TextEncoder().encode(JSON.stringify({ query })),
    })
    const type = response.headers['content-type'] ?? ''
    if (!/^application\/json(;\s*charset=("utf-8"|utf-8))?$/i.test(type))
      throw new PromhiveError('DISCOVERY', `unsupported content type ${type}`)
    const resources = parseJsonText(new TextDecoder().decode(response.body)) as readonly Resource[] | null
    return listOf(resources).map((resource) =>
      targetLabels(
        '__meta_puppetdb_',
        hostPort(resource.certname ?? '', port),
        { query, tags: listed(resource.tags) },
        {
          certname: resource.certname,
          resource: resource.resource,
          type: resource.type,
          title: resource.title,
          exported: resource.exported ?? false,
          file: resource.file,
          environment: resource.environment,
        },
        includeParameters ? parameters('parameter_', resource.parameters ?? {}) : {},
      ),
    )
  })
}

/** The names of nested values consist of the keys of all levels. */
function parameters(start: string, values: Readonly<Record<string, unknown>>): Record<string, string> {
  const found: Record<string, string> = {}
  for (const [key, value] of Object.entries(values)) {
    const name = start + sanitized(key)
    if (Array.isArray(value)) found[name] = value.map(scalar).join(',')
    else if (typeof value === 'object' && value !== null)
      Object.assign(found, parameters(`${name}_`, value as Record<string, unknown>))
    else found[name] = scalar(value)
  }
  return found
}

function scalar(value: unknown): string {
  if (typeof value === 'number') return formatFloatG(value)
  return typeof value === 'string' || typeof value === 'boolean' ? String(value) : ''
}
