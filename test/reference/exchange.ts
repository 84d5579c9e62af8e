// A request to the API with its response, and their check against the OpenAPI document.
import { Ajv2020 } from 'ajv/dist/2020.js'
import type { OpenApi } from '../support/openapi.ts'
import { read } from './markdown.ts'

export type Request = Readonly<{
  /** The method, and the path as the document has it: `GET /api/promhive/incidents/{id}`. */
  operation: string
  /** Those of the path and of the query. */
  parameters: Readonly<Record<string, string>>
  headers?: Readonly<Record<string, string>>
  body?: string
}>

/** `response` is parsed if it is JSON. `mediaType` is '' for an empty one. */
// oxlint-disable-next-line typescript/no-explicit-any -- the schemas check its shape
export type Exchange = Request & Readonly<{ status: number; mediaType: string; response: any }>

export const examplesFile = 'test/reference/examples.json'
export const recordedExamples = (): Exchange[] => JSON.parse(read(examplesFile))

export function partsOf({ operation, parameters }: Request): { method: string; path: string; query: string[][] } {
  const [method, template] = operation.split(' ') as [string, string]
  return {
    method,
    path: template.replace(/\{(\w+)\}/g, (_, name: string) => parameters[name]!),
    query: Object.entries(parameters).filter(([name]) => !template.includes(`{${name}}`)),
  }
}

export async function send(url: string, request: Request): Promise<Exchange> {
  const { method, path, query } = partsOf(request)
  const { headers, body } = request
  const received = await fetch(`${url}${path}?${new URLSearchParams(query)}`, { method, headers, body })

  const text = await received.text()
  const mediaType = text === '' ? '' : received.headers.get('content-type')!.split(';')[0]!
  const response = mediaType === 'application/json' ? JSON.parse(text) : text
  return { ...request, status: received.status, mediaType, response }
}

/** Says where the exchanges differ from the document. */
export function violations(document: OpenApi, exchanges: readonly Exchange[]): string[] {
  const ajv = new Ajv2020({ strict: false, validateFormats: false, inlineRefs: false, code: { optimize: false } })
  ajv.addSchema(document, 'openapi')

  function problemsOf({ operation, parameters, status, mediaType, response }: Exchange): string[] {
    const [method, fullPath] = operation.toLowerCase().split(' ') as [string, string]
    const path = fullPath in document.paths ? fullPath : fullPath.replace('/api/v1', '')
    const described = document.paths[path]?.[method]
    if (described === undefined) return ['the operation is not described']

    const unknown = Object.keys(parameters).filter((name) => !described.parameters?.some((one) => one.name === name))
    if (unknown.length > 0) return unknown.map((name) => `the parameter ${name} is not described`)

    const outcome = status === 200 ? '200' : 'default'
    const mediaTypes = Object.keys(described.responses[outcome]!.content ?? {})
    if (mediaType === '' && mediaTypes.length === 0) return []
    if (!mediaTypes.includes(mediaType)) return [`the media type "${mediaType}" is not described`]

    const keys = ['paths', path, method, 'responses', outcome, 'content', mediaType, 'schema']
    const pointer = keys.map((key) => encodeURIComponent(key.replaceAll('/', '~1'))).join('/')
    if (ajv.validate(`openapi#/${pointer}`, response)) return []
    return ajv.errors!.map(
      ({ instancePath, message, params }) => `${instancePath} ${message} ${JSON.stringify(params)}`,
    )
  }

  return exchanges.flatMap((exchange) => problemsOf(exchange).map((problem) => `${exchange.operation}: ${problem}`))
}
