// Lists the fields of all messages between nodes, by walking their declared types with the compiler. A line has the
// route, the name on the wire, the path of a value, and one type that the value may have:
//
//   nats hive.beat message.disk?.replicas[][1] number
//
// `?` marks an optional field, `[]` the items of a list, `[1]` a position in a tuple, and `{kind=raw}` a member of a
// union.
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { API, SymbolFlags, TypeFlags } from 'typescript/sync'
import { channels, statusSubject } from '../../../protocols/bus/control.ts'
import { documentSubjects, subjects } from '../../../protocols/bus/subjects.ts'
import { documentKinds } from '../../../src/config/saved/kinds.ts'
import { peerOperations } from '../../../src/replication/peers/peer-responder.ts'
import { requestEveryone } from '../../../src/replication/peers/request-everyone.ts'
import { operations } from '../../../src/storage/shards/shared/operations.ts'
import { repairOperations } from '../../../src/storage/shards/shared/repair-operations.ts'

const node = '‹node›'

export function messageFields() {
  const served = new Set()
  requestEveryone({ bus: { subscribe: (subject) => served.add(subject) }, membership: { number: node } })
  const nameOf = {
    subjects(key) {
      const subject = subjects[key]
      return `nats ${typeof subject === 'string' ? subject : subject(...['‹hive›', node].slice(-subject.length))}`
    },
    documents: (key) => `nats ${documentSubjects('‹kind›', node)[key]}`,
    channels: (key) => served.has(statusSubject(node, channels[key])) && `nats ${statusSubject(node, channels[key])}`,
    operations(key) {
      const { name } = operations[key] ?? repairOperations[key]
      return peerOperations.has(name) && `operation ${name}`
    },
    peers: (kind) => `http ${kind}`,
  }
  const kinds = Object.values(documentKinds).map(({ subject }) => `nats ‹kind› = ${subject}`)
  return [...kinds, ...fieldsOf(fileURLToPath(new URL('./message-types.ts', import.meta.url)), nameOf)]
}

/**
 * @param file exports `messages`, whose type has groups of messages, and the parts of each message. The tsconfig.json
 * beside it lists it.
 * @param nameOf by group: returns the start of a message's lines, or false if it never leaves its node.
 */
export function fieldsOf(file, nameOf) {
  const api = new API({ cwd: import.meta.dirname })
  try {
    const [{ checker, program }] = api.createSnapshot({ openProjects: [join(file, '../tsconfig.json')] }).getProjects()
    const messages = checker.getMemberInModuleExports(
      checker.getSymbolAtLocation(program.getSourceFile(file)),
      'messages',
    )
    const walker = new TypeWalker(checker)
    return walker.fieldsOf(checker.getTypeOfSymbol(messages)).flatMap((group) =>
      walker.fieldsOf(group.type).flatMap((message) => {
        const start = nameOf[group.name](message.name)
        return start
          ? walker.fieldsOf(message.type).flatMap(({ name, type }) => walker.lines(type, `${start} ${name}`, []))
          : []
      }),
    )
  } finally {
    api.close()
  }
}

class TypeWalker {
  #checker
  #fields = new Map()

  constructor(checker) {
    this.#checker = checker
  }

  fieldsOf(type) {
    if (!this.#fields.has(type)) {
      const symbols = this.#checker.getPropertiesOfType(type)
      const types = symbols.length === 0 ? [] : this.#checker.getTypeOfSymbol(symbols)
      const fields = symbols.map(({ name, flags }, i) => ({
        name,
        type: types[i],
        isOptional: (flags & SymbolFlags.Optional) !== 0,
      }))
      this.#fields.set(type, fields)
    }
    return this.#fields.get(type)
  }

  /** @param outer the types that contain this one, to end a recursion. */
  lines(type, path, outer) {
    const checker = this.#checker
    if (type.isErrorType()) throw new Error(`the compiler cannot resolve ${path}`)
    if (outer.includes(type)) return [`${path} recursive`]
    const inner = (child, step) => this.lines(child, path + step, [...outer, type])
    if (type.isUnionType()) return type.getTypes().flatMap((member) => inner(member, this.#tagOf(member, type)))
    if (type.flags & TypeFlags.Undefined) return []
    if (type.flags & TypeFlags.BooleanLike) return [`${path} boolean`]
    if (!type.isObjectType() && !type.isIntersectionType()) return [`${path} ${checker.typeToString(type)}`]
    // Ids are numbers with a brand
    if (checker.isTypeAssignableTo(type, checker.getNumberType())) return [`${path} number`]
    // See JsonText in protocols/bus/subject.ts
    const json = type.isIntersectionType() && checker.getPropertyOfType(type, 'json')
    if (json) return inner(checker.getTypeOfSymbol(json), '(json)')
    if (checker.isArrayType(type)) return [`${path} list`, ...inner(checker.getTypeArguments(type)[0], '[]')]
    if (checker.isTupleType(type)) return checker.getTypeArguments(type).flatMap((item, i) => inner(item, `[${i}]`))
    if (checker.getPropertyOfType(type, 'BYTES_PER_ELEMENT')) return [`${path} ${type.getSymbol().name}`]
    return [
      `${path} object`,
      ...checker.getIndexInfosOfType(type).flatMap(({ valueType }) => inner(valueType, '.*')),
      ...this.fieldsOf(type).flatMap((field) => inner(field.type, `.${field.name}${field.isOptional ? '?' : ''}`)),
    ]
  }

  #tagOf(member, union) {
    const isObject = (type) => type.isObjectType() || type.isIntersectionType()
    if (!isObject(member) || union.getTypes().filter(isObject).length < 2) return ''
    const tags = this.fieldsOf(member).filter(
      ({ name, type }) => ['kind', 'step'].includes(name) && type.isStringLiteralType(),
    )
    return tags.map(({ name, type }) => `{${name}=${type.value}}`).join('')
  }
}
