// Promhive's own part of the OpenAPI document.
//
// A topic is a group of related paths, and becomes a tag of the document.
import { integer, record, ref, text, type Schema } from '../openapi-schemas.ts'
import { addedTargets } from './added-targets-topic.ts'
import { alertmanager, blindSpots, incidents } from './alerting-topics.ts'
import { annotations } from './annotations-topic.ts'
import { availability } from './availability-topic.ts'
import { dashboards, savedRules } from './document-topics.ts'
import { maintenance } from './maintenance-topic.ts'
import { backups, hive, status, targetsAndRules } from './operating-topics.ts'
import { anyOf, type ApiTopic, type Content, type OwnOperation } from './own-operation.ts'
import { formOf, parameterOf } from './parameters.ts'
import { backtests, cardinality, diskSpace, queries, trial } from './query-topics.ts'
import { statusPage } from './status-page-topic.ts'

export const ownTopics: readonly ApiTopic[] = [
  status,
  hive,
  backups,
  targetsAndRules,
  addedTargets,
  queries,
  cardinality,
  diskSpace,
  backtests,
  incidents,
  availability,
  maintenance,
  statusPage,
  blindSpots,
  alertmanager,
  savedRules,
  dashboards,
  annotations,
  trial,
]

const identifierOf = (words: string): string => words.toLowerCase().replace(/\W+/g, '-')
const tagOf = ({ title }: ApiTopic): string => identifierOf(`promhive ${title}`)

export const ownTags = ownTopics.map((topic) => [tagOf(topic), topic.title, topic.description] as const)

/** Writes `:name` as `{name}`. */
export const templateOf = (path: string): string => path.replace(/:(\w+)/g, '{$1}')

/** An Alertmanager reports errors as a JSON string or with a code, and the paths for saved rules as plain text. */
const failure: Content = {
  'application/json': anyOf(ref('Error'), text, record({ code: integer, message: text })),
  'text/plain': text,
}

/** The document's base URL ends in /api/v1, as in Prometheus. These paths are not below it, so each sets `servers`. */
export function ownPaths(serverUrl: string): Record<string, Schema> {
  const paths: Record<string, Record<string, unknown>> = {}
  for (const topic of ownTopics) {
    for (const operation of topic.operations) {
      const template = templateOf(operation.path)
      paths[template] ??= { servers: [{ url: serverUrl }] }
      const pathItem = paths[template]
      for (const method of operation.methods) pathItem[method.toLowerCase()] = operationOf(topic, operation, method)
    }
  }
  return paths
}

/** The description, followed by the right and the flag that a request needs. */
export function fullDescription({ description = '', right, needs }: OwnOperation): string {
  const access = right === 'login' ? 'a known caller' : `the right \`${right}\``
  const flag = needs === undefined ? '' : ` and \`${needs}\``
  return `${description} Needs ${access}${flag}.`.trim()
}

function operationOf(topic: ApiTopic, operation: OwnOperation, method: string): Schema {
  const { methods, path, summary, parameters = [], response } = operation
  // If a path has both GET and POST, the POST takes the parameters as a form
  const isForm = method === 'POST' && methods.includes('GET')
  const body = isForm ? { 'application/x-www-form-urlencoded': formOf(parameters) } : operation.body

  return {
    tags: [tagOf(topic)],
    summary,
    description: fullDescription(operation),
    operationId: identifierOf(method + path),
    ...(!isForm && parameters.length > 0 && { parameters: parameters.map(parameterOf) }),
    ...(body !== undefined && { requestBody: { required: true, content: contentOf(body) } }),
    responses: {
      '200': { description: 'Done.', content: contentOf(response) },
      default: { description: 'Refused or failed.', content: contentOf(failure) },
    },
  }
}

function contentOf(content: Content): Schema {
  return Object.fromEntries(Object.entries(content).map(([type, schema]) => [type, { schema }]))
}
