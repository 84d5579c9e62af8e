// The OpenAPI document: Prometheus' paths from the descriptions of their routes, and then Promhive's own.
import type { ApiRoute, Operation } from '../openapi-operation.ts'
import { envelope, sharedSchemas, ref, text, type Schema } from '../openapi-schemas.ts'
import { ownPaths, ownTags } from './own-paths.ts'
import ownSchemas from './own-schemas.json' with { type: 'json' }
import { formOf, parameterOf } from './parameters.ts'

export type OpenApiVersion = '3.1.0' | '3.2.0'

const tags: readonly (readonly [name: string, summary: string, description: string])[] = [
  ['query', 'Query', 'Evaluate, format and parse PromQL.'],
  ['metadata', 'Metadata', 'Type, unit and help of metrics, and search for their names.'],
  ['labels', 'Labels', 'Label names and their values.'],
  ['series', 'Series', 'Label sets of series.'],
  ['targets', 'Targets', 'Targets and scrape pools.'],
  ['rules', 'Rules', 'Recording and alerting rules.'],
  ['alerts', 'Alerts', 'Alerts, and the Alertmanagers they go to.'],
  ['status', 'Status', 'How the server was started and how it does.'],
  ['admin', 'Admin', 'Deleting and snapshots. Needs --web.enable-admin-api.'],
  ['features', 'Features', 'What this server can do.'],
  ['remote', 'Remote storage', 'Remote read and write.'],
  ['otlp', 'OTLP', 'Metrics of OpenTelemetry.'],
  ['notifications', 'Notifications', 'What users of the server should know.'],
  ...ownTags,
]

const prefix = '/api/v1'

/**
 * @param version the version of OpenAPI.
 * @param release the version of the server.
 */
export function documentOf(
  version: OpenApiVersion,
  serverUrl: string,
  release: string,
  routes: readonly ApiRoute[],
): Schema {
  // The schemas of JSON responses and of forms, by name, which the loop collects for `components`
  const bodies: Record<string, Schema> = {}
  const forms: Record<string, Schema> = {}
  const paths: Record<string, Record<string, Schema>> = {}
  for (const { openapi, path, methods } of routes) {
    if (openapi === undefined) continue
    if (openapi.needsOpenApi32 === true && version !== '3.2.0') continue

    if (openapi.response.kind === 'json') bodies[openapi.response.name] = envelope(openapi.response.data)
    // `/api/v1/label/:name/values` becomes `/label/{name}/values`
    const pathTemplate = path.slice(prefix.length).replace(/:([a-z]+)/g, '{$1}')
    paths[pathTemplate] = Object.fromEntries(
      methods.map((method) => [method.toLowerCase(), operationOf(openapi, methods, method, forms)]),
    )
  }

  return {
    openapi: version,
    info: {
      title: 'Prometheus API of Promhive',
      description:
        'Queries, metadata, status and administration of a Promhive server, which answers as Prometheus does.',
      version: release,
    },
    servers: [{ url: serverUrl + prefix }],
    tags: tags.map(([name, summary, description]) => ({ name, ...(version === '3.2.0' && { summary }), description })),
    paths: { ...paths, ...ownPaths(serverUrl) },
    components: { schemas: { ...sharedSchemas, ...bodies, ...forms, ...ownSchemas } },
  }
}

/**
 * Describes one method of a route. If a route has both GET and POST, the POST takes the parameters as a form, whose
 * schema is added to `forms`.
 */
function operationOf(
  operation: Operation,
  methods: readonly string[],
  method: string,
  forms: Record<string, Schema>,
): Schema {
  const { tag, id, summary, description, parameters = [], bodyTypes } = operation
  const isForm = method === 'POST' && methods.includes('GET')
  const urlParameters = isForm ? parameters.filter((parameter) => parameter.in === 'path') : parameters
  let requestBody: Schema | null = null
  if (isForm) {
    const name = `${pascalCase(id)}PostInputBody`
    forms[name] = formOf(parameters)
    requestBody = { required: true, content: { 'application/x-www-form-urlencoded': { schema: ref(name) } } }
  } else if (bodyTypes !== undefined) {
    const schema = { type: 'string', format: 'binary' }
    requestBody = { required: true, content: Object.fromEntries(bodyTypes.map((type) => [type, { schema }])) }
  }

  return {
    tags: [tag],
    summary,
    ...(description !== undefined && { description }),
    operationId: method === methods[0] ? id : `${id}-${method.toLowerCase()}`,
    ...(urlParameters.length > 0 && { parameters: urlParameters.map(parameterOf) }),
    ...(requestBody !== null && { requestBody }),
    responses: responsesOf(operation),
  }
}

/** `query-range` becomes `QueryRange`. */
const pascalCase = (id: string): string => id.replace(/(?:^|-)([a-z])/g, (_, letter: string) => letter.toUpperCase())

function responsesOf({ response, plainErrors = false }: Operation): Schema {
  const failure = plainErrors
    ? { description: 'Refused or failed.', content: { 'text/plain': { schema: text } } }
    : { description: 'Refused or failed.', content: { 'application/json': { schema: ref('Error') } } }
  switch (response.kind) {
    case 'json':
      return {
        '200': { description: 'Done.', content: { 'application/json': { schema: ref(response.name) } } },
        default: failure,
      }
    case 'nothing':
      return { '204': { description: 'Done.' }, default: failure }
    case 'lines':
      return {
        '200': { description: response.description, content: { 'application/x-ndjson': { schema: text } } },
        default: failure,
      }
    case 'protobuf':
      return {
        '200': {
          description: response.description,
          content: { 'application/x-protobuf': { schema: { type: 'string', format: 'binary' } } },
        },
        default: failure,
      }
    case 'events': {
      const data = { type: 'string', contentMediaType: 'application/json', contentSchema: ref('Notification') }
      const itemSchema = { type: 'object', properties: { data }, required: ['data'], additionalProperties: false }
      return {
        '200': { description: response.description, content: { 'text/event-stream': { itemSchema } } },
        default: failure,
      }
    }
  }
}
