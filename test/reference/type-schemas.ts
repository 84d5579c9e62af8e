// Turns the types of protocols/http/ into JSON Schema, so that the OpenAPI document says what the compiler checks.
// The libraries for this job need the compiler API of TypeScript 5, which version 7 does not have.
import { join } from 'node:path'
import { API, SymbolFlags, TypeFlags, type Checker, type Project, type Type } from 'typescript/sync'
import type { Schema } from '../../src/web/api/prometheus/openapi-schemas.ts'
import { schemaPrefix, typeNamed } from '../../src/web/api/prometheus/openapi/own-operation.ts'
import { ownTopics } from '../../src/web/api/prometheus/openapi/own-paths.ts'
import { root } from '../tidy/source.ts'
import type { Files } from './markdown.ts'

export function schemasFile(): Files {
  const compiler = new API({ cwd: root })
  try {
    const snapshot = compiler.createSnapshot({ openProjects: [join(import.meta.dirname, 'protocol-types.json')] })
    const converter = new Converter(snapshot.getProjects()[0]!)

    const references = JSON.stringify(ownTopics).matchAll(new RegExp(`schemas/${schemaPrefix}(\\w+)`, 'g'))
    const schemas = converter.schemasFor(Array.from(references, ([, name]) => name!))
    return { 'src/web/api/prometheus/openapi/own-schemas.json': `${JSON.stringify(schemas, null, 2)}\n` }
  } finally {
    compiler.close()
  }
}

class Converter {
  readonly #checker: Checker
  /** The exported types. */
  readonly #names = new Map<Type, string>()
  readonly #needed = new Set<Type>()

  constructor({ program, checker }: Project) {
    this.#checker = checker

    const paths = program.getSourceFileNames().filter((path) => path.includes('/protocols/http/'))
    for (const path of paths.sort()) {
      const exported = checker.getExportsOfModule(checker.getSymbolAtLocation(program.getSourceFile(path)!)!)
      for (const symbol of exported.filter(({ flags }) => flags & SymbolFlags.TypeAlias))
        this.#names.set(checker.getDeclaredTypeOfSymbol(symbol), symbol.name)
    }
  }

  /** The schemas of these types, and of those to which they refer. */
  schemasFor(names: readonly string[]): Record<string, Schema> {
    for (const name of names) {
      const type = this.#names.keys().find((one) => this.#names.get(one) === name)
      if (type === undefined) throw new Error(`protocols/http/ exports no type ${name}`)
      this.#needed.add(type)
    }

    const schemas: Record<string, Schema> = {}
    // The set grows during this loop
    for (const type of this.#needed) {
      const name = schemaPrefix + this.#names.get(type)!
      if (name in schemas) throw new Error(`two types would be named ${name}`)
      schemas[name] = this.#definitionOf(type)
    }
    return schemas
  }

  #schemaOf(type: Type): Schema {
    const name = this.#names.get(type)
    if (name === undefined) return this.#definitionOf(type)

    this.#needed.add(type)
    return typeNamed(name)
  }

  #definitionOf(type: Type): Schema {
    const { flags } = type
    if (flags & TypeFlags.Unknown) return {}
    if (flags & TypeFlags.Null) return { type: 'null' }
    if (flags & TypeFlags.BooleanLike) return { type: 'boolean' }
    if (flags & TypeFlags.NumberLike) return { type: 'number' }
    if (flags & TypeFlags.StringLiteral) return { type: 'string', enum: [type.value] }
    if (flags & TypeFlags.StringLike) return { type: 'string' }
    if (flags & TypeFlags.Union) return this.#unionOf(type.getTypes())
    if (this.#checker.isArrayLikeType(type)) return this.#listOf(type)
    if (flags & (TypeFlags.Object | TypeFlags.Intersection)) return this.#objectOf(type)
    throw new Error(`the type ${this.#checker.typeToString(type)} has no JSON Schema`)
  }

  #unionOf(members: readonly Type[]): Schema {
    const words = members.filter(({ flags }) => flags & TypeFlags.StringLiteral).map(({ value }) => value)
    const others = members.filter(({ flags }) => !(flags & (TypeFlags.StringLiteral | TypeFlags.Undefined)))
    const schemas = others.map((member) => this.#schemaOf(member))
    if (words.length > 0) schemas.push({ type: 'string', enum: words })

    // `true` and `false` are two members with the same schema
    const distinct = [...new Map(schemas.map((schema) => [JSON.stringify(schema), schema])).values()]
    return distinct.length === 1 ? distinct[0]! : { anyOf: distinct }
  }

  #listOf(type: Type): Schema {
    const items = this.#checker.getTypeArguments(type).map((item) => this.#schemaOf(item))
    if (this.#checker.isArrayType(type)) return { type: 'array', items: items[0] }
    return { type: 'array', prefixItems: items, minItems: items.length, maxItems: items.length }
  }

  #objectOf(type: Type): Schema {
    const properties: Record<string, Schema> = {}
    const required: string[] = []
    for (const field of this.#checker.getPropertiesOfType(type)) {
      const fieldType = this.#checker.getTypeOfSymbol(field)!
      const description = field.getDocumentationComment(this.#checker).replace(/\s+/g, ' ').trim()
      properties[field.name] = { ...this.#schemaOf(fieldType), ...(description !== '' && { description }) }

      const mayBeUndefined = fieldType.getTypes()?.some(({ flags }) => flags & TypeFlags.Undefined)
      if (!(field.flags & SymbolFlags.Optional) && !mayBeUndefined) required.push(field.name)
    }

    const [index] = this.#checker.getIndexInfosOfType(type)
    return {
      type: 'object',
      ...(Object.keys(properties).length > 0 && { properties }),
      ...(required.length > 0 && { required }),
      additionalProperties: index === undefined ? false : this.#schemaOf(index.valueType),
    }
  }
}
