// Who may import whom. ARCHITECTURE.md orders the folders, and the imports.yml of a folder has its finer rules.
import { existsSync, readFileSync } from 'node:fs'
import { join, posix } from 'node:path'
import { expect, it } from 'vitest'
import { parse } from 'yaml'
import { root, sourceFiles } from './source.ts'

const read = (path: string): string => readFileSync(join(root, path), 'utf8')

/** From the lowest to the highest. */
const layers = Array.from(
  read('ARCHITECTURE.md')
    .split('## Code map')[1]
    .split('\n## ')[0]
    .matchAll(/^\| `([\w/-]+)\/` \|/gm),
  ([, folder]) => folder,
)

/** What each part may import besides itself. A list in imports.yml may include another one. */
const allowed = new Map<string, string[]>(
  layers
    .filter((folder) => existsSync(join(root, folder, 'imports.yml')))
    .flatMap((folder) =>
      Object.entries(parse(read(`${folder}/imports.yml`))).map(([part, paths]) => [
        posix.join(folder, part),
        paths.flat(),
      ]),
    ),
)
const parts = [...allowed.keys()].sort((a, b) => b.length - a.length)
const within = (path: string, folder: string): boolean => path === folder || path.startsWith(`${folder}/`)

/** [file, imported] for every relative import; `from '…'`, `import '…'` and `import('…')` count alike. */
function relativeImports(): [string, string][] {
  const found: [string, string][] = []
  for (const { path, text } of sourceFiles()) {
    for (const match of text.matchAll(/(?:from|import)\s*\(?\s*'(\.[^']+)'/g))
      found.push([path, posix.join(posix.dirname(path), match[1]!)])
  }
  // A file of a package is no part of the project, even if it is imported by its path
  return found.filter(([, imported]) => !within(imported, 'node_modules'))
}

it('a folder imports only the folders above it in the code map of ARCHITECTURE.md', () => {
  const layerOf = (path) => layers.findIndex((folder) => within(path, folder))
  const unlisted = sourceFiles().filter(
    ({ path }) => path.includes('/') && layerOf(path) < 0 && !within(path, 'examples'),
  )
  expect(unlisted.map(({ path }) => path)).toEqual([])

  const imports = relativeImports().filter(([path]) => layerOf(path) >= 0)
  expect(imports.length).toBeGreaterThan(300) // an empty scan proves nothing
  const broken = imports.filter(([path, imported]) => layerOf(imported) > layerOf(path))
  expect(broken.map(([path, imported]) => `${path} imports ${imported}`)).toEqual([])
})

it('a part imports only what the imports.yml of its folder allows', () => {
  const broken = relativeImports().filter(([path, imported]) => {
    const part = parts.find((one) => within(path, one))
    // In a folder with rules, a new part must get its own
    if (part === undefined)
      return parts.some((one) => layers.some((folder) => within(one, folder) && within(path, folder)))
    return ![part, ...allowed.get(part)].some((folder) => within(imported, folder))
  })
  expect(broken.map(([path, imported]) => `${path} imports ${imported}`)).toEqual([])
})

it('the rules name only paths that exist', () => {
  const named = [...allowed].flat(2)
  expect(named.length).toBeGreaterThan(100)
  expect(named.filter((path) => !existsSync(join(root, path)))).toEqual([])
})

it('the two threads of the storage import only what is in its shared folder from each other', () => {
  const side = (path: string) => /^src\/storage\/shards\/(main|worker|shared)\//.exec(path)?.[1]
  const inside = relativeImports().filter(([path, imported]) => side(path) && side(imported))
  expect(inside.length).toBeGreaterThan(50)
  expect(inside.filter(([path, imported]) => side(imported) !== 'shared' && side(imported) !== side(path))).toEqual([])
})

it('only the composition root names adapters', () => {
  const isAdapter = (path) => /^(src\/core\/ports|src\/config|cluster)\/(node|simulated|embedded|nats)\//.test(path)
  const broken = relativeImports().filter(
    ([path, imported]) =>
      isAdapter(imported) &&
      !['test', 'scripts', 'src/cli', 'src/server', 'src/simulation', 'src/library'].some((folder) =>
        within(path, folder),
      ) &&
      // Only an encoding, which the check for newer formats reads
      imported !== 'cluster/embedded/log-format.ts' &&
      // Files that come with the program are as constant as its code
      imported !== 'src/core/ports/node/files/shipped-files.ts' &&
      // Tools read the log of a single server from its files
      path !== 'src/storage/offline/head.ts' &&
      // A backtest runs an Alertmanager on a simulated clock
      !within(path, 'src/analysis/backtest') &&
      // Adapters themselves: they open the listeners of HTTP, and connect the libraries for logins
      !['src/web/api/edge/server.ts', 'src/web/login'].some((adapter) => within(path, adapter)) &&
      !isAdapter(path),
  )
  expect(broken.map(([path, imported]) => `${path} imports ${imported}`)).toEqual([])
})

it('a node that is alone does not load NATS', () => {
  const hive = ['cluster/nats', 'src/server/hive/join.ts', 'src/server/hive/open.ts', 'src/server/hive/managed']
  const broken = sourceFiles().flatMap(({ path, text }) =>
    ['cluster/nats', 'src/server/hive', 'src/cli/hive', 'src/cli/join', 'scripts/package', 'test'].some((folder) =>
      within(path, folder),
    )
      ? []
      : Array.from(text.matchAll(/^(?:import|export) (?!type\b)[^;'(]*'(\.[^']+)'/gm), ([, to]) =>
          posix.join(posix.dirname(path), to!),
        )
          .filter((to) => hive.some((folder) => within(to, folder)))
          .map((to) => `${path} imports ${to}: it must do so only when it is asked to be in a hive, by import()`),
  )
  expect(broken).toEqual([])
})

it('no file is imported by nothing', () => {
  // what tests alone import is not part of the program, except for simulations
  const isForTests = (path: string): boolean => /^test\/|\/simulated\//.test(path)
  const program = relativeImports().filter(([path, to]) => !within(path, 'test') || isForTests(to))
  const imported = new Set(program.map(([, to]) => to))
  const entries = [
    /^src\/cli\/(promhive\.[jt]s|[a-z]+\/main\.ts|tool\/.*)$/,
    /^src\/(server\/worker|core\/ports\/node\/thread|library\/[a-z-]+)\.ts$/,
    /^src\/web\/ui\/(main|pages\/[a-z-]+)\.tsx$/,
    /^scripts\/([a-z]+\/main\.[jt]s|build\/packed-manifest\.js)$/,
    /^test\/support\/(runner\/summary-reporter|setup|showcase\/pictures)\.ts$/,
    /^test\/(tidy\/format|(reference|release|mutations)\/main|mutations\/runner|.*\.test)\.ts$/,
    /^test\/compatibility\/stored-data\/record\.ts$/,
    /^vitest\.config\.ts$|\.d\.ts$/,
  ]
  const urls = sourceFiles().flatMap(({ path, text }) =>
    Array.from(text.matchAll(/new URL\('(\.[^']+)'/g), (match) => posix.join(posix.dirname(path), match[1]!)),
  )
  const dead = sourceFiles().filter(
    ({ path }) => !imported.has(path) && !entries.some((entry) => entry.test(path)) && !urls.includes(path),
  )
  expect(dead.map(({ path }) => path)).toEqual([])
})

it('no files import each other in a circle', () => {
  const imports = Map.groupBy(relativeImports(), ([path]) => path)
  const state = new Map()
  const circles = []
  const visit = (path, way) => {
    if (state.get(path) === 'done') return
    if (state.get(path) === 'open') {
      circles.push([...way.slice(way.indexOf(path)), path].join(' → '))
      return
    }
    state.set(path, 'open')
    for (const [, imported] of imports.get(path) ?? []) visit(imported, [...way, path])
    state.set(path, 'done')
  }
  for (const path of imports.keys()) if (!within(path, 'test')) visit(path, [])
  expect(circles).toEqual([])
})
