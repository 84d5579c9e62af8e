// The commands and flags of `promhive tool tsdb`.
//
// `verb` adds a command whose action gets the arguments and flags, and returns the exit code. `group` adds a command
// that only has subcommands. Actions import their modules when they run, to keep the start quick. Options are declared
// in commander's way: `.option(flags, help, [parser,] default)`.
import { type Command, Option } from 'commander'
import { decodeText } from '../../../core/base/text-file.ts'
import { setSmallHeapFlags } from '../../../core/ports/node/heap-flags.js'
import type { PromqlFeatures } from '../../../promql/ast.ts'
import { exitCodes } from '../check/io.ts'
import {
  gather,
  headerOption,
  httpConfigHelp,
  matchOption,
  readDuration,
  readInteger,
  type Group,
  type Verb,
} from '../command-line.ts'
import { newUlid, progressOf, textFile, toolPorts, type ToolIo } from '../tool-io.ts'
import { defaultUrl } from '../../init/local-service.ts'

const { clock, disk } = toolPorts
const defaultDirectory = 'data/'

export function tsdbCommands(
  tsdb: Command,
  verb: Verb,
  group: Group,
  features: () => PromqlFeatures,
  io: ToolIo,
): void {
  addBlockCommands(tsdb, verb, io)
  addDumpCommands(tsdb, verb, io)
  addExportCommand(tsdb, verb, io)
  addRepairCommand(tsdb, verb, io)
  addBenchCommands(group(tsdb, 'bench', 'Measures the storage.'), verb, io)
  addCreateCommands(
    group(tsdb, 'create-blocks-from', 'Creates blocks from samples of other sources.'),
    verb,
    features,
    io,
  )
}

function addBlockCommands(tsdb: Command, verb: Verb, io: ToolIo): void {
  verb(tsdb, 'list', 'Lists blocks.', async (directory: string | undefined, flags: { humanReadable: boolean }) => {
    const { listBlocks } = await import('./list.ts')
    listBlocks(disk, directory ?? defaultDirectory, flags, io.print)
    return exitCodes.success
  })
    .argument('[directory]', `data directory, default ${defaultDirectory}`)
    .option('-r, --human-readable', 'print times and sizes in a readable format', false)

  verb(
    tsdb,
    'analyze',
    'Shows churn, cardinality and the utilization of chunks.',
    async (directory: string | undefined, blockId: string | undefined, flags: AnalyzeFlags) => {
      const path = directory ?? defaultDirectory
      const options = { ...flags, blockId: blockId ?? '' }
      if (flags.estimateDense) {
        const { estimateDense } = await import('./estimate-dense.ts')
        await estimateDense(disk, path, options, io.print)
      } else {
        const { analyzeTsdb } = await import('./analyze.ts')
        analyzeTsdb(disk, path, options, io.print)
      }
      return exitCodes.success
    },
  )
    .argument('[directory]', `data directory, default ${defaultDirectory}`)
    .argument('[block]', 'default: the last one')
    .option('--limit <count>', 'number of items in each list', readInteger, 20)
    .option('--extended', 'also analyze the chunks', false)
    .option('--match <selector>', 'only series that match', '')
    .addOption(
      new Option(
        '--estimate-dense',
        'instead, estimate what dense blocks would save, and the largest metrics and jobs; of all blocks by default',
      )
        .default(false)
        .conflicts('extended'),
    )
}

function addDumpCommands(tsdb: Command, verb: Verb, io: ToolIo): void {
  for (const name of ['dump', 'dump-openmetrics'] as const) {
    const command = verb(
      tsdb,
      name,
      name === 'dump'
        ? 'Prints samples.'
        : 'Prints samples as OpenMetrics, without native histograms and stale markers.',
      async (directory: string | undefined, flags: DumpFlags) => {
        const [{ dumpTsdb, dumpOpenMetrics }, { decompressors }] = await Promise.all([
          import('./dump.ts'),
          import('../../../server/storage/decompressors.ts'),
        ])
        const options = { minTimeMs: flags.minTime, maxTimeMs: flags.maxTime, match: flags.match }
        const path = directory ?? defaultDirectory
        if (name === 'dump')
          await dumpTsdb(disk, path, { ...options, format: flags.format }, decompressors, io.print, io.printError)
        else await dumpOpenMetrics(disk, path, options, decompressors, io.print, io.printError)
        return exitCodes.success
      },
    )
      .argument('[directory]', `data directory, default ${defaultDirectory}`)
      .option('--min-time <ms>', 'Unix milliseconds', readInteger, -Infinity)
      .option('--max-time <ms>', 'Unix milliseconds', readInteger, Infinity)
      .addOption(matchOption().default([], 'all series'))
      .addOption(
        new Option('--sandbox-dir-root <directory>', 'accepted, but not needed: nothing is written').hideHelp(),
      )
    if (name === 'dump')
      command.addOption(
        new Option('--format <format>', 'output format').choices(['prom', 'seriesjson']).default('prom'),
      )
  }
}

function addExportCommand(tsdb: Command, verb: Verb, io: ToolIo): void {
  const exportAction = async (
    directory: string,
    target: string | undefined,
    flags: Readonly<{ prepare: boolean }>,
  ): Promise<number> => {
    const { exportForPrometheus, prepareExport } = await import('./export.ts')
    if (flags.prepare) prepareExport(directory, target ?? directory, io)
    else await exportForPrometheus(directory, target ?? directory, io)
    return exitCodes.success
  }
  verb(tsdb, 'export', 'Makes all samples of a stopped server readable for Prometheus.', exportAction)
    .argument('<directory>', 'data directory, snapshot or backup of Promhive')
    .argument('[target]', 'a new directory, or that of a stopped Prometheus; default: the same directory')
    .option('--prepare', 'only rewrite dense blocks for a later export, while the server still runs', false)
}

function addRepairCommand(tsdb: Command, verb: Verb, io: ToolIo): void {
  verb(
    tsdb,
    'repair-resets',
    'Removes the false counter resets that an import from VictoriaMetrics has left in a running server.',
    async (directory: string | undefined, flags: RepairResetsFlags) => {
      const { repairResets } = await import('./repair-resets.ts')
      setSmallHeapFlags()
      const server = { url: flags.url, httpConfigFile: flags['http.config.file'], headers: {} }
      await repairResets({ ...flags, server, dataDirectory: directory ?? defaultDirectory }, io)
      return exitCodes.success
    },
  )
    .argument('[directory]', `data directory of that server, default ${defaultDirectory}`)
    .option('--url <url>', 'URL of the server', defaultUrl(io))
    .option('--http.config.file <file>', httpConfigHelp, '')
    .option('--start <time>', 'RFC 3339 or Unix seconds, default the start of the imports into the directory')
    .option('--end <time>', 'RFC 3339 or Unix seconds, default their end')
    .addOption(matchOption().default([], 'names that end in _total, _sum, _count or _bucket'))
    .option('--dry-run', 'only count the values that would change', false)
}

function addBenchCommands(bench: Command, verb: Verb, io: ToolIo): void {
  verb(
    bench,
    'write',
    'Writes simulated scrapes into a new storage.',
    async (file: string | undefined, flags: BenchFlags) => {
      const [{ benchWrite }, { openBenchStorage }] = await Promise.all([
        import('./bench.ts'),
        import('./bench-storage.ts'),
      ])
      await benchWrite(
        { metrics: flags.metrics, scrapes: flags.scrapes },
        {
          print: (line) => {
            io.print(line)
            io.flush()
          },
          monotonicMs: () => clock.monotonicMs(),
          read: () => decodeText(io.readFile(file ?? benchSeriesFile)),
          open: () => openBenchStorage(flags.out),
        },
      )
      return exitCodes.success
    },
  )
    .argument('[file]', `file with series, one JSON object per line, default ${benchSeriesFile}`)
    .option('--out <directory>', 'directory of the new storage; files of an earlier run are deleted', 'benchout')
    .option('--metrics <count>', 'number of series to read', readInteger, 10_000)
    .option('--scrapes <count>', 'number of scrapes to simulate', readInteger, 3_000)
}

const forceHelp = "add samples even if the server's retention would remove them at once"

function addCreateCommands(create: Command, verb: Verb, features: () => PromqlFeatures, io: ToolIo): void {
  create
    .option('-r, --human-readable', 'print times and sizes in a readable format', false)
    .option('-q, --quiet', 'do not print the blocks', false)
    .addOption(new Option('--max-block-duration <duration>').argParser(readDuration).default(0).hideHelp())
    .addOption(new Option('--allow-incompatible-block-duration').default(false).hideHelp())

  // The flags of `create-blocks-from` itself, which apply to all subcommands
  const sharedFlags = (): CreateFlags => {
    type ParentFlags = {
      humanReadable: boolean
      quiet: boolean
      maxBlockDuration: number
      allowIncompatibleBlockDuration: boolean
    }
    const { humanReadable, quiet, maxBlockDuration, allowIncompatibleBlockDuration } = create.opts<ParentFlags>()
    return {
      humanReadable,
      quiet,
      maxBlockMs: maxBlockDuration,
      allowsIncompatibleDuration: allowIncompatibleBlockDuration,
    }
  }

  verb(
    create,
    'openmetrics <file>',
    'Reads an OpenMetrics text.',
    async (file: string, directory: string | undefined, flags: { label: string[]; force: boolean }) => {
      const { createBlocksFromOpenMetrics, readLabelFlag } = await import('./create-blocks.ts')
      const options = {
        ...sharedFlags(),
        outputDirectory: directory ?? defaultDirectory,
        labels: flags.label.map(readLabelFlag),
      }
      const { checkAgainstRetention } = await import('./retention-check.ts')
      const onOldest = (oldestMs: number): void =>
        checkAgainstRetention({ dataDirectory: options.outputDirectory, oldestMs, force: flags.force }, io)
      createBlocksFromOpenMetrics(textFile(file), options, {
        disk,
        newUlid,
        print: io.print,
        progress: progressOf(io),
        onOldest,
      })
      return exitCodes.success
    },
  )
    .argument('[directory]', `directory for the blocks, default ${defaultDirectory}`)
    .addOption(
      new Option('--label <name=value>', 'label of every series; may be repeated')
        .argParser(gather) // collects the repeated values in a list
        .default([], 'none'),
    )
    .option('--force', forceHelp, false)

  verb(
    create,
    'rules <files...>',
    'Evaluates recording rules over a past time range on a server.',
    async (files: string[], flags: CreateRulesFlags) => {
      const { createFromRules } = await import('./create-from-rules.ts')
      return createFromRules(
        files,
        { ...sharedFlags(), ...flags, httpConfigFile: flags['http.config.file'], features: features() },
        io,
      )
    },
  )
    .option('--url <url>', 'URL of the server with the data', defaultUrl(io))
    .option('--http.config.file <file>', httpConfigHelp, '')
    .requiredOption('--start <time>', 'RFC 3339 or Unix seconds')
    .option('--end <time>', 'RFC 3339 or Unix seconds, default three hours ago', '')
    .option('--output-dir <directory>', 'directory for the blocks', defaultDirectory)
    .option('--eval-interval <duration>', 'interval of groups without one', readDuration, 60_000)
    .option('--force', forceHelp, false)

  verb(
    create,
    'url <url>',
    'Imports samples from VictoriaMetrics, or from a server with remote read. Resumes if it is repeated.',
    async (url: string, directory: string | undefined, flags: CreateFromUrlFlags) => {
      const { createFromUrl } = await import('./create-from-url.ts')
      // On a large machine, V8 would let garbage take more memory than the import needs
      setSmallHeapFlags()
      const server = { url, httpConfigFile: flags['http.config.file'], headers: flags.header }
      const ownUrl = flags['server.url']
      const ownServer =
        ownUrl === undefined
          ? undefined
          : { url: ownUrl, httpConfigFile: flags['server.http.config.file'], headers: {} }
      const dataDirectory = directory ?? defaultDirectory
      await createFromUrl({ ...sharedFlags(), ...flags, server, ownServer, dataDirectory }, io)
      return exitCodes.success
    },
  )
    .argument('[directory]', `data directory, default ${defaultDirectory}`)
    .requiredOption('--start <time>', 'RFC 3339 or Unix seconds')
    .option('--end <time>', 'RFC 3339 or Unix seconds, default the time at which this import first ran')
    .addOption(matchOption().default([], 'all series'))
    .option('--http.config.file <file>', httpConfigHelp, '')
    .addOption(headerOption())
    .option('--server.url <url>', 'for a hive: URL of a node, whose samples are compared with rounded values')
    .option('--server.http.config.file <file>', 'like --http.config.file, for --server.url', '')
    .option('--concurrency <count>', 'number of requests at a time, at most 16', readInteger, 1)
    .option('--dry-run', 'only estimate the time and the disk space', false)
    .option('--force', `${forceHelp}, or if rounded values may cause false counter resets`, false)
}

/** promtool's default, a path in Prometheus' source tree. */
const benchSeriesFile = '../../tsdb/testdata/20kseries.json'
type BenchFlags = { out: string; metrics: number; scrapes: number }
type AnalyzeFlags = { limit: number; extended: boolean; estimateDense: boolean; match: string }
type DumpFlags = { minTime: number; maxTime: number; match: string[]; format: 'prom' | 'seriesjson' }
type CreateFlags = {
  humanReadable: boolean
  quiet: boolean
  /** 0 for the default of the subcommand. */
  maxBlockMs: number
  /** If set, `maxBlockMs` is not rounded to one of the block lengths that Prometheus uses. */
  allowsIncompatibleDuration: boolean
}
type CreateRulesFlags = {
  url: string
  start: string
  end: string
  outputDir: string
  evalInterval: number
  force: boolean
  'http.config.file': string
}
type CreateFromUrlFlags = {
  start: string
  end?: string
  match: string[]
  header: Record<string, string>
  concurrency: number
  dryRun: boolean
  force: boolean
  'http.config.file': string
  'server.url'?: string
  'server.http.config.file': string
}
type RepairResetsFlags = {
  url: string
  start?: string
  end?: string
  match: string[]
  dryRun: boolean
  'http.config.file': string
}
