// Builds dist/ (see src/cli/build-inputs.js). The code that a thread needs at its start is bundled into one file
// instead of hundreds. Other code, such as the inspector, has separate files that are loaded on demand.
//
// Each bundle gets a `.places` file: a compact source map, which gives the source file and line for a position.
import { decode } from '@jridgewell/sourcemap-codec'
import { readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { basename, dirname, join, relative } from 'node:path'
import { fileURLToPath } from 'node:url'
import {
  rolldown,
  type InputOptions,
  type OutputChunk,
  type OutputOptions,
  type Plugin,
  type PluginContext,
} from 'rolldown'
import { appendAll } from '../../src/core/base/append-all.ts'
import { unicodeEscape } from '../../src/core/base/escapes.ts'
import { encodePlaces } from '../../src/core/ports/node/source-places.ts'
import { classList } from './class-list.ts'
import { compile } from './compile.ts'
import { buildUi } from './ui.ts'
import { inputsOf } from '../../src/cli/build-inputs.js'
import { buildLibraries } from './libraries.ts'
import { billOfMaterials, billOfMaterialsFile } from './bill-of-materials.ts'
import { bundledLicences, licencesFile } from './licences.ts'

const root = fileURLToPath(new URL('../..', import.meta.url)).slice(0, -1)
const sources = join(root, 'src')
/** The entry points of programs and threads, relative to src/. */
const entries = {
  serve: 'cli/serve/main.ts',
  worker: 'server/worker.ts',
  history: 'server/history-thread.ts',
  thread: 'core/ports/node/thread.ts',
  tool: 'cli/tool/main.ts',
  alertmanager: 'cli/alertmanager/main.ts',
  pushgateway: 'cli/pushgateway/main.ts',
  amtool: 'cli/amtool/main.ts',
  try: 'cli/try/main.ts',
  sim: 'cli/sim/main.ts',
  chaos: 'cli/chaos/main.ts',
}
/**
 * `promhive serve` loads its code in these stages: first what opens the storage, and then the rest while the storage
 * recovers. Each stage becomes one file, with the listed modules and those of their imports that no earlier stage has.
 */
const stages = {
  start: [entries.serve],
  storage: ['server/prometheus/configuration.ts', 'server/fallback-files.ts', 'server/storage/node-storage.ts'],
  api: ['web/api/prometheus/prometheus-api.ts'],
  roles: ['server/prometheus/roles.ts'],
  server: ['server/prometheus/server.ts'],
}

/** The adapters with the libraries of clouds. Each is built once, as a file that any program loads at its first use. */
const cloudAdapters = join(sources, 'core/ports/node/clouds')
const clouds = ['aws', 'azure', 'google']

type ModuleInfo = Pick<PluginContext, 'getModuleInfo'>

/**
 * Builds next to the target, and replaces the target when everything is complete.
 * @param target the directory dist/ next to src/.
 */
export async function build(target = join(root, 'dist')): Promise<void> {
  const draft = `${target}-${process.pid}`
  rmSync(draft, { recursive: true, force: true })

  const modules = new Set<string>()
  await bundle(modules, entries.serve, { dir: join(draft, 'cli/serve'), codeSplitting: { groups: serverGroups() } })
  // These programs start workers, so each needs the entry point of threads. The prefix keeps the thread's
  // chunks apart from the program's in the same directory.
  for (const program of ['serve', 'tool', 'try', 'alertmanager']) {
    await bundle(modules, entries.thread, { dir: join(draft, 'cli', program), chunkFileNames: 'thread-[name].cjs' })
  }
  for (const thread of ['worker', 'history'] as const) {
    await bundle(modules, entries[thread], { dir: join(draft, 'cli'), codeSplitting: false })
  }
  for (const program of ['sim', 'chaos'] as const) {
    await bundle(modules, entries[program], { dir: join(draft, 'cli', program), codeSplitting: false })
  }
  // These programs should start quickly or use little memory, so code that they may never need has files of its own
  for (const program of ['tool', 'amtool', 'alertmanager', 'pushgateway', 'try'] as const)
    await bundle(modules, entries[program], { dir: join(draft, 'cli', program) })

  for (const cloud of clouds) {
    const entry = relative(sources, join(cloudAdapters, `${cloud}.ts`))
    await bundle(modules, entry, { dir: join(draft, 'cli/clouds'), codeSplitting: false })
  }

  await buildLibraries(root, join(draft, 'lib'))
  // The web application's sources are left out of inputs.json (below): dist/ui/ is served even if it is outdated
  await buildUi(sources, join(draft, 'ui'))
  writeFileSync(join(draft, licencesFile), bundledLicences(root))
  writeFileSync(join(draft, billOfMaterialsFile), billOfMaterials(root))

  // inputs.json describes the bundled sources, so that a start can tell whether dist/ is outdated.
  // Names that begin with a zero byte belong to the bundler, and are not files
  const ownSources = Array.from(modules)
    .filter((id) => !id.startsWith('\0'))
    .map((id) => relative(root, id))
    .filter((path) => !path.startsWith('..') && !path.startsWith('node_modules'))
  writeFileSync(join(draft, 'inputs.json'), JSON.stringify(inputsOf(root, ['package-lock.json', ...ownSources.sort()])))

  rmSync(target, { recursive: true, force: true })
  renameSync(draft, target)
  // Runs the built programs, to store V8's compiled code with them
  await compile(target)
}

/** Bundles one entry point, and adds the paths of its source files to `modules`. */
async function bundle(modules: Set<string>, entry: string, options: OutputOptions): Promise<void> {
  const input: InputOptions = {
    cwd: root,
    // The bundle is named like its entry point, without directory and extension
    input: { [entry.replace(/^.*\/|\.[^.]*$/g, '')]: join(sources, entry) },
    platform: 'node',
    resolve: {
      alias: {
        // The Kafka client's compressions are WebAssembly. This variant inlines it instead of loading a separate file.
        '@platformatic/wasm-utils': fileURLToPath(import.meta.resolve('@platformatic/wasm-utils/bundled')),
        // The default build of this package is UMD, whose imports a bundler cannot follow
        'jsonc-parser': fileURLToPath(import.meta.resolve('jsonc-parser/lib/esm/main.js')),
        // The Node build of this package reads process.env for each token, which slows the parser
        yaml: fileURLToPath(new URL('browser/index.js', import.meta.resolve('yaml/package.json'))),
      },
    },
    // In a bundle, no module is the main module
    transform: { define: { 'import.meta.main': 'false' } },
    plugins: [classList, separateClouds(options.dir!)],
  }

  const built = await rolldown({ ...input, logLevel: 'warn', checks: { eval: false } })
  const { output } = await built.write({
    format: 'cjs',
    banner: '(function(exports,require,module,__filename){"use strict";', // the function that load-built.js calls
    footer: '})',
    entryFileNames: '[name].cjs',
    chunkFileNames: '[name].cjs',
    dynamicImportInCjs: false, // so that load-built.js loads these files too
    ...options,
    comments: { legal: true, annotation: false, jsdoc: false },
    // Names are not shortened, because profiles and stacks show them
    minify: { compress: false, mangle: false, codegen: { removeWhitespace: true } },
    sourcemap: 'hidden',
  })
  await built.close()
  for (const chunk of output) {
    if (chunk.type !== 'chunk') continue
    for (const id of chunk.moduleIds) if (id.startsWith(root)) modules.add(id)
    writeAsciiAndPlaces(join(options.dir!, chunk.fileName), chunk.map)
  }
}

/** Keeps the adapters of clouds out of a bundle in `directory`, which then refers to their own files. */
function separateClouds(directory: string): Plugin {
  const cli = basename(directory) === 'cli' ? '.' : '..'
  return {
    name: 'separate-clouds',
    resolveDynamicImport: (source, importer) =>
      importer === join(cloudAdapters, 'clouds.ts')
        ? { id: `${cli}/clouds/${basename(source, '.ts')}.cjs`, external: true }
        : null,
  }
}

/** Puts the code that every server needs into one file for each stage. */
function serverGroups(): {
  debugName: string
  name: (id: string, context: ModuleInfo) => string | null
  priority: number
}[] {
  const transitiveImports = (paths: readonly string[], context: ModuleInfo): Set<string> => {
    const found = new Set<string>()
    const waiting = paths.map((path) => join(sources, path))
    for (let id = waiting.pop(); id !== undefined; id = waiting.pop()) {
      if (found.has(id)) continue
      found.add(id)
      appendAll(waiting, context.getModuleInfo(id)?.importedIds ?? [])
    }
    return found
  }

  const group = (name: string, priority: number, paths: readonly string[]) => {
    let members: Set<string> | null = null
    return {
      debugName: name,
      priority,
      name: (id: string, context: ModuleInfo) =>
        (members ??= transitiveImports(paths, context)).has(id) ? name : null,
    }
  }
  // Earlier stages have a higher priority, so they get the modules that several stages import
  return Object.entries(stages).map(([name, paths], i, all) => group(name, all.length - i, paths))
}

/**
 * Escapes the non-ASCII characters of a bundle, because V8 reads ASCII faster and stores it in half the memory. Also
 * replaces the bundle's source map by a `.places` file.
 */
function writeAsciiAndPlaces(path: string, map: OutputChunk['map']): void {
  if (map === null) {
    // A file without a source map has the bundler's runtime, which is attributed to this file
    writeFileSync(`${path}.places`, encodePlaces([relative(root, fileURLToPath(import.meta.url))], [[1, 1, 0, 1]]))
    return
  }

  const lines = readFileSync(path, 'utf8').split('\n')
  /** Each entry: line and column in the bundle, index in `paths`, line in the source. */
  const places: [number, number, number, number][] = []
  const paths = map.sources.map((source) => relative(root, join(dirname(path), source ?? '')))
  decode(map.mappings).forEach((segments, line) => {
    // Each escape is longer than the character that it replaces, and shifts the later columns of its line
    const escapedColumns = Array.from(lines[line]!.matchAll(notAscii), ({ index }) => index)
    let escapesBefore = 0
    let lastPlace = -1
    for (const [column, source, sourceLine] of segments) {
      while (escapesBefore < escapedColumns.length && escapedColumns[escapesBefore]! < column) escapesBefore++
      // Consecutive segments of the same source line need only one entry. `place` has file and line in one number
      const place = source === undefined ? -1 : source * 0x10000 + sourceLine!
      if (place === lastPlace || source === undefined) continue
      lastPlace = place
      places.push([
        line + 1,
        column + 1 + escapesBefore * (unicodeEscape('\u00e9').length - 1),
        source,
        sourceLine! + 1,
      ])
    }
  })

  writeFileSync(path, lines.map((text) => text.replace(notAscii, unicodeEscape)).join('\n'))
  writeFileSync(`${path}.places`, encodePlaces(paths, places))
  rmSync(`${path}.map`)
}

// Can be replaced anywhere in the code: strings, templates, regular expressions and names all accept \u escapes
const notAscii = /[^\0-\x7f]/g
