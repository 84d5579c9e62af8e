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
    // for lists, the parameter is repeated
    ...(location === 'query' && { explode: schema['type'] === 'array' }),
    schema,
    ...(example !== undefined && { examples: { example: { value: example } } }),
  }
}

export function formOf(parameters: readonly Parameter[]): Schema {
  const required = parameters.filter((parameter) => parameter.required === true).map(({ name }) => name)
  return {
    type: 'object',
    properties: Object.fromEntries(
      parameters.map(({ name, description, schema }) => [
        name,
        '$ref' in schema ? { allOf: [schema], description } : { ...schema, description },
      ]),
    ),
    ...(required.length > 0 && { required }),
    additionalProperties: false,
  }
}
