// Who may import whom. What is not listed is forbidden; a folder imports itself freely.
import { readFileSync } from 'node:fs'
import { join, posix } from 'node:path'
import { expect, it } from 'vitest'
import { root, sourceFiles } from './source.ts'

/** What the parts that store, read and send samples are built from. */
const belowStorage = [
  'src/core/base', 'src/core/model', 'src/promql/kernels', 'src/core/ports', 'src/promql', 'src/storage/tsdb', 'src/ingest/relabel', 'src/alerting/rules', 'src/core/schema', 'src/core/cloud',
  'src/config', 'src/ingest/ha-pairs', 'protocols', 'cluster/ports.ts', 'cluster/messaging.ts', 'cluster/read-failure.ts', 'cluster/placement',
] // prettier-ignore
const services = [
  'src/storage/shards',
  'src/storage/query',
  'src/storage/remote-write',
  'src/ingest/receiver',
  'src/storage/bucket',
  'src/storage/retention',
]

const allowed: Readonly<Record<string, readonly string[]>> = {
  'src/core/base': [],
  'src/core/model': ['src/core/base'],
  'src/promql/kernels': ['src/core/base'],
  'src/core/ports': ['src/core/base', 'src/core/model'],
  'src/config/saved': ['src/core/base', 'src/core/ports', 'protocols/http', 'protocols/bus/document-messages.ts'],
  'src/core/yaml': ['src/core/base'],
  'src/core/schema': ['src/core/base', 'src/core/model', 'src/core/yaml'],
  'src/core/cloud': ['src/core/base', 'src/core/model', 'src/core/ports'],
  'src/promql': ['src/core/base', 'src/core/model', 'src/promql/kernels'],
  'src/ingest/ha-pairs': ['src/core/base', 'src/core/model', 'protocols'],
  'src/storage/tsdb': [
    'src/core/base',
    'src/ingest/ha-pairs/series-state.ts',
    'src/core/model',
    'src/promql/kernels',
    'src/core/ports',
    'protocols/msgpack.ts',
  ],
  'src/storage/bucket': [
    'src/core/base',
    'src/core/model',
    'src/promql/kernels',
    'src/core/ports',
    'src/storage/tsdb',
    'src/core/schema',
    'src/core/cloud',
    'src/config',
    'protocols/http',
    'protocols/bus/history-messages.ts',
  ],
  'src/ingest/receiver': ['src/core/base', 'src/ingest/ha-pairs', 'src/core/model', 'protocols'],
  'src/storage/shards': belowStorage,
  'src/storage/query': [...belowStorage, 'src/storage/shards', 'src/alerting/notifier/payload.ts'],
  'src/storage/remote-write': [...belowStorage, 'src/storage/shards/shared'],
  'src/storage/bucket/service': [
    ...belowStorage,
    'src/storage/shards/shared',
    'src/storage/shards/main',
    'src/storage/query',
    'src/storage/bucket',
  ],
  'src/storage/retention': [
    ...belowStorage,
    'src/storage/shards',
    'src/storage/bucket/blocks/remove.ts',
    'src/storage/bucket/coverage.ts',
  ],
  'src/replication': [
    ...belowStorage,
    ...services,
    'src/config/saved',
    'actors/membership',
    'actors/runtime',
    'src/web/api/prometheus/target-selection.ts',
  ],
  'src/storage/data-directory': [...belowStorage, ...services, 'src/replication', 'cluster/embedded/log-format.ts'],
  'src/server/saved-rules': [
    'src/core/base', 'src/core/model', 'src/core/ports', 'src/promql', 'src/alerting/rules', 'src/alerting/alertmanager', 'src/config', 'src/config/saved', 'src/core/yaml', 'src/core/schema',
    'src/web/api/prometheus', 'protocols', 'cluster/shared-state', 'actors/membership',
  ], // prettier-ignore
  'src/web/login': [
    'src/core/base',
    'src/core/model',
    'src/core/ports',
    'src/core/schema',
    'src/config',
    'src/web/api/edge',
  ],
  'src/analysis/backtest': [
    ...belowStorage,
    'src/alerting/template',
    'src/alerting/notifier',
    'src/alerting/alertmanager',
    'actors',
  ],
  'src/analysis/trial': [
    ...belowStorage,
    'src/storage/shards/shared',
    'src/storage/query',
    'src/web/api',
    'src/alerting/alertmanager',
    'src/web/dashboards',
  ],
  'src/config/version-changes': ['src/core/model', 'src/promql', 'src/core/yaml'],
  'src/simulation': ['src', 'protocols', 'cluster', 'actors'],
  'src/ingest/relabel': ['src/core/base', 'src/core/model'],
  'src/alerting/template': ['src/core/base', 'src/core/model'],
  // a mechanism's file has its section of the configuration, too
  'src/ingest/discovery': [
    'src/core/base',
    'src/core/model',
    'src/core/ports',
    'src/core/yaml',
    'src/core/schema',
    'src/core/cloud',
  ],
  'src/ingest/scrape': [
    'src/core/base',
    'src/core/model',
    'src/core/ports',
    'src/ingest/relabel',
    'protocols/exposition',
  ],
  'src/alerting/rules': [
    'src/core/base',
    'src/core/model',
    'src/promql',
    'src/alerting/template',
    'protocols/bus',
    'protocols/http/value-label.ts',
    'protocols/http/similar-names.ts',
  ],
  'src/alerting/notifier': ['src/core/base', 'src/core/model', 'src/core/ports', 'src/alerting/template'],
  'src/alerting/alertmanager': [
    'src/core/base',
    'src/core/model',
    'src/core/ports',
    'src/alerting/template',
    'protocols',
  ],
  // what is configured is what they send with
  'src/alerting/alertmanager/receivers': [
    'src/core/base',
    'src/core/model',
    'src/core/yaml',
    'src/core/ports',
    'src/alerting/template',
    'src/core/schema',
    'src/core/cloud',
    'src/alerting/alertmanager',
  ],
  'src/analysis/incidents': [
    'src/core/base',
    'src/core/model',
    'src/core/ports',
    'src/alerting/template',
    'src/alerting/rules',
    'src/alerting/alertmanager',
    'protocols',
    'cluster/shared-state',
  ],
  'src/web/dashboards': ['src/core/base', 'src/core/ports', 'src/config/saved', 'src/core/yaml', 'protocols/http'],
  'src/server/tracing': ['src/core/base', 'src/core/model', 'src/core/ports', 'src/config', 'protocols/otlp'],
  'src/ingest/pushgateway': [
    'src/core/base',
    'src/core/model',
    'src/core/ports',
    'protocols/bus',
    'protocols/exposition',
    'protocols/gob',
    'protocols/http/node-states.ts',
  ],
  'src/config': [
    'src/core/base',
    'src/core/model',
    'src/core/yaml',
    'src/core/schema',
    'src/ingest/relabel',
    'src/ingest/scrape',
    'src/alerting/rules',
    'src/alerting/notifier',
    'src/alerting/alertmanager',
    'src/ingest/discovery',
    'src/core/ports/node/exists.ts',
    'protocols/http',
    'protocols/bus/member-messages.ts',
  ],
  // libraries for other programs: the metrics, and what is exported of them
  'src/library/client': ['src/core/base', 'src/core/model', 'protocols'],
  'src/library': [
    'src/core/base',
    'src/core/model',
    'src/core/ports',
    'src/core/yaml',
    'src/core/schema',
    'src/config',
    'src/web/api/edge',
    'protocols',
  ],
  'src/config/operator': [
    'src/core/base',
    'src/core/model',
    'src/core/ports',
    'src/promql',
    'src/alerting/rules',
    'src/core/schema',
    'src/ingest/discovery',
    'src/config',
    'protocols/http',
  ],
  'src/web/api/edge': [
    'src/core/base',
    'src/core/model',
    'src/core/ports/node/net/listen.ts',
    'protocols/pprof',
    'protocols/http',
  ],
  'src/web/api/prometheus': [
    'src/core/base',
    'src/ingest/ha-pairs/election',
    'src/ingest/receiver',
    'src/core/model',
    'src/web/api/edge',
    'protocols',
  ],
  'src/web/api/alertmanager': [
    'src/core/base',
    'src/core/model',
    'src/alerting/alertmanager',
    'src/web/api/edge',
    'protocols',
  ],
  'src/web/api/pushgateway': ['src/core/base', 'src/core/model', 'src/web/api/edge', 'protocols'],
  'src/server': [
    'src/core/base', 'src/core/model', 'src/promql/kernels', 'src/core/ports', 'src/promql', 'src/storage/tsdb', 'src/storage/bucket', 'src/ingest/relabel', 'src/alerting/template', 'src/ingest/discovery',
    'src/ingest/scrape', 'src/alerting/rules', 'src/alerting/notifier', 'src/alerting/alertmanager', 'src/ingest/pushgateway', 'src/config', 'src/config/operator', 'src/web/dashboards', 'src/config/saved', 'src/server/tracing', 'src/core/yaml', 'src/core/schema', 'src/core/cloud', 'src/web/api', 'protocols', 'cluster', 'actors',
    'src/ingest/ha-pairs', ...services, 'src/replication', 'src/web/login', 'src/analysis/backtest', 'src/analysis/incidents', 'src/server/saved-rules', 'src/storage/data-directory',
  ], // prettier-ignore
  // what the server says is all the browser has of it
  'src/web/ui': ['protocols/http'],
  'src/cli': ['src', 'protocols', 'cluster', 'actors'],
  protocols: ['src/core/base', 'src/core/model'],
  'cluster/ports.ts': ['src/core/model'],
  cluster: ['src/core/base', 'src/core/model', 'src/core/ports', 'protocols', 'cluster'],
  'cluster/nats/managed/peer-port.ts': ['src/core/base', 'src/core/model', 'src/web/api/edge', 'protocols', 'cluster'],
  actors: [
    'src/core/base', 'src/core/model', 'src/promql/kernels', 'src/core/ports', 'src/promql', 'src/storage/tsdb', 'src/ingest/relabel', 'src/alerting/template', 'src/ingest/discovery',
    'src/ingest/scrape', 'src/alerting/rules', 'src/alerting/notifier', 'src/alerting/alertmanager', 'src/core/schema', 'src/core/cloud', 'src/config', 'src/config/saved', 'protocols', 'cluster/ports.ts', 'cluster/placement', 'actors',
    'cluster/messaging.ts', 'cluster/generations/ports.ts', 'cluster/gossip', 'cluster/shared-state', 'src/storage/shards', 'src/storage/query',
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
      !within(path, 'src/analysis/backtest') &&
      // Adapters themselves: they open the listeners of HTTP, and connect the libraries for logins
      !['src/web/api/edge/server.ts', 'src/web/login'].some((adapter) => within(path, adapter)) &&
      !/^(src\/ports|src\/config|cluster)\/(node|simulated|embedded|nats)\//.test(path),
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
