// The command line of `promhive tool`: verbs, flags, what they print and their exit codes.
import { spawnSync } from 'node:child_process'
import { readFileSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { temporaryDirectory } from '../support/processes.ts'
import { node, program, ServerHome } from '../support/server.ts'

const { path: directory, remove } = temporaryDirectory()
const home = new ServerHome({
  config: `
rule_files: [rules.yml]
scrape_configs: [{ job_name: j, static_configs: [{ targets: ['a:1'] }], relabel_configs: [{ target_label: x, replacement: y }] }]
`,
  files: {
    'rules.yml':
      'groups: [{ name: g, rules: [{ record: r, expr: sum(a) }, { alert: A, expr: r > 1, labels: { n: "{{ $value }}" } }] }]\n',
    'bad.yml': 'global: { scrape_interval: fast }\n',
    'twice.yml': 'groups: [{ name: g, rules: [{ record: r, expr: a }, { record: r, expr: a }] }]\n',
    'test.yml': `
rule_files: [rules.yml]
tests:
  - name: sums
    interval: 1m
    input_series: [{ series: 'a{i="1"}', values: '1+1x5' }, { series: 'a{i="2"}', values: '2+2x5' }]
    promql_expr_test: [{ expr: r, eval_time: 2m, exp_samples: [{ labels: r, value: 9 }] }]
    alert_rule_test: [{ alertname: A, eval_time: 2m, exp_alerts: [{ exp_labels: { n: '9' } }] }]
`,
    'wrong.yml': `
rule_files: [rules.yml]
tests: [{ interval: 1m, input_series: [{ series: a, values: '1' }], promql_expr_test: [{ expr: r, eval_time: 0, exp_samples: [{ labels: r, value: 2 }] }] }]
`,
    'script.test': 'load 1m\n  a 1 2 3\n\neval instant at 2m a\n  a 3\n',
    'a.om': '# TYPE m gauge\nm{a="1"} 1 1700000000\nm{a="2"} 2 1700000000\nm{a="1"} 3 1700000060\n# EOF\n',
    'series.json':
      '{"__name__":"m","i":"1"}\n{"__name__":"m","i":"2"}\n{"__name__":"m","i":"1"}\n{"__name__":"m","i":"3"}\n',
    'far.yml': 'scrape_configs: [{ job_name: j, consul_sd_configs: [{ server: "127.0.0.1:1" }] }]\n',
    'web.yml': 'basic_auth_users: { a: not-a-hash }\n',
  },
})
afterAll(() => {
  remove()
  home.remove()
})
const file = (name: string): string => join(home.path, name)
const data = join(directory, 'data')

function run(argv: readonly string[], input = ''): { code: number | null; out: string; err: string } {
  const { status, stdout, stderr } = spawnSync(node, [program, 'tool', ...argv], { encoding: 'utf8', input })
  return { code: status, out: stdout, err: stderr }
}

/** By default, a command succeeds and prints nothing. */
type Row = Readonly<{ argv: readonly string[]; input?: string; code?: number; out?: RegExp; err?: RegExp }>

function check({ argv, input, code = 0, out = /^$/, err = /^$/ }: Row): void {
  const result = run(argv, input)
  expect(result).toEqual({ code, out: expect.stringMatching(out), err: expect.stringMatching(err) })
  expect(result.err).not.toMatch(/BUG|\n\s+at /)
}

const rows: readonly Row[] = [
  {
    argv: ['check', 'config', file('prometheus.yml')],
    out: /SUCCESS: 1 rule files found[^]*SUCCESS: .* is valid prometheus config file syntax[^]*SUCCESS: 2 rules found/,
  },
  { argv: ['check', 'config', '--syntax-only', file('prometheus.yml')], out: /SUCCESS/ },
  {
    argv: ['check', 'config', file('bad.yml')],
    code: 1,
    out: /Checking/,
    err: /FAILED: .*bad\.yml:1:28: .*not a valid duration/,
  },
  { argv: ['check', 'rules', file('rules.yml')], out: /SUCCESS: 2 rules found/ },
  {
    argv: ['check', 'rules'],
    input: 'groups: [{ name: g, rules: [{ record: r, expr: a }] }]',
    out: /Checking standard input\n {2}SUCCESS: 1 rules found/,
  },
  { argv: ['check', 'rules', file('twice.yml')], out: /Checking/, err: /1 duplicate rule\(s\) found/ },
  {
    argv: ['check', 'rules', '--lint-fatal', file('twice.yml')],
    code: 3,
    out: /Checking/,
    err: /1 duplicate rule\(s\) found/,
  },
  { argv: ['check', 'metrics'], input: '# HELP a_total A.\n# TYPE a_total counter\na_total 1\n' },
  { argv: ['check', 'metrics'], input: '# TYPE a_total counter\na_total 1\n', code: 3, err: /no help text/ },
  { argv: ['check', 'metrics', '--lint=none', '--extended'], input: 'a_total 1\n', out: /a_total +1 +100\.00%/ },
  { argv: ['check', 'web-config', file('web.yml')], code: 1, err: /FAILED/ },
  { argv: ['check', 'service-discovery', file('prometheus.yml'), 'j'], out: /"x": "y"/ },
  {
    argv: ['check', 'service-discovery', '--timeout=500ms', file('far.yml'), 'j'],
    out: /^\[\]\n$/,
    err: /^Error retrieving datacenter name .*connection refused.*\n$/,
  },
  { argv: ['check', 'ready', '--url', 'http://127.0.0.1:1'], code: 1, err: /FAILED: .*connection refused/ },
  { argv: ['query', 'instant', 'http://127.0.0.1:1', 'up'], code: 1, err: /query error: .*connection refused/ },
  {
    argv: ['query', 'series', 'http://127.0.0.1:1'],
    code: 1,
    err: /required option '--match <selector>' not specified/,
  },
  {
    argv: ['query', '-o', 'xml', 'instant', 'http://127.0.0.1:1', 'up'],
    code: 1,
    err: /Allowed choices are promql, json/,
  },
  { argv: ['test', 'rules', file('test.yml')], out: /SUCCESS/ },
  { argv: ['test', 'promql', file('script.test')], out: /1 passed, 0 failed/ },
  { argv: ['tsdb', 'create-blocks-from', 'openmetrics', file('a.om'), join(directory, 'created')], out: /BLOCK ULID/ },
  { argv: ['tsdb', 'list', data], out: /1700000000000 +1700000060001/ },
  { argv: ['tsdb', 'list', '-r', data], out: /2023-11-14 22:13:20 \+0000 UTC/ },
  {
    argv: ['tsdb', 'dump', '--match', '{a="1"}', '--min-time', '1700000000001', data],
    out: /^\{__name__="m", a="1"\} 3 1700000060000\n$/,
  },
  { argv: ['tsdb', 'dump-openmetrics', data], out: /^m\{a="1"\} 1 .*\n[^]*# EOF\n$/ },
  { argv: ['tsdb', 'analyze', data], out: /Total Series: 2/ },
  { argv: ['tsdb', 'list', join(directory, 'nowhere')], code: 1, err: /nowhere.*no such file/ },
  {
    argv: [
      'tsdb',
      'create-blocks-from',
      'rules',
      '--start',
      '0',
      '--end',
      '7200',
      '--url',
      'http://127.0.0.1:1',
      '--output-dir',
      data,
      file('rules.yml'),
    ],
    code: 1,
    err: /connection refused/,
  },
  {
    argv: ['tsdb', 'create-blocks-from', 'openmetrics', file('nowhere.om'), data],
    code: 1,
    err: /^cannot open .*nowhere\.om: no such file or directory\n$/,
  },
  {
    argv: [
      'tsdb',
      'create-blocks-from',
      'rules',
      '--start',
      '0',
      '--end',
      '7200',
      '--url',
      'http://127.0.0.1:1',
      '--output-dir',
      data,
      file('rules.yml'),
    ],
    code: 1,
    err: /^processing group .*rules\.yml;g\nprocessing rule 0 r\n/,
  },
  { argv: ['tsdb', 'dump', '--match={}', data] },
  {
    argv: ['tsdb', 'bench', 'write', file('web.yml')],
    code: 1,
    out: /start stage=readData/,
    err: /line 1 is no series/,
  },
  { argv: ['tsdb', 'bench', 'write'], code: 1, out: /start stage=readData/, err: /no such file.*20kseries\.json/ },
  { argv: ['promql', 'format', 'sum(a)'], code: 1, err: /requires the --experimental flag/ },
  { argv: ['--experimental', 'promql', 'format', 'sum (a)by( b )'], out: /^sum by \(b\) \(a\)\n$/ },
  {
    argv: ['promql', 'label-matchers', 'set', '-t', '=~', 'a/b{c="d"}', 'c', 'e.+', '--experimental'],
    out: /^a\{c=~"e\.\+"\} \/ b\{c=~"e\.\+"\}\n$/,
  },
  { argv: ['promql', 'label-matchers', 'delete', 'a{c="d",e="f"}', 'c', '--experimental'], out: /^a\{e="f"\}\n$/ },
  {
    argv: [
      '--enable-feature=promql-experimental-functions',
      '--experimental',
      'promql',
      'format',
      'mad_over_time(a[5m])',
    ],
    out: /mad_over_time/,
  },
  { argv: ['--experimental', 'promql', 'format', 'mad_over_time(a[5m])'], code: 1, err: /mad_over_time.*not enabled/ },
  {
    argv: ['--enable-feature=nonsense', '--experimental', 'promql', 'format', 'a'],
    out: /WARNING: Unknown feature passed to --enable-feature: nonsense/,
  },
  { argv: [], code: 1, err: /Usage: promhive tool/ },
  { argv: ['--help'], out: /Usage: promhive tool/ },
  { argv: ['--version'], out: /promhive tool, version \d/ },
  { argv: ['chek'], code: 1, err: /unknown command 'chek'\n\(Did you mean check\?\)/ },
  {
    argv: ['check', 'config', '--lint-fatl', file('prometheus.yml')],
    code: 1,
    err: /unknown option '--lint-fatl'\n\(Did you mean --lint-fatal\?\)/,
  },
  { argv: ['check', 'config'], code: 1, err: /missing required argument 'files'/ },
]

describe('promhive tool', () => {
  beforeAll(() => check({ argv: ['tsdb', 'create-blocks-from', 'openmetrics', file('a.om'), data], out: /BLOCK ULID/ }))
  // Commands that only read, or that fail, must leave no block behind
  afterAll(() => expect(readdirSync(data)).toHaveLength(1))

  for (const row of rows) it(row.argv.join(' ').replaceAll(/\S*promhive-test-\w+\//g, ''), () => check(row))

  it('reports a failed test of rules, also as JUnit XML', () => {
    check({
      argv: ['test', '--junit', join(directory, 'junit.xml'), 'rules', file('wrong.yml')],
      code: 1,
      out: /./s,
      err: /FAILED[^]*exp:[^]*2E\+00[^]*got:[^]*1E\+00/,
    })

    expect(readFileSync(join(directory, 'junit.xml'), 'utf8')).toMatch(
      /<testsuite name=".*wrong\.yml" tests="1" failures="1"/,
    )
  })

  it("reports the stages of a benchmark in promtool's words", () => {
    const lines = [
      '>> start stage=readData',
      '>> completed stage=readData duration=\\S+s',
      '>> start stage=ingestScrapes',
      'ingestion completed',
      '>> completed stage=ingestScrapes duration=\\S+s',
      ' > total samples: 500',
      ' > samples/sec: \\S+',
      '>> start stage=stopStorage',
      '>> completed stage=stopStorage duration=\\S+s',
    ]

    check({
      argv: [
        'tsdb',
        'bench',
        'write',
        '--out',
        join(directory, 'bench'),
        '--metrics=2',
        '--scrapes=250',
        file('series.json'),
      ],
      out: new RegExp(`^${lines.join('\n')}\n$`),
    })
  })
})

it('writes all of a long output into a pipe whose reader is slow', { timeout: 30_000 }, () => {
  const lines = Array.from({ length: 4000 }, (_, i) => `long{a="${'x'.repeat(20)}"} ${i} ${1_700_000_000 + i}`)
  home.write('long.om', `# TYPE long gauge\n${lines.join('\n')}\n# EOF\n`)
  const blocks = join(directory, 'long')
  const tool = `"${node}" "${program}" tool`
  const script = `${tool} tsdb create-blocks-from openmetrics -q "${join(home.path, 'long.om')}" "${blocks}" && ${tool} tsdb dump "${blocks}" | (sleep 0.5; cat)`
  const { stdout } = spawnSync('sh', ['-c', script], { encoding: 'utf8' })
  expect(stdout.trimEnd().split('\n').length).toBe(4000)
  // a reader that has seen enough ends it
  const unread = spawnSync('sh', ['-c', `(${tool} check rules "${blocks}/none.yml"; echo "status $?" >&2) | true`], {
    encoding: 'utf8',
  })
  expect(unread.stderr).toContain('status 1')
  const head = spawnSync('sh', ['-c', `${tool} tsdb dump "${blocks}" | head -1`], { encoding: 'utf8' })
  expect(head.stdout.trimEnd().split('\n').length).toBe(1)
  expect(head.stderr).toBe('')
})
