// Who may import whom. What is not listed is forbidden; a folder imports itself freely.
import { readFileSync } from 'node:fs'
import { join, posix } from 'node:path'
import { expect, it } from 'vitest'
import { root, sourceFiles } from './source.ts'

/** What the parts that store, read and send samples are built from. */
const belowStorage = [
  'src/base', 'src/model', 'src/kernels', 'src/ports', 'src/promql', 'src/tsdb', 'src/relabel', 'src/rules', 'src/schema', 'src/cloud',
  'src/config', 'src/pairs', 'protocols', 'cluster/ports.ts', 'cluster/messaging.ts', 'cluster/read-failure.ts', 'cluster/placement',
] // prettier-ignore
const services = ['src/storage', 'src/query', 'src/remote-write', 'src/write-receiver', 'src/history', 'src/retention']

const allowed: Readonly<Record<string, readonly string[]>> = {
  'src/base': [],
  'src/model': ['src/base'],
  'src/kernels': ['src/base'],
  'src/ports': ['src/base', 'src/model'],
  'src/documents': ['src/base', 'src/ports', 'protocols/http', 'protocols/bus/document-messages.ts'],
  'src/yaml': ['src/base'],
  'src/schema': ['src/base', 'src/model', 'src/yaml'],
  'src/cloud': ['src/base', 'src/model', 'src/ports'],
  'src/promql': ['src/base', 'src/model', 'src/kernels'],
  'src/pairs': ['src/base', 'src/model', 'protocols'],
  'src/tsdb': [
    'src/base',
    'src/pairs/series-state.ts',
    'src/model',
    'src/kernels',
    'src/ports',
    'protocols/msgpack.ts',
  ],
  'src/history': [
    'src/base',
    'src/model',
    'src/kernels',
    'src/ports',
    'src/tsdb',
    'src/schema',
    'src/cloud',
    'src/config',
    'protocols/http',
    'protocols/bus/history-messages.ts',
  ],
  'src/write-receiver': ['src/base', 'src/pairs', 'src/model', 'protocols'],
  'src/storage': belowStorage,
  'src/query': [...belowStorage, 'src/storage', 'src/notifier/payload.ts'],
  'src/remote-write': [...belowStorage, 'src/storage/shared'],
  'src/history/service': [...belowStorage, 'src/storage/shared', 'src/storage/main', 'src/query', 'src/history'],
  'src/retention': [...belowStorage, 'src/storage', 'src/history/blocks/remove.ts', 'src/history/coverage.ts'],
  'src/replication': [
    ...belowStorage,
    ...services,
    'src/documents',
    'actors/membership',
    'actors/runtime',
    'src/api/prometheus/target-selection.ts',
  ],
  'src/data-directory': [...belowStorage, ...services, 'src/replication', 'cluster/embedded/log-format.ts'],
  'src/ruler': [
    'src/base', 'src/model', 'src/ports', 'src/promql', 'src/rules', 'src/alerting', 'src/config', 'src/documents', 'src/yaml', 'src/schema',
    'src/api/prometheus', 'protocols', 'cluster/shared-state', 'actors/membership',
  ], // prettier-ignore
  'src/access': ['src/base', 'src/model', 'src/ports', 'src/schema', 'src/config', 'src/api/edge'],
  'src/backtest': [...belowStorage, 'src/template', 'src/notifier', 'src/alerting', 'actors'],
  'src/trial': [...belowStorage, 'src/storage/shared', 'src/query', 'src/api', 'src/alerting', 'src/dashboards'],
  'src/config/version-changes': ['src/model', 'src/promql', 'src/yaml'],
  'src/simulation': ['src', 'protocols', 'cluster', 'actors'],
  'src/relabel': ['src/base', 'src/model'],
  'src/template': ['src/base', 'src/model'],
  // a mechanism's file has its section of the configuration, too
  'src/discovery': ['src/base', 'src/model', 'src/ports', 'src/yaml', 'src/schema', 'src/cloud'],
  'src/scrape': ['src/base', 'src/model', 'src/ports', 'src/relabel', 'protocols/exposition'],
  'src/rules': [
    'src/base',
    'src/model',
    'src/promql',
    'src/template',
    'protocols/bus',
    'protocols/http/value-label.ts',
    'protocols/http/similar-names.ts',
  ],
  'src/notifier': ['src/base', 'src/model', 'src/ports', 'src/template'],
  'src/alerting': ['src/base', 'src/model', 'src/ports', 'src/template', 'protocols'],
  // what is configured is what they send with
  'src/alerting/receivers': [
    'src/base',
    'src/model',
    'src/yaml',
    'src/ports',
    'src/template',
    'src/schema',
    'src/cloud',
    'src/alerting',
  ],
  'src/incidents': [
    'src/base',
    'src/model',
    'src/ports',
    'src/template',
    'src/rules',
    'src/alerting',
    'protocols',
    'cluster/shared-state',
  ],
  'src/dashboards': ['src/base', 'src/ports', 'src/documents', 'src/yaml', 'protocols/http'],
  'src/tracing': ['src/base', 'src/model', 'src/ports', 'src/config', 'protocols/otlp'],
  'src/pushgateway': [
    'src/base',
    'src/model',
    'src/ports',
    'protocols/bus',
    'protocols/exposition',
    'protocols/gob',
    'protocols/http/node-states.ts',
  ],
  'src/config': [
    'src/base',
    'src/model',
    'src/yaml',
    'src/schema',
    'src/relabel',
    'src/scrape',
    'src/rules',
    'src/notifier',
    'src/alerting',
    'src/discovery',
    'src/ports/node/exists.ts',
    'protocols/http',
    'protocols/bus/member-messages.ts',
  ],
  // libraries for other programs: the metrics, and what is exported of them
  'src/library/client': ['src/base', 'src/model', 'protocols'],
  'src/library': [
    'src/base',
    'src/model',
    'src/ports',
    'src/yaml',
    'src/schema',
    'src/config',
    'src/api/edge',
    'protocols',
  ],
  'src/monitors': [
    'src/base',
    'src/model',
    'src/ports',
    'src/promql',
    'src/rules',
    'src/schema',
    'src/discovery',
    'src/config',
    'protocols/http',
  ],
  'src/api/edge': ['src/base', 'src/model', 'src/ports/node/net/listen.ts', 'protocols/pprof', 'protocols/http'],
  'src/api/prometheus': [
    'src/base',
    'src/pairs/election',
    'src/write-receiver',
    'src/model',
    'src/api/edge',
    'protocols',
  ],
  'src/api/alertmanager': ['src/base', 'src/model', 'src/alerting', 'src/api/edge', 'protocols'],
  'src/api/pushgateway': ['src/base', 'src/model', 'src/api/edge', 'protocols'],
  'src/server': [
    'src/base', 'src/model', 'src/kernels', 'src/ports', 'src/promql', 'src/tsdb', 'src/history', 'src/relabel', 'src/template', 'src/discovery',
    'src/scrape', 'src/rules', 'src/notifier', 'src/alerting', 'src/pushgateway', 'src/config', 'src/monitors', 'src/dashboards', 'src/documents', 'src/tracing', 'src/yaml', 'src/schema', 'src/cloud', 'src/api', 'protocols', 'cluster', 'actors',
    'src/pairs', ...services, 'src/replication', 'src/access', 'src/backtest', 'src/incidents', 'src/ruler', 'src/data-directory',
  ], // prettier-ignore
  // what the server says is all the browser has of it
  'src/ui': ['protocols/http'],
  'src/cli': ['src', 'protocols', 'cluster', 'actors'],
  protocols: ['src/base', 'src/model'],
  'cluster/ports.ts': ['src/model'],
  cluster: ['src/base', 'src/model', 'src/ports', 'protocols', 'cluster'],
  'cluster/nats/managed/peer-port.ts': ['src/base', 'src/model', 'src/api/edge', 'protocols', 'cluster'],
  actors: [
    'src/base', 'src/model', 'src/kernels', 'src/ports', 'src/promql', 'src/tsdb', 'src/relabel', 'src/template', 'src/discovery',
    'src/scrape', 'src/rules', 'src/notifier', 'src/alerting', 'src/schema', 'src/cloud', 'src/config', 'src/documents', 'protocols', 'cluster/ports.ts', 'cluster/placement', 'actors',
    'cluster/messaging.ts', 'cluster/generations/ports.ts', 'cluster/gossip', 'cluster/shared-state', 'src/storage', 'src/query',
  ], // prettier-ignore
}
const rooms = Object.keys(allowed).sort((a, b) => b.length - a.length)
const within = (path: string, folder: string): boolean => path === folder || path.startsWith(`${folder}/`)

/** [file, imported] for every relative import; `from '…'`, `import '…'` and `import('…')` count alike. */
function relativeImports(): [string, string][] {
  const found: [string, string][] = []
  for (const { path, text } of sourceFiles()) {
    for (const match of text.matchAll(/(?:from|import)\s*\(?\s*'(\.[^']+)'/g))
      found.push([path, posix.join(posix.dirname(path), match[1]!)])
  }
  return found
}

it('folders import only what they may', () => {
  const imports = relativeImports()
  const program = imports.filter(([path]) => !within(path, 'test'))
  expect(program.length).toBeGreaterThan(300) // an empty scan proves nothing
  const broken = program.filter(([path, imported]) => {
    const room = rooms.find((folder) => within(path, folder))
    if (room === undefined) return path.includes('/')
    return !within(imported, room) && !allowed[room]!.some((folder) => within(imported, folder))
  })
  expect(broken.map(([path, imported]) => `${path} imports ${imported}`)).toEqual([])
})

it('the two threads of the storage import only what is in its shared folder from each other', () => {
  const side = (path: string) => /^src\/storage\/(main|worker|shared)\//.exec(path)?.[1]
  const inside = relativeImports().filter(([path, imported]) => side(path) && side(imported))
  expect(inside.length).toBeGreaterThan(50)
  expect(inside.filter(([path, imported]) => side(imported) !== 'shared' && side(imported) !== side(path))).toEqual([])
})

it('no import points to a higher layer, in the order of the code map in ARCHITECTURE.md', () => {
  const map = readFileSync(join(root, 'ARCHITECTURE.md'), 'utf8').split('## Code map')[1].split('\n## ')[0]
  const layers = Array.from(map.matchAll(/^- \*\*(`[^*]+`)\*\*/gm), ([, names]) =>
    names.match(/[\w/-]+(?=\/`)/g),
  ).flat()
  const layerOf = (path) => layers.findLastIndex((folder) => within(path, folder))
  expect(
    sourceFiles()
      .filter(({ path }) => path.includes('/') && layerOf(path) < 0 && !/^(examples|\.ci)\//.test(path))
      .map(({ path }) => path),
  ).toEqual([])
  const broken = relativeImports().filter(([path, imported]) => layerOf(path) >= 0 && layerOf(imported) > layerOf(path))
  expect(broken.map(([path, imported]) => `${path} imports ${imported}`)).toEqual([])
})

it('only the composition root names adapters', () => {
  const broken = relativeImports().filter(
    ([path, imported]) =>
      /^(src\/ports|src\/config|cluster)\/(node|simulated|embedded|nats)\//.test(imported) &&
      !['test', 'src/cli', 'src/server', 'src/simulation', 'src/library'].some((folder) => within(path, folder)) &&
      // Only an encoding, which the check for newer formats reads
      imported !== 'cluster/embedded/log-format.ts' &&
      // A backtest runs an Alertmanager on a simulated clock
      !within(path, 'src/backtest') &&
      // Adapters themselves: they open the listeners of HTTP, and connect the libraries for logins
      !['src/api/edge/server.ts', 'src/access'].some((adapter) => within(path, adapter)) &&
      !/^(src\/ports|src\/config|cluster)\/(node|simulated|embedded|nats)\//.test(path),
  )
  expect(broken.map(([path, imported]) => `${path} imports ${imported}`)).toEqual([])
})

it('a node that is alone does not load NATS', () => {
  const hive = ['cluster/nats', 'src/server/hive/join.ts', 'src/server/hive/open.ts', 'src/server/hive/managed']
  const broken = sourceFiles().flatMap(({ path, text }) =>
    ['cluster/nats', 'src/server/hive', 'src/cli/hive', 'src/cli/join', 'src/cli/package', 'test'].some((folder) =>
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
  const entries =
    /^(src\/cli\/promhive\.[jt]s|src\/cli\/[a-z]+\/main\.[jt]s|src\/cli\/build\/packed-manifest\.js|src\/server\/worker\.ts|src\/ui\/(main|pages\/[a-z-]+)\.tsx|src\/ports\/node\/thread\.ts|src\/cli\/tool\/.*|src\/library\/[a-z-]+\.ts|vitest\.config\.ts|test\/support\/(runner\/summary-reporter|setup|showcase\/pictures)\.ts|.*\.d\.ts|test\/tidy\/format\.ts|test\/(reference|release)\/main\.ts|test\/mutations\/(main|runner)\.ts|test\/.*\.test\.ts)$/
  const urls = sourceFiles().flatMap(({ path, text }) =>
    Array.from(text.matchAll(/new URL\('(\.[^']+)'/g), (match) => posix.join(posix.dirname(path), match[1]!)),
  )
  const dead = sourceFiles().filter(({ path }) => !imported.has(path) && !entries.test(path) && !urls.includes(path))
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
