import { posix } from 'node:path'
import { expect, it } from 'vitest'
import { sourceFiles } from './source.ts'

// src/simulation/chaos/ runs real processes on a real network
const adapters = /^(src\/(core\/ports|config)\/node|src\/web\/(login|ui)|src\/simulation\/chaos|cluster\/nats)\//
/** Its text is a script for browsers. */
const pageScript = 'src/analysis/status-page/files/page-script.ts'
const programs = /^(src\/(cli|library)\/|src\/server\/(?!saved-rules\/|tracing\/|rule-store\.ts)|scripts\/|test\/)/

/** Code without comments and string contents: good enough to look for names. */
function code(text: string): string {
  return text
    .replace(/\/\*[\s\S]*?\*\//g, '')
    .replace(/(^|[^:'"`])\/\/.*$/gm, '$1')
    .replace(/'(?:[^'\\\n]|\\.)*'/g, "''")
}

it('clock, randomness, timers, network, files and environment stay in adapters', () => {
  const files = sourceFiles().filter(
    ({ path }) => !adapters.test(path) && !programs.test(path) && path.includes('/') && path !== pageScript,
  )
  expect(files.length).toBeGreaterThan(150)
  const banned =
    /\bDate\.now\b|\bnew Date\(\)|\bMath\.random\b|\bset(?:Timeout|Interval|Immediate)\s*\(|\bfetch\s*\(|\bprocess\.|\bperformance\.now\b/
  const broken = files.filter(({ text }) => {
    // a port's method or an XState clock may be called setTimeout: only free calls count
    const found = code(text)
      .replaceAll("process.getBuiltinModule('')", '')
      .match(new RegExp(`(?<![.\\w])(?:${banned.source})`))
    return found !== null
  })
  expect(broken.map(({ path }) => path)).toEqual([])
  // the HTTP edge is made of Node's servers; it has no business with files, processes and timers
  const edge = /^src\/web\/api\//
  const served = /from 'node:(?:http|http2|https|net|tls|zlib|crypto|stream\/promises)'/g
  const modules = files
    .map(({ path, text }) => ({ path, text: edge.test(path) ? text.replace(served, '') : text }))
    .filter(({ text }) => /from 'node:(?!events\b|stream\b)/.test(text) && !/^\/\/ tidy: node/m.test(text))
  expect(modules.map(({ path }) => path)).toEqual([])
})

it('a start does not load cryptography, which takes ten milliseconds: the bundler reads all properties of a module that is imported as a whole', () => {
  const broken = sourceFiles().filter(
    ({ path, text }) =>
      !/^(test|scripts|src\/(library|cli|web\/ui))\//.test(path) &&
      /^import (\* as )?\w+ from 'node:(crypto|https|tls)'/m.test(text),
  )
  expect(broken.map(({ path }) => path)).toEqual([])
})

it('a wait with a timeout uses `within`, because a race with `sleep` leaves its timer running', () => {
  const broken = sourceFiles().filter(
    ({ path, text }) => !/^(test|src\/simulation)\//.test(path) && /Promise\.race\(\[[^\]]*\.sleep\(/.test(text),
  )
  expect(broken.map(({ path }) => path)).toEqual([])
})

/** Files that may be long, with the reason. */
const long: Readonly<Record<string, string>> = {
  'src/storage/tsdb/head/head.ts': 'one class, whose hot paths share its private columns',
}

it('files are small', () => {
  const broken = sourceFiles().filter(
    ({ path, text }) => text.split('\n').length > 700 && !(path in long) && !path.startsWith('test/'),
  )
  expect(broken.map(({ path, text }) => `${path}: ${text.split('\n').length} lines`)).toEqual([])
})

/** Files that may have a long function, with the reason. */
const longFunctions = {
  'src/storage/tsdb/chunks/xor.ts': 'the decoder keeps its state in local variables',
  'src/ingest/scrape/layout-changes.ts': 'the loop over the lines of a scrape keeps its state in local variables',
}

it('functions are small', () => {
  const linesOfCode = (text) => text.split('\n').filter((line) => !/^\s*(\/\/|\/?\*|$)/.test(line))
  // In formatted code, a declaration ends with a lone brace in the first column, and a method with one in the third
  const functionsOf = (text) =>
    Array.from(text.matchAll(/^(?:export )?(?:default )?(?:async )?(function|class)\b[^]*?^\}$/gm)).flatMap(
      ([whole, kind]) => (kind === 'class' ? whole.split(/^ {2}\}$/m) : [whole]),
    )
  const broken = sourceFiles()
    .filter(({ path }) => !path.startsWith('test/') && !(path in longFunctions))
    .flatMap(({ path, text }) => functionsOf(text).map((one) => ({ path, lines: linesOfCode(one) })))
    .filter(({ lines }) => lines.length > 150)
  expect(broken.map(({ path, lines }) => `${path}: ${lines[0].trim()} has ${lines.length} lines of code`)).toEqual([])
})

it('folders are small, except for lists of plugins', () => {
  const plugins = ['src/ingest/discovery/mechanisms', 'src/alerting/alertmanager/receivers/integrations']
  const source = sourceFiles().filter(({ path }) => !path.startsWith('test/') || path.startsWith('test/support/'))
  const broken = Array.from(Map.groupBy(source, ({ path }) => posix.dirname(path))).filter(
    ([folder, files]) => files.length >= 40 && !plugins.includes(folder),
  )
  expect(broken.map(([folder, files]) => `${folder}: ${files.length} files`)).toEqual([])
})

it('names say what is inside', () => {
  const broken = sourceFiles().filter(
    ({ path }) =>
      /(^|\/)(utils?|helpers?|types|index|common)\.tsx?$/.test(path) || /[A-Z_]/.test(path.split('/').at(-1)!),
  )
  expect(broken.map(({ path }) => path)).toEqual([])
})

it('a declaration does not pack its variables into an array', () => {
  // An array that is spread, or whose method is called, may really be taken apart
  const packed = /\b(?:const|let) \[[^\]\n]*\](?:: \[.*\])? =\s+\[(?!\.\.\.)(?:[^[\]]|\[[^[\]]*\])*\](?!\s*\.)/
  expect('const [a, b] = [x[0], y]').toMatch(packed)
  expect('const [low, high] = [x, y].sort()').not.toMatch(packed)

  const broken = sourceFiles().filter(({ path, text }) => !path.startsWith('test/') && packed.test(code(text)))
  expect(broken.map(({ path }) => path)).toEqual([])
})

it('no unfinished work on main', () => {
  const broken = sourceFiles().filter(
    ({ path, text }) =>
      !path.startsWith('test/tidy/') &&
      (/\b(TODO|FIXME|XXX)\b/.test(text) ||
        /\.(only|todo)\(/.test(code(text)) ||
        /@ts-(ignore|expect-error)|\bas any\b/.test(text)),
  )
  expect(broken.map(({ path }) => path)).toEqual([])
})

it('comments say the fact, and cite nothing that the repository does not have', () => {
  const broken = sourceFiles().filter(
    ({ path, text }) => !path.startsWith('test/tidy/') && /\b(FEATURES|DESIGN|STYLE)\b(\.md)? ?[\d§]/.test(text),
  )
  expect(broken.map(({ path }) => path)).toEqual([])
})
