// The names that a TypeScript module exports, with the public members of its classes and types, also inherited ones:
// `Gauge`, `Gauge.set`.
import { readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { parseAst } from 'rolldown/parseAst'

const modules = new Map()

/** The declarations of a file by local name, and for each imported or exported name where it comes from. */
function moduleOf(path) {
  if (modules.has(path)) return modules.get(path)
  const module = { path, declared: new Map(), imported: new Map(), exported: new Map(), stars: [] }
  modules.set(path, module)
  for (const statement of parseAst(readFileSync(path, 'utf8'), { lang: 'ts' }).body) {
    const from = statement.source?.value.startsWith('.') ? join(dirname(path), statement.source.value) : null
    if (statement.type === 'ExportAllDeclaration' && from !== null) module.stars.push(from)
    for (const { local, imported, exported } of statement.specifiers ?? []) {
      if (exported !== undefined) module.exported.set(exported.name, { path: from ?? path, name: local.name })
      else if (imported !== undefined && from !== null)
        module.imported.set(local.name, { path: from, name: imported.name })
    }
    const declaration = statement.declaration ?? statement
    for (const node of declaration.declarations ?? [declaration]) {
      const name = node.id?.name
      if (name === undefined) continue
      module.declared.set(name, [...(module.declared.get(name) ?? []), node])
      if (statement.type === 'ExportNamedDeclaration') module.exported.set(name, { path, name })
    }
  }
  return module
}

function membersOfName(module, name) {
  if (module.declared.has(name)) return module.declared.get(name).flatMap((node) => membersOf(module, node))
  const origin = module.imported.get(name) ?? module.exported.get(name)
  return origin === undefined || origin.path === module.path ? [] : membersOfName(moduleOf(origin.path), origin.name)
}

function membersOf(module, node) {
  const named = (members) =>
    members
      .filter(
        ({ key, kind, accessibility = null }) =>
          key?.type === 'Identifier' && kind !== 'constructor' && accessibility === null,
      )
      .map(({ key }) => key.name)
  switch (node.type) {
    case 'ClassDeclaration':
      return [...named(node.body.body), ...membersOfName(module, node.superClass?.name)]
    case 'TSInterfaceDeclaration':
      return [
        ...named(node.body.body),
        ...node.extends.flatMap(({ expression }) => membersOfName(module, expression.name)),
      ]
    case 'TSModuleDeclaration':
      return node.body.body.map((statement) => (statement.declaration ?? statement).id.name)
    case 'TSTypeAliasDeclaration':
      return membersOf(module, node.typeAnnotation)
    case 'TSTypeLiteral':
      return named(node.members)
    case 'TSIntersectionType':
      return node.types.flatMap((type) => membersOf(module, type))
    case 'TSTypeReference':
      return /^(Readonly|Partial|Required)$/.test(node.typeName.name)
        ? membersOf(module, node.typeArguments.params[0])
        : membersOfName(module, node.typeName.name)
    default:
      return []
  }
}

export function exportedNames(path) {
  const { exported, stars } = moduleOf(path)
  const own = [...exported].flatMap(([name, origin]) => [
    name,
    ...membersOfName(moduleOf(origin.path), origin.name).map((member) => `${name}.${member}`),
  ])
  return [...own, ...stars.flatMap(exportedNames)]
}
