import { expect, it } from 'vitest'
import { limits } from '../../../src/core/base/limits.ts'
import { configFeatures } from '../../../src/config/features.ts'
import {
  commandLineForApi,
  flagsForApi,
  parseServeFlags,
  serveFlagTable,
  unsupportedFlags,
} from '../../../src/config/serve-flags.ts'
import { logCompression } from '../../../src/server/storage/node-storage.ts'
import type { ParsedServeFlags } from '../../../src/config/serve-flags.ts'

const parse = (...argv: string[]): ParsedServeFlags =>
  parseServeFlags(argv, { program: 'promhive serve', version: 'promhive, version 0' })
function good(...argv: string[]): Extract<ParsedServeFlags, { kind: 'flags' }> {
  const parsed = parse(...argv)
  if (parsed.kind !== 'flags') throw new Error(JSON.stringify(parsed))
  return parsed
}

it('has Prometheus’ defaults', () => {
  expect(good().flags).toMatchObject({
    'config.file': 'prometheus.yml',
    'web.listen-address': ['0.0.0.0:9090'],
    'storage.tsdb.path': 'data/',
    'query.timeout': 120_000,
    'query.max-samples': 50_000_000,
    'storage.remote.read-sample-limit': 50_000_000,
    'scrape.timestamp-tolerance': 2,
    'storage.tsdb.retention.time': 0,
    'storage.tsdb.retention.size': 0,
    'alertmanager.drain-notification-queue-on-shutdown': true,
    'web.enable-lifecycle': false,
    'web.remote-write-receiver.accepted-protobuf-messages': [
      'prometheus.WriteRequest',
      'io.prometheus.write.v2.Request',
    ],
  })
})

it('reads both ways to write a value, switches, and what may be repeated', () => {
  const { flags, given, features, warnings } = good(
    '--config.file=/a=b.yml',
    '--query.timeout',
    '1m30s',
    '--web.enable-lifecycle',
    '--no-scrape.adjust-timestamps',
    '--web.listen-address=:1',
    '--web.listen-address',
    ':2',
    '--storage.tsdb.retention.size=512MB',
    '--enable-feature=st-storage,nope',
    '--enable-feature=native-histograms',
  )
  expect(flags).toMatchObject({
    'config.file': '/a=b.yml',
    'query.timeout': 90_000,
    'web.enable-lifecycle': true,
    'scrape.adjust-timestamps': false,
    'web.listen-address': [':1', ':2'],
    'storage.tsdb.retention.size': 512 * 1024 ** 2,
  })
  expect([...given]).toContain('query.timeout')
  expect([...features]).toEqual(['st-storage'])
  expect(configFeatures(features)).toEqual({
    protoFirst: true,
    extraScrapeMetrics: false,
    seriesTypes: false,
    startTimes: true,
  })
  expect(warnings).toHaveLength(2)
})

it.each([
  [[], 'none'],
  [['--storage.tsdb.wal-compression'], 'snappy'],
  [['--storage.tsdb.wal-compression-type=zstd'], 'zstd'],
  [['--storage.tsdb.wal-compression', '--storage.tsdb.wal-compression-type=zstd'], 'zstd'],
  [['--no-storage.tsdb.wal-compression', '--storage.tsdb.wal-compression-type=zstd'], 'none'],
  [['--agent'], 'none'],
  [['--agent', '--storage.agent.wal-compression'], 'snappy'],
  [['--agent', '--storage.agent.wal-compression-type=zstd'], 'zstd'],
])('%j compresses the log with %s', (argv, compression) => {
  expect(logCompression(good(...argv))).toBe(compression)
})

it.each([
  [['--foo'], "Error parsing command line arguments: unknown long flag '--foo'", 2],
  [
    ['--quer.timeout=1m'],
    "Error parsing command line arguments: unknown long flag '--quer.timeout', did you mean '--query.timeout'?",
    2,
  ],
  [
    ['--data.retention=1h'],
    "Error parsing command line arguments: unknown long flag '--data.retention', did you mean '--alertmanager.data.retention'?",
    2,
  ],
  [['-x'], "Error parsing command line arguments: unknown short flag '-x'", 2],
  [['word'], 'Error parsing command line arguments: unexpected word', 2],
  [['--', '--x'], 'Error parsing command line arguments: unexpected --x', 2],
  [['--web.enable-lifecycle=true'], 'Error parsing command line arguments: unexpected true', 2],
  [['--config.file'], "Error parsing command line arguments: expected argument for flag '--config.file'", 2],
  [
    ['--query.timeout=1m', '--query.timeout=2m'],
    "Error parsing command line arguments: flag 'query.timeout' cannot be repeated",
    2,
  ],
  [
    ['--query.timeout=5x'],
    'Error parsing command line arguments: unknown unit "x" in duration "5x" (in --query.timeout)',
    2,
  ],
  [
    ['--query.max-samples=x'],
    'Error parsing command line arguments: strconv.ParseFloat: parsing "x": invalid syntax (in --query.max-samples)',
    2,
  ],
  [
    ['--storage.tsdb.retention.size=5'],
    'Error parsing command line arguments: units: unknown unit  in 5 (--storage.tsdb.retention.size needs a unit, as in 5MB or 5GB)',
    2,
  ],
  [
    ['--storage.tsdb.retention.time=30'],
    'Error parsing command line arguments: not a valid duration string: "30" (--storage.tsdb.retention.time needs a unit, as in 30s or 30d)',
    2,
  ],
  [['--log.level=x'], 'Error parsing command line arguments: unrecognized log level x (in --log.level)', 2],
  [
    ['--storage.tsdb.wal-compression-type=x'],
    "Error parsing command line arguments: enum value must be one of snappy,zstd, got 'x' (in --storage.tsdb.wal-compression-type)",
    2,
  ],
  [['--agent', '--query.timeout=1m'], 'The following flag(s) can not be used in agent mode: ["--query.timeout"]', 3],
  [['--storage.agent.path=x'], 'The following flag(s) can only be used in agent mode: ["--storage.agent.path"]', 3],
  [['--auto-gomemlimit.ratio=2'], '--auto-gomemlimit.ratio must be greater than 0 and less than or equal to 1.', 1],
  [['--incidents.max-size=0'], '--incidents.max-size must be at least 1MB.', 1],
  [['--blind-spots.expect-after=0'], '--blind-spots.expect-after must be greater than 0.', 1],
  [['--incidents.retention=0'], '--incidents.retention must be greater than 0.', 1],
  [['--web.search.max-limit=-1'], '--web.search.max-limit must be non-negative; got -1 (use 0 to disable the cap)', 1],
  [
    ['--enable-feature=metadata-default-time-range', '--web.metadata.default-time-range=0s'],
    '--web.metadata.default-time-range must be greater than 0 when metadata-default-time-range is enabled; got 0s',
    1,
  ],
  [
    ['--query.convert-classic-histograms-from=nhcb'],
    '--query.convert-classic-histograms-from requires --enable-feature=promql-native-histograms-as-classic',
    1,
  ],
  [
    ['--web.cors.origin=('],
    'could not compile CORS regex string "(": error parsing regexp: missing closing ): `^(?s:()$`',
    2,
  ],
] as const)('%s', (argv, message, exitCode) => {
  expect(parse(...argv)).toEqual({ kind: 'problem', message, exitCode })
})

it('shows flags as the API does', () => {
  const { flags } = good('--web.listen-address=:1', '--web.listen-address=:2', '--storage.tsdb.wal-segment-size=100MB')
  const shown = flagsForApi(flags, { 'storage.tsdb.retention.time': 15 * 86_400_000 })
  // --cluster.copies is shown beside its new name
  expect(Object.keys(shown)).toHaveLength(serveFlagTable.length + 1)
  expect(shown).toMatchObject({
    'web.listen-address': ':1,:2',
    'query.lookback-delta': '5m',
    'scrape.timestamp-tolerance': '2ms',
    'storage.tsdb.wal-segment-size': '100MiB',
    'storage.tsdb.retention.time': '15d',
    'storage.tsdb.retention.size': '0B',
    agent: 'false',
    'enable-feature': '',
  })
})

it('says which flags are not acted on', () => {
  const parsed = good(
    '--web.enable-otlp-receiver',
    '--auto-gomemlimit.refresh-interval=1s',
    '--query.timeout=1m',
    '--web.max-connections=512',
  )
  expect(unsupportedFlags(parsed, new Set(['query.timeout']))).toEqual([
    '--web.enable-otlp-receiver is not supported yet by this program',
  ])
})

it('helps on 80 columns and hides what is hidden', () => {
  const help = parse('--help')
  expect(help.kind).toBe('help')
  const lines = help.kind === 'help' ? help.text.split('\n') : []
  expect(lines[0]).toBe('usage: promhive serve [<flags>]')
  // longer only where a single word is
  expect(lines.filter((line) => line.length > 80 && !/^ +--[a-z.-]+=|^ +\S+$/.test(line))).toEqual([])
  expect(lines.some((line) => line.includes('samples-per-chunk'))).toBe(false)
  expect(parse('--version')).toEqual({ kind: 'version', text: 'promhive, version 0\n' })
})

it.each([
  ['nats://ann:secret@n1:4222,tls://token@n2', 'nats://xxxxx@n1:4222,tls://xxxxx@n2'],
  ['n1,ann:p@ss@n2', 'n1,xxxxx@n2'],
  ['nats://n1:4222', 'nats://n1:4222'],
])('the API shows --cluster.nats=%s without its credentials', (given, shown) => {
  expect(flagsForApi(parseServeFlags([`--cluster.nats=${given}`]).flags)['cluster.nats']).toBe(shown)
  const argvOf = (addresses) => ['--config.file=a@b', `--cluster.nats=${addresses}`, '--cluster.nats', addresses]
  expect(commandLineForApi(argvOf(given))).toEqual(argvOf(shown))
})

it('hides the keys of a bucket from the API', () => {
  const bucket = 'type: S3\nconfig: { secret_key: hunter2 }'
  expect(flagsForApi(good(`--objstore.config=${bucket}`).flags)['objstore.config']).toBe('<secret>')
  expect(flagsForApi(good().flags)['objstore.config']).toBe('')
  expect(
    commandLineForApi([`--objstore.config=${bucket}`, '--objstore.config', bucket, '--objstore.config-file=a']),
  ).toEqual(['--objstore.config=<secret>', '--objstore.config', '<secret>', '--objstore.config-file=a'])
})

it('begins the help with a valid example and the usual flags, and lists each flag once under its topic', () => {
  const { text } = parse('--help')
  const section = (title) => text.split('\n\n').find((paragraph) => paragraph.startsWith(`${title}:`))
  const listed: string[] = Array.from(text.matchAll(/^ {2}--(?:\[no-\])?([\w.-]+)/gm), ([, name]) => name)
  const visible = serveFlagTable.filter(({ hidden }) => !hidden).map(({ name }) => name)

  expect(text.match(/^\w.*:$/gm).slice(0, 2)).toEqual(['Example:', 'Usual flags:'])
  expect(parse(...section('Example').match(/--\S+/g)).kind).toBe('flags')
  expect(section('Queries')).toContain('--query.timeout=2m')
  expect(section('History in a bucket')).toContain('--query.replica-label=<name>')
  expect(listed.sort()).toEqual([...visible, 'version'].sort())
})

it('takes the working directory for its data, but not for whole blocks too', () => {
  expect(good('--storage.tsdb.path=./').flags['storage.tsdb.path']).toBe('./')
  expect(parse('--storage.tsdb.path=./', '--storage.whole-blocks.path=./').kind).not.toBe('flags')
})

it('refuses an empty path for its data, as an unset variable gives', () => {
  expect(JSON.stringify(parse('--storage.tsdb.path='))).toContain('must not be empty')
})

it('an agent keeps its backlog for as long as every server accepts it', () => {
  expect(parseServeFlags(['--agent'], { program: 'p', version: 'v' })).toMatchObject({
    flags: { 'storage.agent.retention.max-time': limits.backlogMsMin },
  })
})
