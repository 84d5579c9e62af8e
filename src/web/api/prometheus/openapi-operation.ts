// The description of a route for the OpenAPI document, and parameters that several routes share.
import type { Route } from '../edge/routes.ts'
import { flag, integer, listOf, ref, text, type Schema } from './openapi-schemas.ts'

export type Parameter = Readonly<{
  name: string
  description: string
  schema: Schema
  example?: unknown
  required?: boolean
  /** Default: `query`. */
  in?: 'path' | 'query' | 'header'
}>

export type Operation = Readonly<{
  tag: string
  /** The operation's id in the document. For methods other than the first, the method is appended. */
  id: string
  summary: string
  description?: string
  /** If the route supports GET and POST, POST accepts them in a form too. Admin routes only accept them in the URL. */
  parameters?: readonly Parameter[]
  /**
   * `json`: JSON in the API's envelope. `nothing`: status 204. `lines`: a stream with one JSON object on each line.
   * `events`: server-sent events.
   */
  response:
    | Readonly<{ kind: 'json'; name: string; data: Schema }>
    | Readonly<{ kind: 'nothing' }>
    | Readonly<{ kind: 'lines' | 'protobuf' | 'events'; description: string }>
  /** The media types of the body, unless it is a form. */
  bodyTypes?: readonly string[]
  /** Errors are sent as plain text. */
  plainErrors?: boolean
  /** The route requires a feature that OpenAPI 3.1 can't describe. */
  needsOpenApi32?: boolean
}>

/** A route, which the document includes if it has `openapi`. */
export type ApiRoute = Route & Readonly<{ openapi?: Operation }>

/** The Unix time that examples use. */
const exampleUnixTime = 1_767_361_020

export function parameter(
  name: string,
  description: string,
  schema: Schema,
  { example, required = false }: Readonly<{ example: unknown; required?: boolean }>,
): Parameter {
  return { name, description, schema, example, required }
}

export const timeParameter = (name: string, description: string, { required = false } = {}): Parameter =>
  parameter(name, description, ref('Timestamp'), { example: exampleUnixTime, required })
export const matchParameter = (description: string, { required = false } = {}): Parameter =>
  parameter('match[]', description, listOf(text), { example: ['up{job="node"}'], required })
export const limitParameter = (noun: string): Parameter =>
  parameter('limit', `Most ${noun} in the response; 0: all.`, integer, { example: 100 })

/**
 * Describes a response of JSON in the API's envelope.
 * @param name the name of the schema of the whole response, as in Prometheus' document.
 * @param data the schema of `data`.
 */
export const json = (name: string, data: Schema): Operation['response'] => ({ kind: 'json', name, data })

export const partialResponseParameter = parameter(
  'partial_response',
  'true: if samples cannot be read, responds with the others and a warning instead of failing.',
  flag,
  { example: true },
)
