// A failure that has passed must leave nothing behind. These rules find the two usual causes in the text of the code.
import { expect, it } from 'vitest'
import { sourceFiles } from './source.ts'

/** The programs that keep running. A tool ends after its first failure. */
const servers = sourceFiles().filter(
  ({ path }) =>
    /^(actors|cluster|src)\//.test(path) &&
    !/^src\/(web\/ui|storage\/offline|cli\/(?!serve|alertmanager|pushgateway))|\/simulat/.test(path),
)

/** Promises that outlive a call, although they may be rejected. */
function keptPromises(text: string): string[] {
  const imports = text
    .replace(/await Promise\.all\(\[[^\]]*\]\)/g, '')
    .split('\n')
    .filter((line) => /(?<!await |typeof )\bimport\('(?!node:)/.test(line))
  // A promise that stands for a running task is cleared when the task ends
  const neverCleared = Array.from(text.matchAll(/(#?\w+) \?\?= /g), ([, name]) => name).filter(
    (name) => new RegExp(`${name}\\??: Promise<`).test(text) && !new RegExp(`${name} = (null|undefined)`).test(text),
  )
  return [...imports.map((line) => line.trim()), ...neverCleared]
}

const readsFile =
  /\b(read|readFile|readdir|readlink|realpath|access|open|l?stat)Sync\(|[dD]isk\.(read|open|list|stat|exists)\(|\breadMeta\(/

/** Code that takes any error of the file system for an absent file. */
function ignoredErrors(text: string): string[] {
  const blind = Array.from(text.matchAll(/^( *)try \{\n((?:\1 .*\n|\n)*)\1\} catch \{/gm), ([, , body]) => body)
  return [
    ...blind.flatMap((body) => readsFile.exec(body)?.[0] ?? []),
    ...(text.match(/\b(existsSync|globSync)\(/g) ?? []),
  ]
}

it.each([
  ['let library: Promise<Library> | null = null\nawait (library ??= load())', 1],
  ["this.#jwt = import('./jwt.ts').then(open)", 1],
  ['#running: Promise<void> | null\nthis.#running ??= run().finally(() => (this.#running = null))', 0],
  ["const jwt = onFirstUse(async () => open(await import('./jwt.ts')))", 0],
])('kept promises in %j: %i', (text, count) => expect(keptPromises(text)).toHaveLength(count))

it.each([
  ['try {\n  return disk.list(path)\n} catch {\n  return []\n}', 1],
  ['if (existsSync(path)) read()', 1],
  ['try {\n  return JSON.parse(text)\n} catch {\n  return []\n}', 0],
])('ignored errors in %j: %i', (text, count) => expect(ignoredErrors(text)).toHaveLength(count))

it('what is loaded at its first use goes through onFirstUse, which forgets failures', () => {
  expect(servers.length).toBeGreaterThan(500)
  expect(servers.flatMap(({ path, text }) => keptPromises(text).map((found) => `${path}: ${found}`))).toEqual([])
})

/** Code that may ignore the kind of an error, with the reason why nothing comes of it. */
const harmless = {
  'src/storage/bucket/catalog-file.ts: disk.read(': 'a cache of what the bucket has',
  'src/core/ports/node/load-built.js: existsSync(': 'only in the build, which polls',
  'src/core/ports/node/load-built.js: openSync(': 'stores a cache of compiled code',
  'src/core/ports/node/lock.ts: readFileSync(': 'names the holder of a lock, where the system shows it',
  'src/core/ports/node/stalls/thread-state.ts: readFileSync(': 'the time does not count, and the check is repeated',
  'src/core/ports/node/stalls/thread-state.ts: readlinkSync(': 'needs no descriptor, and fails only without /proc',
  'src/server/blind-spots/scrape-jobs.ts: disk.exists(': 'the file counts as unreadable, which is listed',
  'src/server/fallback-files.ts: readFileSync(': 'throws the error that made it look for the copy',
  'src/server/prometheus/config-files.ts: globSync(': 'the directory is listed first',
  'src/server/storage/directory-watch.ts: disk.exists(': 'the last result stays, and the check is repeated',
  'src/server/storage/node-storage.ts: globSync(': 'only for a hint in the log',
  'src/storage/shards/shared/shard-files.ts: disk.open(': 'estimates the memory to allocate',
  'src/storage/shards/worker/repair/block-damage.ts: readMeta(': 'keeps reporting the loss while the block exists',
  'src/storage/tsdb/head/segments/segment-pool.ts: disk.exists(': 'renames a file that is already known to be damaged',
}

it('only a missing file counts as absent: other errors go through src/core/base/file-errors.ts, or are reported', () => {
  const found = servers.flatMap(({ path, text }) => ignoredErrors(text).map((call) => `${path}: ${call}`))
  expect(found.sort()).toEqual(Object.keys(harmless).sort())
})
