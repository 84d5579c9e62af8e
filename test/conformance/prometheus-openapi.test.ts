// Answers of the real routes against the schemas of Prometheus' own OpenAPI document, and the edge's part of the
// feature list.
import { existsSync, readFileSync } from 'node:fs'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { parse } from 'yaml'
import { features } from '../../src/web/api/prometheus/feature-route.ts'
import { defaultApiOptions } from '../../src/web/api/prometheus/options.ts'
import { utf8Bytes } from '../../src/core/base/bytes.ts'
import { conformanceFolder } from '../support/conformance.ts'
import { startRig, type Rig } from '../support/fake-api-backend.ts'
import { schemaProblems, type OpenApi, type Operation } from '../support/openapi.ts'

const folder = conformanceFolder('api')
const here = existsSync(`${folder}/openapi_3.1_golden.yaml`)
if (!here) it.skip(`no conformance data at ${folder}: nothing to compare with`, () => {})

/** Routes of the document that this part of the program does not answer, or whose answers are not JSON. */
const elsewhere = new Set([
  '/read',
  '/write',
  '/otlp/v1/metrics',
  '/search/metric_names',
  '/search/label_names',
  '/search/label_values',
])
/** Where the document's own examples would not do. */
const parameters: Readonly<Record<string, string>> = {
  '/query_range': 'query=up&start=1&end=2&step=1',
  '/query_range_cost': 'query=up&start=1&end=2&step=1',
  '/series': 'match[]=up',
  '/scrape_pools/config': 'scrapePool=node',
  '/targets/relabel_steps': `scrapePool=node&labels=${encodeURIComponent('{"a":"b"}')}`,
  '/admin/tsdb/delete_series': 'match[]=up',
  '/targets/metadata': '',
  '/rules': '',
  '/status/self_metrics': '',
  '/format_query': 'query=up',
  '/parse_query': 'query=up',
  '/query': 'query=up',
  '/query_exemplars': 'query=up',
}

const golden = here
  ? (parse(readFileSync(`${folder}/openapi_3.1_golden.yaml`, 'utf8'), { maxAliasCount: -1 }) as OpenApi)
  : { paths: {}, components: { schemas: {} } }
/** Of a server with everything switched on. */
async function ownDocument(version: '3.1' | '3.2'): Promise<OpenApi> {
  const { api, url } = await startRig({ enableOtlpReceiver: true }, (backend) => {
    backend.otlp = { receive: () => Promise.reject(new Error('nothing is sent here')) }
  })
  const text = await (await fetch(`${url}/api/v1/openapi.yaml?openapi_version=${version}`)).text()
  await api.close(0)
  return parse(text) as OpenApi
}
const documents = { '3.1': await ownDocument('3.1'), '3.2': await ownDocument('3.2') }

describe.skipIf(!here)('OpenAPI 3.1 document of Prometheus', () => answersAreAsDescribed(golden, true))
describe('OpenAPI 3.1 document of our own', () => answersAreAsDescribed(documents['3.1'], false))

function answersAreAsDescribed(document: OpenApi, hasExamples: boolean): void {
  let rig: Rig
  beforeAll(async () => {
    rig = await startRig({ enableAdminApi: true, enableQueryCost: true })
    rig.notifications.add('Configuration reload has failed.')
    rig.backend.answer = {
      data: [
        utf8Bytes(
          '{"resultType":"matrix","result":[{"metric":{"__name__":"up"},"values":[[1767436620,"1"]]},{"metric":{},',
        ),
        utf8Bytes('"histograms":[[1767436620.5,{"count":"2","sum":"1","buckets":[[0,"0.5","1","2"]]}]]}]}'),
      ],
      truncated: true,
      warnings: ['w'],
      infos: ['i'],
    }
  })
  afterAll(() => rig.api.close(0))

  // Promhive's own paths have another base URL, and need a real server: see e2e/reference.test.ts
  const prometheusPaths = Object.entries(document.paths).filter(([, methods]) => !('servers' in methods))
  const operations = prometheusPaths.flatMap(([path, methods]) =>
    Object.entries(methods)
      .filter(([method]) => ['get', 'post', 'put'].includes(method) && !elsewhere.has(path))
      .map(([method, operation]) => ({ path, method: method.toUpperCase(), operation })),
  )
  it('has the routes it is known to have', () => expect(operations.length).toBeGreaterThan(35))

  for (const { path, method, operation } of operations) {
    const schemaOf = (status: string): Parameters<typeof schemaProblems>[1] | undefined =>
      (operation as Operation).responses[status]?.content?.['application/json']?.schema
    it(`${method} ${path} answers as described`, async () => {
      const query = parameters[path] ?? ''
      const url = `${rig.url}/api/v1${path.replace('{name}', 'job')}`
      const isForm = method === 'POST' && !path.startsWith('/admin')
      const answer = await (isForm
        ? fetch(url, { method, body: new URLSearchParams(query) })
        : fetch(`${url}?${query}`, { method }))
      if (answer.status === 204) {
        expect(operation.responses['204'] ?? operation.responses['200']).toBeDefined()
        return
      }
      expect(answer.status).toBe(200)
      const schema = schemaOf('200')
      expect(schema).toBeDefined()
      expect(schemaProblems(document, schema!, await answer.json())).toEqual([])
    })
    it(`${method} ${path} refuses as described`, async () => {
      const answer = await fetch(
        `${rig.url}/api/v1${path.replace('{name}', 'U__')}?limit=x&start=x&type=x&query=%28&group_limit=x`,
        {
          method,
        },
      )
      if (answer.status >= 400) expect(schemaProblems(document, schemaOf('default')!, await answer.json())).toEqual([])
      else expect(answer.status).toBeLessThan(300)
    })
  }

  if (!hasExamples) return
  it('the validator takes the document’s own examples, and refuses damaged ones', () => {
    let examples = 0
    for (const { operation, path } of operations) {
      const content = operation.responses['200']?.content?.['application/json']
      for (const { value } of Object.values(content?.examples ?? {})) {
        if (content?.schema === undefined) continue
        examples++
        expect([path, schemaProblems(document, content.schema, value)]).toEqual([path, []])
        expect(
          schemaProblems(document, content.schema, { ...(value as object), status: 'odd' }).length,
        ).toBeGreaterThan(0)
        expect(schemaProblems(document, content.schema, { ...(value as object), extra: 1 }).length).toBeGreaterThan(0)
      }
    }
    expect(examples).toBeGreaterThan(30)
  })
}

it.skipIf(!here)('features the edge answers for are those of Prometheus by default', () => {
  const golden = JSON.parse(readFileSync(`${folder}/features.json`, 'utf8')) as Record<string, Record<string, boolean>>
  // what the next version has besides
  golden['api'] = Object.fromEntries(
    Object.entries({ ...golden['api'], metadata_default_time_range: false }).sort(([a], [b]) => (a < b ? -1 : 1)),
  )
  const ours = features({ ...defaultApiOptions, listenAddresses: [], externalUrl: '', seed: 0 }, {})
  for (const [category, names] of Object.entries(ours)) {
    expect([category, names]).toEqual([category, golden[category]])
    expect(Object.keys(names)).toEqual(Object.keys(golden[category]!))
  }
  const merged = features({ ...defaultApiOptions, listenAddresses: [], externalUrl: '', seed: 0 }, golden)
  expect(JSON.stringify(merged)).toBe(JSON.stringify(golden))
})

describe.skipIf(!here)('our document has what Prometheus has', () => {
  for (const version of ['3.1', '3.2'] as const) {
    it(`operations and parameters of ${version}`, () => {
      const theirs = parse(readFileSync(`${folder}/openapi_${version}_golden.yaml`, 'utf8'), {
        maxAliasCount: -1,
      }) as OpenApi
      const own = documents[version]
      const { 'get /targets/overview': overview, 'get /targets/discovery': discovery, ...shared } = asked(own)
      expect([overview, discovery]).not.toContain(undefined)
      // Parameters of VictoriaMetrics that we accept too, and one of our own
      const added = {
        'get /status/tsdb': ['focusLabel', 'match[]', 'topN'],
        'get /status/runtimeinfo': ['time_zone_data'],
        'get /query_range': ['nocache'],
        'post /query_range': ['nocache'],
      }
      for (const [operation, names] of Object.entries(added))
        shared[operation] = shared[operation].filter((name) => !names.includes(name))
      // Thanos' parameter of every read
      const reads = ['query', 'query_range', 'query_cost', 'query_range_cost', 'query_exemplars', 'series', 'labels']
      const operations = ['get /label/{name}/values', ...reads.flatMap((path) => [`get /${path}`, `post /${path}`])]
      for (const operation of operations) {
        expect(shared[operation], operation).toContain('partial_response')
        shared[operation] = shared[operation].filter((name) => name !== 'partial_response')
      }
      expect(shared).toEqual(asked(theirs))
      const names = Object.keys(theirs.components.schemas).filter(
        (name) => !/^(DeleteSeries|CleanTombstones)OutputBody$/.test(name),
      )
      expect(names.filter((name) => !(name in own.components.schemas))).toEqual([])
    })
  }

  /** Parameters by method and path, those in forms too; with a star where they are needed. */
  function asked({ paths, components }: OpenApi): Record<string, string[]> {
    const out: Record<string, string[]> = {}
    for (const [path, methods] of Object.entries(paths)) {
      // Promhive's own paths have another base URL
      if ('servers' in methods) continue
      for (const [method, operation] of Object.entries(methods)) {
        const { parameters = [], requestBody } = operation as Operation & {
          requestBody?: { content: Record<string, { schema?: { $ref?: string } }> }
        }
        const form = requestBody?.content['application/x-www-form-urlencoded']?.schema?.$ref?.replace(
          '#/components/schemas/',
          '',
        )
        const schema = form === undefined ? {} : components.schemas[form]!
        out[`${method} ${path}`] = [
          ...parameters.map(({ name, required }) => name + (required === true ? '*' : '')),
          ...Object.keys(schema.properties ?? {}).map(
            (name) => name + (schema.required?.includes(name) === true ? '*' : ''),
          ),
        ]
          // this one comes with the next version
          .filter((name) => name !== 'search_expr')
          .sort()
      }
    }
    return out
  }
})
