import { expect, it } from 'vitest'
import { checkConfig } from '../../../src/cli/tool/check/config.ts'
import type { CheckConfigOptions } from '../../../src/cli/tool/check/config.ts'
import type { CheckIo } from '../../../src/cli/tool/check/io.ts'
import { checkMetrics } from '../../../src/cli/tool/check/metrics.ts'
import { checkRules } from '../../../src/cli/tool/check/rules.ts'
import { checkWebConfig } from '../../../src/cli/tool/check/web-config.ts'
import { stableFeatures } from '../../../src/promql/parse/parse.ts'
import { memoryFiles } from '../../support/config-files.ts'

type Told = { io: CheckIo; out: string[]; err: string[] }
function told(files: Record<string, string>, stdin = ''): Told {
  const out: string[] = []
  const err: string[] = []
  const { readFile, glob } = memoryFiles(files)
  const io: CheckIo = {
    print: (line) => void out.push(line),
    printError: (line) => void err.push(line),
    readFile,
    glob,
    exists: (path) => Object.hasOwn(files, path),
    readStdin: () => Promise.resolve(new TextEncoder().encode(stdin)),
  }
  return { io, out, err }
}
const options: CheckConfigOptions = {
  syntaxOnly: false,
  lint: 'duplicate-rules',
  lintFatal: false,
  ignoreUnknownFields: false,
  agent: false,
  lookbackDeltaMs: 300_000,
  features: stableFeatures,
}
const twice = 'groups: [{name: g, rules: [{record: a, expr: "1"}, {record: a, expr: "2"}]}]'

it('check config: a good one', () => {
  const { io, out, err } = told({
    '/p.yml': 'rule_files: ["*.rules"]',
    '/a.rules': 'groups: [{name: g, rules: [{record: a, expr: "1"}]}]',
  })
  expect(checkConfig(['/p.yml'], options, io)).toBe(0)
  expect(out).toEqual([
    'Checking /p.yml',
    '  SUCCESS: 1 rule files found',
    ' SUCCESS: /p.yml is valid prometheus config file syntax',
    '',
    'Checking /a.rules',
    '  SUCCESS: 1 rules found',
    '',
  ])
  expect(err).toEqual([])
})

it('check config: says nothing of sections that serve acts on', () => {
  const { io, err } = told({
    '/p.yml':
      'storage: {tsdb: {chunk_encoding: {floats: xor2}}}\nscrape_configs: [{job_name: a, dns_sd_configs: [{names: [x]}]}]',
  })
  expect(checkConfig(['/p.yml'], options, io)).toBe(0)
  expect(err).toEqual([])
})

it('check config: a bad one, all problems', () => {
  const { io, err } = told({ '/p.yml': 'globl: 1\nrule_fils: []\n' })
  expect(checkConfig(['/p.yml'], options, io)).toBe(1)
  expect(err.join('\n').split('\n')).toEqual([
    '  FAILED: /p.yml:1:1: globl: field globl not found in type config.plain, did you mean global?',
    '    1 | globl: …',
    '    hint: there is no such setting: did you mean global?',
    '          /p.yml:2:1: rule_fils: field rule_fils not found in type config.plain, did you mean rule_files?',
    '    2 | rule_fils: …',
    '    hint: there is no such setting: did you mean rule_files?',
  ])
})

it('check config: what it names must be there, unless only the syntax counts', () => {
  const text =
    'rule_files: [none.yml]\nscrape_configs: [{job_name: a, authorization: {credentials_file: tok}, file_sd_configs: [{files: [t.json]}]}]'
  const { io, out, err } = told({ '/p.yml': text, '/t.json': '[{"targets": 5}]' })
  expect(checkConfig(['/p.yml'], options, io)).toBe(1)
  expect(err).toHaveLength(3)
  expect(err[0]).toContain('"/none.yml" does not point to an existing file')
  expect(err[1]).toContain('authorization credentials or bearer token file "/tok"')
  expect(err[2]).toContain('checking SD file "/t.json"')
  expect(checkConfig(['/p.yml'], { ...options, syntaxOnly: true }, io)).toBe(0)
  expect(out.at(-2)).toContain('SUCCESS')
})

it('check config: warns of what lets a server start and never send', () => {
  const { io, out } = told({
    '/p.yml': `remote_write: [{url: "db:9090/write", name: a, basic_auth: {username: me, password_file: pw}, http_headers: {X: {files: [h]}}}]
remote_read: [{url: "http://db/read", tls_config: {ca_file: ca.pem}}]`,
    '/ca.pem': '',
  })
  expect(checkConfig(['/p.yml'], options, io)).toBe(0)
  expect(out.filter((line) => line.includes('WARNING'))).toEqual([
    '  WARNING: remote_write: "db:9090/write" is no URL with http:// or https://',
    '  WARNING: remote_write "a": file "/pw" does not exist',
    '  WARNING: remote_write "a": file "/h" does not exist',
  ])
})

it('check config: lints', () => {
  const files = {
    '/p.yml': 'global: {scrape_interval: 5m}\nrule_files: [a.rules]\nscrape_configs: [{job_name: slow}]',
    '/a.rules': twice,
  }
  const { io, err } = told(files)
  expect(checkConfig(['/p.yml'], { ...options, lint: 'too-long-scrape-interval', lintFatal: true }, io)).toBe(3)
  expect(err).toEqual([
    '  FAILED: too long scrape interval found, data point will be marked as stale - job: slow, interval: 5m',
  ])
  expect(checkConfig(['/p.yml'], options, told(files).io)).toBe(0)
  expect(checkConfig(['/p.yml'], { ...options, lintFatal: true }, told(files).io)).toBe(3)
  expect(checkConfig(['/p.yml'], { ...options, lint: 'none', lintFatal: true }, told(files).io)).toBe(0)
})

it('check rules: files and standard input', async () => {
  const { io, out, err } = told(
    { '/a': twice, '/b': 'groups: [{name: g, rules: [{record: a, expr: "("}]}]' },
    'groups: []',
  )
  expect(await checkRules(['/a'], options, io)).toBe(0)
  expect(err).toEqual([
    '  FAILED:',
    'lint error 1 duplicate rule(s) found.',
    'Metric: a',
    'Label(s):',
    'Might cause inconsistency while recording expressions',
  ])
  expect(await checkRules(['/a'], { ...options, lintFatal: true }, io)).toBe(3)
  expect(await checkRules(['/a', '/b'], options, io)).toBe(1)
  out.length = 0
  expect(await checkRules([], options, io)).toBe(0)
  expect(out).toEqual(['Checking standard input', '  SUCCESS: 0 rules found', ''])
})

it('check web-config', () => {
  const { io, err } = told({ '/good': '', '/bad': 'tls_server_config: {cert: x, key: y}' })
  expect(checkWebConfig(['/good'], io)).toBe(0)
  expect(checkWebConfig(['/bad', '/none'], io)).toBe(1)
  expect(err[0]).toBe('/good SUCCESS')
  expect(err[1]).toMatch(/^\/bad FAILED: \/bad:1:21: tls_server_config\.cert: failed to load X509KeyPair: /)
  expect(err[2]).toBe('/none FAILED: /none: open /none: no such file or directory')
})

const page = `# HELP a_seconds Time.
# TYPE a_seconds histogram
a_seconds_bucket{le="1"} 1
a_seconds_bucket{le="+Inf"} 1
a_seconds_sum 1
a_seconds_count 1
# HELP fooBar Foo.
# TYPE fooBar counter
fooBar{x="1"} 1
fooBar{x="1"} 2
b_milliseconds_ms 1
`
it('check metrics: lint', async () => {
  const { io, err } = told({}, page)
  expect(await checkMetrics({ extended: false, lint: 'all', format: 'auto' }, io)).toBe(3)
  expect(err).toEqual([
    'b_milliseconds_ms metric names should not contain abbreviated units',
    'b_milliseconds_ms no help text',
    'b_milliseconds_ms use base unit "seconds" instead of "milliseconds"',
    'fooBar counter metrics should have "_total" suffix',
    "fooBar metric names should be written in 'snake_case' not 'camelCase'",
    'fooBar metric not unique',
  ])
})

it.each([
  ['# HELP a x\n# TYPE a summary\na{quantile="x"} 1\n', `3: expected float as value for 'quantile' label, got "x"`],
  ['# HELP a x\n# TYPE a histogram\na_bucket{le="b"} 1\n', `3: expected float as value for 'le' label, got "b"`],
  ['# HELP a x\n# TYPE a gauge\na{x="1",y="3",x="2"} 1\n', '3: duplicate label names for metric "a"'],
  ['a{__name__="b"} 1\n', '1: label name "__name__" is reserved'],
  ['# HELP m x\nm{app="A\\B"} 1\n', `2: invalid escape sequence '\\B'`],
  ['# HELP a x\\q\na 1\n', `1: invalid escape sequence '\\q'`],
  ['# HELP m x\nm{i="1"} 1\n# HELP m y\n', '3: second HELP line for metric name "m"'],
  ['a 1\n# TYPE a gauge\n', '2: second TYPE line for metric name "a", or TYPE reported after samples'],
  [
    '# TYPE s summary\ns_sum 1\n# TYPE s_sum gauge\n',
    '3: second TYPE line for metric name "s", or TYPE reported after samples',
  ],
  ['a{x="1"y="2"} 1\n', '1: unexpected end of label value "1"'],
  ['# TYPE a foo\na 1\n', '1: unknown metric type "foo"'],
  ['{"é.b","a.c"="1",x="2","a.c"="3"} 1\n', '1: duplicate label names for metric "é.b"'],
  [
    '# TYPE "a.b" gauge\n{"a.b"} 1\n# TYPE "a.b" gauge\n',
    '3: second TYPE line for metric name "a.b", or TYPE reported after samples',
  ],
])('check metrics says what promtool says of %j', async (text, message) => {
  const { io, err } = told({}, text)
  expect(await checkMetrics({ extended: false, lint: 'all', format: 'auto' }, io)).toBe(1)
  expect(err).toEqual([`error while linting: text format parsing error in line ${message}`])
})

it.each([
  ['# HELP a \n# HELP a x\n# TYPE a gauge\na{ b = "1\\n\\"" , } 1\n# HELP a\n# HELPER a\n', 0],
  [
    '# HELP sensor_up Reachable.\n# TYPE sensor_up gauge\nsensor_up{room="Кухня",unit="€",note="厨房 🔥",old="Ÿ ž"} 1\n',
    0,
  ],
  ['# HELP wmi_x \n# TYPE wmi_x gauge\nwmi_x 0\n', 3],
  [
    '# HELP h x\n# TYPE h histogram\nh_bucket{le="1",a="1"} 1\nh_bucket{le="+Inf",a="1"} 1\nh_sum{a="1"} 1\nh_count{a="1"} 1\n',
    0,
  ],
])('check metrics: %j ends with %i', async (text, code) => {
  expect(await checkMetrics({ extended: false, lint: 'all', format: 'auto' }, told({}, text).io)).toBe(code)
})

it('check metrics: cardinality, broken texts, OpenMetrics', async () => {
  const { io, out } = told({}, page)
  expect(await checkMetrics({ extended: true, lint: 'none', format: 'auto' }, io)).toBe(0)
  expect(out.map((line) => line.trimEnd())).toEqual([
    'Metric               Cardinality    Percentage',
    'a_seconds            4              57.14%',
    'fooBar               2              28.57%',
    'b_milliseconds_ms    1              14.29%',
    'Total                7              100%',
  ])
  const rows: [string, number][] = [
    ['a{ 1\n', 1],
    ['a 1', 1],
    ['# TYPE a counter\n# HELP a h\na_total 1\n# EOF\n', 0],
    ['# TYPE a counter\n# HELP a h\na_total -1\n# EOF\n', 1],
    ['# HELP a h\na 1\n# EOF\na 2\n', 1],
  ]
  for (const [text, code] of rows) {
    expect(await checkMetrics({ extended: false, lint: 'all', format: 'auto' }, told({}, text).io), text).toBe(code)
  }
  expect(await checkMetrics({ extended: false, lint: 'none', format: 'auto' }, told({}).io)).toBe(1)
})

it.each([
  ['a{b="c"}\u00a01\n', 'there is a no-break space, U+00A0, in this line'],
  ['# TYPE a gauge\r\na 1\n', 'the line ends in CR LF instead of LF'],
  ['a 1\rb 2\n', 'there is a carriage return, U+000D, in this line'],
  ['# HELP a x\n# TYPE a gauge\n# HELP a\u00a0y\na 1\n', 'there is a no-break space, U+00A0, in this line'],
])('check metrics names what nobody sees in %j', async (text, hint) => {
  const { io, err } = told({}, text)
  expect(await checkMetrics({ extended: false, lint: 'all', format: 'auto' }, io)).toBe(1)
  expect(err.join('\n')).toContain(`(${hint})`)
  expect(err.join('\n')).not.toMatch(/[\r\u00a0]/)
})

it.each([
  { name: 'an empty directory', pattern: '*.yml', files: { '/targets': '' }, warns: false },
  { name: 'a missing directory', pattern: '*.yml', files: {}, warns: true },
  {
    name: 'files with another extension',
    pattern: '*.yml',
    files: { '/targets': '', '/targets/a.yaml': '' },
    warns: true,
  },
  { name: 'a missing file', pattern: 'a.yml', files: { '/targets': '' }, warns: true },
])('check config: file_sd with $name warns: $warns', ({ pattern, files, warns }) => {
  const { io, out } = told({
    ...files,
    '/p.yml': `scrape_configs: [{job_name: a, file_sd_configs: [{files: ["targets/${pattern}"]}]}]`,
  })

  expect(checkConfig(['/p.yml'], options, io)).toBe(0)
  expect(out.join().includes('WARNING')).toBe(warns)
})
