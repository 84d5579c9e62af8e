// How Promhive's own paths are described, for the OpenAPI document and for docs/reference/api.md. The descriptions are
// not beside their routes, so that they take no memory until somebody asks for the document.
import type { Route } from '../../edge/routes.ts'
import type { Parameter } from '../openapi-operation.ts'
import { envelope, ref, text, type Schema } from '../openapi-schemas.ts'

/** Schemas by media type. */
export type Content = Readonly<Record<string, Schema>>

export type OwnOperation = Pick<Route, 'methods' | 'path' | 'right'> &
  Readonly<{
    summary: string
    /** Markdown. */
    description?: string
    /** A flag without which the request is refused. */
    needs?: string
    parameters?: readonly Parameter[]
    body?: Content
    /** The response with status 200. */
    response: Content
  }>

export type ApiTopic = Readonly<{
  title: string
  /** Markdown. */
  description: string
  /** The page below docs/ that explains the topic. */
  guide: string
  operations: readonly OwnOperation[]
}>

export const adminApi = '--web.enable-admin-api'
export const configApi = '--web.enable-config-api'

/** Keeps the names of our schemas apart from Prometheus'. */
export const schemaPrefix = 'Promhive'

/** A type that protocols/http/ exports. `npm run reference` writes its schema to own-schemas.json. */
export const typeNamed = (name: string): Schema => ref(schemaPrefix + name)

export const time = ref('Timestamp')
export const number: Schema = { type: 'number' }
export const nothing: Schema = { type: 'null' }
export const anyOf = (...schemas: readonly Schema[]): Schema => ({ anyOf: schemas })

/** JSON without an envelope. */
export const bareJson = (schema: Schema): Content => ({ 'application/json': schema })
/** JSON in the envelope of /api/v1. */
export const data = (schema: Schema): Content => bareJson(envelope(schema))

/** An optional parameter in the URL or the form. */
export function optional(name: string, description: string, schema: Schema = text): Parameter {
  return { name, description, schema }
}

export function required(name: string, description: string, schema: Schema = text): Parameter {
  return { name, description, schema, required: true }
}

export const inPath = (name: string, description: string): Parameter => ({ ...required(name, description), in: 'path' })
export const header = (name: string, description: string): Parameter => ({
  ...optional(name, description),
  in: 'header',
})
