// `promhive amtool`: commands, flags and exit codes of amtool, and further commands: `acknowledge`, `explain` and
// `receiver test`.
//
// This file only declares the command line. Each command runs with a `Session`, which has the client, the printer and
// the values of the global flags.
import { homedir, userInfo } from 'node:os'
import { Command, CommanderError, InvalidArgumentError, Option, type CommandOptions } from 'commander'
import type { MatcherMode } from '../../alerting/alertmanager/matching/matchers.ts'
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import { readGoDuration } from '../../core/model/go-duration.ts'
import { nodeHttp } from '../../core/ports/node/http/http.ts'
import { buildInfo } from '../../server/prometheus/build-info.ts'
import { toolIo, toolPorts } from '../tool/tool-io.ts'
import type { ToolIo } from '../tool/tool-io.ts'
import { acknowledge, type AcknowledgeFlags } from './acknowledge.ts'
import { addAlert, queryAlerts } from './alerts.ts'
import type { AlertQuery, AlertToAdd } from './alerts.ts'
import { checkConfigs } from './check-config.ts'
import { connect } from './client.ts'
import type { Client, Status } from './client.ts'
import { generated } from './completion.ts'
import { explain } from './explain.ts'
import { formats, printerOf } from './format.ts'
import type { Format } from './format.ts'
import { queryIncidents, showIncident, summarizeIncidents, type IncidentFlags } from './incidents.ts'
import { testReceiver } from './receiver-test.ts'
import { showRoutes, testRoutes } from './routes.ts'
import {
  addSchedule,
  asksForSchedule,
  endSchedules,
  listSchedules,
  skipWindow,
  type ScheduleFlags,
} from './schedules.ts'
import type { Session } from './session.ts'
import { applySettings, readSettings, settingsFiles } from './settings.ts'
import { addSilence, expireSilences, importSilences, querySilences, updateSilences } from './silences.ts'
import type { SilenceChange, SilenceToAdd } from './silences.ts'
import { renderTemplate } from './templates.ts'
import { localUrl } from '../init/local-service.ts'
import { environmentOf, expandEnvOption, type ExpandEnvFlag } from '../tool/expand-env-option.ts'
import { readableDefaults } from '../tool/readable-defaults.ts'

const userAgent = `amtool/${buildInfo.version}`
const http = nodeHttp({ environment: process.env, userAgent })

/** Runs a command line, which does not include `amtool`. @returns the exit code: 0 success, 1 failure. */
export async function amtool(argv: readonly string[]): Promise<number> {
  const io = toolIo()
  let hasSucceeded = true
  const program = commands(io, (isSuccess) => (hasSucceeded = isSuccess))
  // Some flags only print a completion script or the man page
  const text = generated(program, argv)
  if (text !== null) {
    io.write(text)
    io.flush()
    return 0
  }
  try {
    // amtool's config.yml sets the defaults of flags
    applySettings(program, readSettings(settingsFiles(homedir(), process.env), io))
    await program.parseAsync(argv, { from: 'user' })
    return hasSucceeded ? 0 : 1
  } catch (thrown) {
    if (thrown instanceof CommanderError) return thrown.exitCode
    // Expected failures and failed system calls get a short message. Anything else is a bug, and keeps its stack
    if (!(thrown instanceof PromhiveError) && !(thrown instanceof Error && 'syscall' in thrown)) throw thrown
    io.printError(`amtool: error: ${messageOf(thrown)}`)
    return 1
  } finally {
    io.flush()
  }
}

/** For `promhive completion`. */
export const commandLine = (): Command => commands(toolIo(), () => {})

/** `timeout` is in milliseconds. A text flag that is not given and has no default is ''. */
type GlobalFlags = Readonly<{
  'alertmanager.url': string
  output: Format
  timeout: number
  'http.config.file': string
  'date.format': string
  versionCheck: boolean
  verbose: boolean
  enableFeature: string
}>

/** Without a URL, a command uses the server of `promhive init`, unless it reads a configuration file instead. */
function sessionOf(flags: GlobalFlags & ExpandEnvFlag, readsFile: boolean, io: ToolIo): Session {
  const serviceUrl = readsFile ? null : localUrl('alertmanager', io)
  const url = flags['alertmanager.url'] || (serviceUrl ?? '')
  const client = (): Client => {
    if (url === '') throw new PromhiveError('BAD_REQUEST', 'required flag --alertmanager.url not provided')
    const { timeout: timeoutMs, versionCheck: checksVersion, verbose: isVerbose } = flags
    return connect({ url, httpConfigFile: flags['http.config.file'], timeoutMs, checksVersion, isVerbose }, http, io)
  }
  return {
    client,
    hasServer: url !== '',
    printer: printerOf(flags.output, flags['date.format']),
    mode: modeOf(flags.enableFeature),
    envOf: environmentOf(flags, io),
    nowMs: () => toolPorts.clock.nowMs(),
    io,
  }
}

/** Chooses the parser for matchers. `fallback` accepts both the UTF-8 and the classic syntax. */
function modeOf(features: string): MatcherMode {
  const named = features.split(',')
  return named.includes('classic-mode') ? 'classic' : named.includes('utf8-strict-mode') ? 'utf8-strict' : 'fallback'
}

/**
 * Runs a command, and returns false if it has failed. `words` are its positional arguments; for a single one such as
 * `<id>`, commander passes the string itself. `flags` has the type `never`, so that each command can declare its own.
 */
type Run = (session: Session, words: readonly string[], flags: never) => Promise<boolean | void> | boolean | void

function commands(io: ToolIo, onResult: (isSuccess: boolean) => void): Command {
  const program = new Command('promhive amtool')
    .description(
      `The commands of amtool: view and change the state of an Alertmanager.\n\nDefaults for all flags can be set in ~/.config/amtool/config.yml or /etc/amtool/config.yml, such as \`alertmanager.url: http://localhost:9093\`.`,
    )
    .version(`amtool, version ${buildInfo.version} (promhive, node ${process.version})`, '--version')
    .exitOverride()
    .showHelpAfterError('Try --help.')
    .showSuggestionAfterError(true)
    .option('--date.format <layout>', "format of printed dates, as in Go's time package", '2006-01-02 15:04:05 MST')
    .option('-v, --verbose', 'print requests to standard error', false)
    .option('--alertmanager.url <url>', "URL of the Alertmanager; if empty, that of this machine's service", '')
    .addOption(new Option('-o, --output <format>', 'output format').choices(formats).default('simple'))
    .option('--timeout <duration>', 'how long to wait for an answer', readDuration, 30_000)
    .option(
      '--http.config.file <file>',
      'file with HTTP client settings (basic_auth, authorization, oauth2, tls_config, …)',
      '',
    )
    .option('--version-check', 'warn if the Alertmanager has another version; the default', true)
    .option('--no-version-check', 'do not check the version')
    .option('--enable-feature <names>', 'parser for matchers: classic-mode or utf8-strict-mode', '')
    .addOption(expandEnvOption())
  program.configureHelp({ ...readableDefaults, showGlobalOptions: true })

  // `verb` adds a command that runs something, and `group` one that only has subcommands
  const verb = (parent: Command, usage: string, about: string, run: Run, options: CommandOptions = {}): Command =>
    parent
      .command(usage, options)
      .description(about)
      .action(async (...given: unknown[]) => {
        // Commander passes the positional arguments if the command declares any, then the flags, then the command
        // So only a command with positional arguments gets more than two values
        const [words, flags] = given.length > 2 ? [given[0], given.at(-2)] : [[], given[0]]
        const readsFile = Boolean((given.at(-1) as Command).optsWithGlobals()['config.file'])
        const session = sessionOf(program.opts<GlobalFlags & ExpandEnvFlag>(), readsFile, io)
        onResult((await run(session, words as string[], flags as never)) !== false)
      })
  const group = (parent: Command, name: string, about: string): Command =>
    parent.command(name).description(about).helpCommand(false)

  alertCommands(group(program, 'alert', 'Adds or queries alerts.'), verb)
  silenceCommands(group(program, 'silence', 'Adds, changes, expires or queries silences.'), verb, group)
  verb(
    program,
    'check-config [files...]',
    'Checks configuration files and their templates, or standard input if no file is given.',
    (session, files) => {
      const failed = checkConfigs(files.length === 0 ? ['/dev/stdin'] : files, session, toolPorts.clock)
      if (failed > 0) throw new PromhiveError('CONFIG_INVALID', `failed to validate ${failed} file(s)`)
    },
  )
  const cluster = group(program, 'cluster', 'Shows the state of the cluster and its peers.')
  const showCluster: Run = async (session) => io.write(session.printer.cluster((await statusOf(session)).cluster))
  verb(cluster, 'show', 'Shows the state of the cluster and its peers.', showCluster, { isDefault: true })
  configCommands(group(program, 'config', 'Shows the configuration of an Alertmanager.'), verb, group)
  templateCommands(group(program, 'template', 'Tests templates.'), verb)
  ownCommands(program, verb, group)
  incidentCommands(group(program, 'incident', 'Shows the record of incidents of a Promhive server.'), verb)
  return program
}

/** Adds a command that runs something. The default one runs if its parent is given no subcommand. */
type Verb = (parent: Command, usage: string, about: string, run: Run, options?: CommandOptions) => Command
/** Adds a command that only has subcommands. */
type Group = (parent: Command, name: string, about: string) => Command

const statusOf = (session: Session): Promise<Status> => session.client().get<Status>('/api/v2/status')
/** Collects the values of a repeated flag. */
const appendValue = (value: string, before: unknown): string[] => [
  ...(Array.isArray(before) ? (before as string[]) : []),
  value,
]
const annotation = (): Option =>
  new Option('--annotation <name=value>', 'annotation of the alert or silence; may be repeated')
    .argParser(appendValue)
    .default([], 'none')
const timeHelp = 'RFC 3339: 2006-01-02T15:04:05-07:00'
const wordsHelp =
  'Matchers such as severity=page or \'instance=~"db.*"\'; a first word without an operator is the name of the alert.'

function readDuration(text: string): number {
  const value = readGoDuration(text)
  if (typeof value !== 'number') throw new InvalidArgumentError(value.problem)
  return value
}

function alertCommands(alert: Command, verb: Verb): void {
  verb(
    alert,
    'query [matchers...]',
    `Lists alerts. ${wordsHelp}`,
    (session, words, flags: AlertQuery) => queryAlerts(words, flags, session),
    { isDefault: true },
  )
    .option('-i, --inhibited', 'list inhibited alerts', false)
    .option('-s, --silenced', 'list silenced alerts', false)
    .option('-a, --active', 'list active alerts; the default', false)
    .option('-u, --unprocessed', 'list alerts that have not reached the routes yet', false)
    .option('-r, --receiver <regex>', 'list only alerts for matching receivers', '')
  verb(
    alert,
    'add [labels...]',
    'Adds an alert: promhive amtool alert add Down instance=a',
    (session, words, flags: AlertToAdd) => addAlert(words, flags, session),
  )
    .option('--generator-url <url>', 'URL of the source of the alert', '')
    .option('--start <time>', timeHelp, '')
    .option('--end <time>', timeHelp, '')
    .addOption(annotation())
}

function silenceCommands(silence: Command, verb: Verb, group: Group): void {
  const times = (command: Command): Command =>
    command.option('--start <time>', timeHelp, '').option('--end <time>', `${timeHelp}; overrides the duration`, '')
  times(
    verb(
      silence,
      'add [matchers...]',
      `Adds a silence. ${wordsHelp}`,
      (session, words, flags: SilenceToAdd & ScheduleFlags) =>
        asksForSchedule(flags) ? addSchedule(words, flags, session) : addSilence(words, flags, session),
    ),
  )
    .addOption(new Option('-a, --author <name>', 'author of the silence').default(userName(), 'your user name'))
    .addOption(new Option('--require-comment', 'reject a silence without a comment').default(true).hideHelp())
    .addOption(new Option('--no-require-comment').hideHelp())
    .option('-d, --duration <duration>', 'duration of the silence', '1h')
    .option('-c, --comment <text>', 'reason for the silence', '')
    .addOption(annotation())
    .option('--schedule <cron>', "repeat the silence, starting at these times: '0 2 * * SUN'", '')
    .addOption(
      new Option('--timezone <name>', 'time zone of the schedule, such as Europe/Berlin').default('', "this machine's"),
    )
    .option('--first-day <day>', 'first day of the schedule: 2006-01-02', '')
    .option('--last-day <day>', 'last day on which a window of the schedule starts', '')
  scheduleCommands(group(silence, 'schedule', 'Lists, skips or ends the schedules of `silence add --schedule`.'), verb)
  verb(silence, 'expire [ids...]', 'Ends silences.', (session, ids) => expireSilences(ids, session))
  verb(
    silence,
    'import [file]',
    'Adds the silences of a file with the output of `silence query -o json`, or of standard input if no file is given.',
    (session, file, flags: { force: boolean; worker: number }) =>
      importSilences((file as unknown as string | undefined) ?? '', flags, session),
  )
    .option('-f, --force', 'add silences again even if they exist', false)
    .option('-w, --worker <count>', 'number of concurrent requests', Number, 8)
  verb(
    silence,
    'query [matchers...]',
    `Lists silences. ${wordsHelp}`,
    (session, words, flags: Record<string, unknown>) =>
      querySilences(
        words,
        {
          ...(flags as { expired: boolean; quiet: boolean; createdBy: string; id: string }),
          withinMs: flags['within'] as number,
        },
        session,
      ),
    { isDefault: true },
  )
    .option('--expired', 'list expired silences', false)
    .option('-q, --quiet', 'print only ids', false)
    .option('--created-by <name>', 'list only silences of this author', '')
    .option('--id <id>', 'list only the silence with this id', '')
    .option('--within <duration>', 'list only silences that expire, or expired, within this time', readDuration, 0)
  times(
    verb(silence, 'update [ids...]', 'Changes silences.', (session, ids, flags: SilenceChange) =>
      updateSilences(ids, flags, session),
    ),
  )
    .option('-q, --quiet', 'print only ids', false)
    .option('-d, --duration <duration>', 'duration, from the start of each silence', '')
    .option('-c, --comment <text>', 'reason for the silence', '')
}

function scheduleCommands(schedule: Command, verb: Verb): void {
  verb(
    schedule,
    'list',
    'Lists schedules, each with its current or next window.',
    (session, _, { quiet }: { quiet: boolean }) =>
      listSchedules({ quiet, isJson: schedule.optsWithGlobals<GlobalFlags>().output === 'json' }, session),
    { isDefault: true },
  ).option('-q, --quiet', 'print only ids', false)
  verb(
    schedule,
    'skip <id>',
    'Skips one window of a schedule: the current one, or else the next.',
    (session, id, { start }: { start: string }) => skipWindow(String(id), start, session),
  ).option(
    '--start <time>',
    `skip the windows that start on this day (2006-01-02), or the one at this time; ${timeHelp}`,
    '',
  )
  verb(schedule, 'end <ids...>', 'Ends schedules, and their current windows.', (session, ids) =>
    endSchedules(ids, session),
  )
}

function userName(): string {
  try {
    return userInfo().username
  } catch {
    return ''
  }
}

function configCommands(config: Command, verb: Verb, group: Group): void {
  verb(
    config,
    'show',
    'Shows the configuration of an Alertmanager.',
    async (session) => session.io.write(session.printer.config(await statusOf(session))),
    { isDefault: true },
  )
  const routes = group(config, 'routes', 'Shows the routing tree of a file or of an Alertmanager.').option(
    '--config.file <file>',
    'read the routes from this file instead of the Alertmanager',
    '',
  )
  const configFile = (): string => routes.opts<Record<string, string>>()['config.file']!
  verb(routes, 'show', 'Shows the routing tree.', (session) => showRoutes(configFile(), session), { isDefault: true })
  verb(
    routes,
    'test [labels...]',
    'Lists the receivers of an alert with these labels.',
    (session, words, flags: Record<string, unknown>) =>
      testRoutes(
        words,
        { configFile: configFile(), receivers: flags['verify.receivers'] as string, tree: flags['tree'] as boolean },
        session,
      ),
  )
    .option('--verify.receivers <names>', 'fail if the receivers differ from these, separated by commas', '')
    .option('--tree', 'show the matching routes as a tree', false)
}

function templateCommands(template: Command, verb: Verb): void {
  verb(template, 'render', 'Executes a template.', (session, _, flags: Record<string, unknown>) => {
    const options = {
      glob: flags['template.glob'] as string[],
      text: flags['template.text'] as string,
      type: flags['template.type'] as 'text' | 'html',
      data: flags['template.data'] as string,
    }
    renderTemplate(options, session, toolPorts.clock)
  })
    .addOption(
      new Option('--template.glob <glob>', 'files with definitions; may be repeated')
        .argParser(appendValue)
        .makeOptionMandatory(),
    )
    .requiredOption('--template.text <text>', 'the template to execute: \'{{ template "slack.default.text" . }}\'')
    .addOption(new Option('--template.type <type>', 'escaping of the output').choices(['text', 'html']).default('text'))
    .option('--template.data <file>', 'JSON file with alerts, in the format of webhooks; default: example alerts', '')
}

/** Commands that Alertmanager's amtool does not have. */
function ownCommands(program: Command, verb: Verb, group: Group): void {
  verb(
    program,
    'acknowledge [matchers...]',
    `Stops the repeats of firing alerts until they are resolved. ${wordsHelp}`,
    (session, words, flags: AcknowledgeFlags) =>
      acknowledge(words, flags, program.opts<GlobalFlags>().output === 'json', session),
  )
    .addOption(new Option('-a, --author <name>', 'who is working on the alerts').default(userName(), 'your user name'))
    .option('-c, --comment <text>', 'a note for the others', '')
    .option('-d, --duration <duration>', 'when repeats resume at the latest; default: a day', '')
    .option('--withdraw', 'end the acknowledgements instead', false)
  verb(
    program,
    'explain [matchers...]',
    `Explains why notifications about an alert were or were not sent. ${wordsHelp}`,
    (session, words, flags: Record<string, unknown>) =>
      explain(words, flags['group'] as string, program.opts<GlobalFlags>().output === 'json', session),
  ).option('--group <key>', 'key of a group, from notifications or logs', '')
  const receiver = group(program, 'receiver', 'Tests receivers.')
  verb(
    receiver,
    'test <name...>',
    'Sends a test notification to a receiver, from the server or, with --config.file, from this machine: receiver test team-a severity=page',
    async (session, words, flags: Record<string, unknown>) => {
      const { nodeMail } = await import('../../core/ports/node/mail.ts')
      const [name = '', ...labels] = words
      const test = {
        configFile: flags['config.file'] as string,
        integration: flags['integration'] as string,
        resolved: flags['resolved'] as boolean,
        externalUrl: flags['externalUrl'] as string,
        annotation: flags['annotation'] as string[],
        timeoutMs: program.opts<GlobalFlags>().timeout,
      }
      const parts = { clock: toolPorts.clock, http, mail: nodeMail(), files: toolPorts.disk, environment: process.env }
      return testReceiver(name, labels, test, session, parts)
    },
  )
    .option('--config.file <file>', 'configuration file with the receiver', '')
    .option('--integration <name>', 'test only this integration: slack, or slack[1] for the second one', '')
    .option('--resolved', 'send the notification for a resolved alert', false)
    .option('--external-url <url>', 'base URL of links, with --config.file', 'http://localhost:9093')
    .addOption(annotation())
}

function incidentCommands(incident: Command, verb: Verb): void {
  const isJson = (): boolean => incident.optsWithGlobals<GlobalFlags>().output === 'json'
  const filtered = (command: Command): Command =>
    command
      .option(
        '--since <time>',
        'only incidents that were active since then: a duration such as 12h, or RFC 3339',
        '24h',
      )
      .option('--until <time>', 'only incidents that were active until then', '')
      .option('-r, --receiver <name>', 'only incidents of which this receiver was notified', '')
      .option('--undelivered', 'only incidents with a receiver that could not be notified', false)
      .addOption(
        new Option('--state <state>', 'pending, firing, resolved or cleared; may be repeated')
          .argParser(appendValue)
          .default([], 'all but cleared'),
      )
  const zone = (): Option =>
    new Option('--timezone <name>', 'time zone, such as Europe/Berlin').default('', "this machine's")
  filtered(
    verb(
      incident,
      'query [matchers...]',
      `Lists incidents, the latest first. ${wordsHelp}`,
      (session, words, flags: IncidentFlags) => queryIncidents(words, flags, isJson(), session),
      { isDefault: true },
    ),
  )
    .option('--limit <count>', 'number of incidents on a page', '100')
    .option('--after <id>', 'continue after this incident', '')
  filtered(
    verb(
      incident,
      'summary [matchers...]',
      'Counts incidents by rule: how many paged, at night, or for under five minutes.',
      (session, words, flags: IncidentFlags) => summarizeIncidents(words, flags, isJson(), session),
    ),
  ).addOption(zone())
  verb(
    incident,
    'show <id>',
    'Prints an incident with its timeline as Markdown.',
    (session, id, flags: IncidentFlags) => showIncident(String(id), flags, isJson(), session),
  ).addOption(zone())
}
