// Parameters as OpenAPI writes them: one by one, or as the fields of a form.
import type { Parameter } from '../openapi-operation.ts'
import type { Schema } from '../openapi-schemas.ts'

export function parameterOf({
  name,
  description,
  schema,
  example,
  required = false,
  in: location = 'query',
}: Parameter): Schema {
  return {
    name,
    in: location,
    description,
    required,
    // `explode` means that a list is sent by repeating the parameter
    ...(location === 'query' && { explode: schema['type'] === 'array' }),
    schema,
    ...(example !== undefined && { examples: { example: { value: example } } }),
  }
}

/** OpenAPI's tools may ignore the fields beside a `$ref`, so a reference is wrapped before it gets a description. */
function describedField({ description, schema }: Parameter): Schema {
  return '$ref' in schema ? { allOf: [schema], description } : { ...schema, description }
}

export function formOf(parameters: readonly Parameter[]): Schema {
  const required = parameters.filter((parameter) => parameter.required === true).map(({ name }) => name)
  return {
    type: 'object',
    properties: Object.fromEntries(parameters.map((parameter) => [parameter.name, describedField(parameter)])),
    ...(required.length > 0 && { required }),
    additionalProperties: false,
  }
}
