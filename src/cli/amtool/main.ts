// `promhive amtool`: commands, flags and exit codes of amtool, and further commands: `acknowledge`, `explain` and
// `receiver test`.
//
// This file only declares the command line. Each command runs with a `Session`, which has the client, the printer and
// the values of the global flags. The last argument of commander's `option` is the default of the flag.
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
import { connect } from './client.ts'
import type { Client, Status } from './client.ts'
import { generatedText } from './completion.ts'
import { explain } from './explain.ts'
import { formats, printerOf } from './format.ts'
import type { Format } from './format.ts'
import { queryIncidents, showIncident, summarizeIncidents, type IncidentFlags } from './incidents.ts'
import { withMaintenanceOptions } from './maintenance-flags.ts'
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
import type { SilenceChange, SilenceQuery, SilenceToAdd } from './silences.ts'
import { localUrl } from '../init/local-service.ts'
import { environmentOf, expandEnvOption, type ExpandEnvFlag } from '../tool/expand-env-option.ts'
import { readableDefaults } from '../tool/readable-defaults.ts'

/** The default of a text flag that has no value unless it is given. */
const notGiven = ''
const defaultTimeoutMs = 30_000
const defaultImportWorkers = 8
const noTimeLimit = 0

const userAgent = `amtool/${buildInfo.version}`
const http = nodeHttp({ environment: process.env, userAgent })

/** Runs a command line, which does not include `amtool`. @returns the exit code: 0 success, 1 failure. */
export async function amtool(argv: readonly string[]): Promise<number> {
  const io = toolIo()
  let hasSucceeded = true
  const program = buildProgram(io, (isSuccess) => {
    hasSucceeded = isSuccess
  })

  // Some flags only print a completion script or the man page
  const text = generatedText(program, argv)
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
    const isSystemError = thrown instanceof Error && 'syscall' in thrown
    if (!(thrown instanceof PromhiveError) && !isSystemError) throw thrown
    io.printError(`amtool: error: ${messageOf(thrown)}`)
    return 1
  } finally {
    io.flush()
  }
}

/** For `promhive completion`. */
export const commandLine = (): Command => buildProgram(toolIo(), () => {})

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
function openSession(flags: GlobalFlags & ExpandEnvFlag, readsFile: boolean, io: ToolIo): Session {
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
  const featureNames = features.split(',')
  if (featureNames.includes('classic-mode')) return 'classic'
  if (featureNames.includes('utf8-strict-mode')) return 'utf8-strict'
  return 'fallback'
}

/**
 * Runs a command, and returns false if it has failed. `words` are its positional arguments; for a single one such as
 * `<id>`, commander passes the string itself. `flags` has the type `never`, so that each command can declare its own.
 */
type Run = (session: Session, words: readonly string[], flags: never) => Promise<boolean | void> | boolean | void

/** Adds a command that runs something. With `isDefault`, it runs if its parent is given no subcommand. */
type AddCommand = (parent: Command, usage: string, about: string, run: Run, options?: CommandOptions) => Command

/** Adds a command that only has subcommands. */
const addGroup = (parent: Command, name: string, about: string): Command =>
  parent.command(name).description(about).helpCommand(false)

function buildProgram(io: ToolIo, onResult: (isSuccess: boolean) => void): Command {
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
    .option('--alertmanager.url <url>', "URL of the Alertmanager; if empty, that of this machine's service", notGiven)
    .addOption(new Option('-o, --output <format>', 'output format').choices(formats).default('simple'))
    .option('--timeout <duration>', 'how long to wait for an answer', readDuration, defaultTimeoutMs)
    .option(
      '--http.config.file <file>',
      'file with HTTP client settings (basic_auth, authorization, oauth2, tls_config, …)',
      notGiven,
    )
    .option('--version-check', 'warn if the Alertmanager has another version; the default', true)
    .option('--no-version-check', 'do not check the version')
    .option('--enable-feature <names>', 'parser for matchers: classic-mode or utf8-strict-mode', notGiven)
    .addOption(expandEnvOption())
  program.configureHelp({ ...readableDefaults, showGlobalOptions: true })

  const addCommand: AddCommand = (parent, usage, about, run, options = {}) =>
    parent
      .command(usage, options)
      .description(about)
      .action(async (...actionArguments: unknown[]) => {
        // Commander passes the positional arguments if the command declares any, then the flags, then the command
        const command = actionArguments.pop() as Command
        const flags = actionArguments.pop()
        const words = actionArguments.length > 0 ? actionArguments[0] : []

        const readsFile = Boolean(command.optsWithGlobals()['config.file'])
        const session = openSession(program.opts<GlobalFlags & ExpandEnvFlag>(), readsFile, io)
        const result = await run(session, words as string[], flags as never)
        onResult(result !== false)
      })

  alertCommands(addGroup(program, 'alert', 'Adds or queries alerts.'), addCommand)
  silenceCommands(addGroup(program, 'silence', 'Adds, changes, expires or queries silences.'), addCommand)
  addCommand(
    program,
    'check-config [files...]',
    'Checks configuration files and their templates, or standard input if no file is given.',
    async (session, files) => {
      const { checkConfigs } = await import('./check-config.ts')
      const failed = checkConfigs(files.length === 0 ? ['/dev/stdin'] : files, session, toolPorts.clock)
      if (failed > 0) throw new PromhiveError('CONFIG_INVALID', `failed to validate ${failed} file(s)`)
    },
  )

  const cluster = addGroup(program, 'cluster', 'Shows the state of the cluster and its peers.')
  const showCluster: Run = async (session) => io.write(session.printer.cluster((await fetchStatus(session)).cluster))
  addCommand(cluster, 'show', 'Shows the state of the cluster and its peers.', showCluster, { isDefault: true })

  configCommands(addGroup(program, 'config', 'Shows the configuration of an Alertmanager.'), addCommand)
  templateCommands(addGroup(program, 'template', 'Tests templates.'), addCommand)
  additionalCommands(program, addCommand)
  incidentCommands(addGroup(program, 'incident', 'Shows the record of incidents of a Promhive server.'), addCommand)
  return program
}

const fetchStatus = (session: Session): Promise<Status> => session.client().get<Status>('/api/v2/status')

/** Collects the values of a repeated flag. */
function appendValue(value: string, earlier: unknown): string[] {
  return Array.isArray(earlier) ? [...(earlier as string[]), value] : [value]
}

const annotationOption = (): Option =>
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

function alertCommands(alert: Command, addCommand: AddCommand): void {
  addCommand(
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
    .option('-r, --receiver <regex>', 'list only alerts for matching receivers', notGiven)

  addCommand(
    alert,
    'add [labels...]',
    'Adds an alert: promhive amtool alert add Down instance=a',
    (session, words, flags: AlertToAdd) => addAlert(words, flags, session),
  )
    .option('--generator-url <url>', 'URL of the source of the alert', notGiven)
    .option('--start <time>', timeHelp, notGiven)
    .option('--end <time>', timeHelp, notGiven)
    .addOption(annotationOption())
}

function silenceCommands(silence: Command, addCommand: AddCommand): void {
  const withTimeOptions = (command: Command): Command =>
    command
      .option('--start <time>', timeHelp, notGiven)
      .option('--end <time>', `${timeHelp}; overrides the duration`, notGiven)

  const add = addCommand(
    silence,
    'add [matchers...]',
    `Adds a silence. ${wordsHelp}`,
    (session, words, flags: SilenceToAdd & ScheduleFlags) =>
      asksForSchedule(flags) ? addSchedule(words, flags, session) : addSilence(words, flags, session),
  )
  withTimeOptions(add)
    .addOption(new Option('-a, --author <name>', 'author of the silence').default(userName(), 'your user name'))
    .addOption(new Option('--require-comment', 'reject a silence without a comment').default(true).hideHelp())
    .addOption(new Option('--no-require-comment').hideHelp())
    .option('-d, --duration <duration>', 'duration of the silence', '1h')
    .option('-c, --comment <text>', 'reason for the silence', notGiven)
    .addOption(annotationOption())
    .option('--schedule <cron>', "repeat the silence, starting at these times: '0 2 * * SUN'", notGiven)
    .addOption(
      new Option('--timezone <name>', 'time zone of the schedule, such as Europe/Berlin').default(
        notGiven,
        "this machine's",
      ),
    )
    .option('--first-day <day>', 'first day of the schedule: 2006-01-02', notGiven)
    .option('--last-day <day>', 'last day on which a window of the schedule starts', notGiven)
  withMaintenanceOptions(add)

  scheduleCommands(
    addGroup(silence, 'schedule', 'Lists, skips or ends the schedules of `silence add --schedule`.'),
    addCommand,
  )

  addCommand(silence, 'expire [ids...]', 'Ends silences.', (session, ids) => expireSilences(ids, session))

  addCommand(
    silence,
    'import [file]',
    'Adds the silences of a file with the output of `silence query -o json`, or of standard input if no file is given.',
    (session, file: unknown, flags: { force: boolean; worker: number }) =>
      importSilences((file as string | undefined) ?? notGiven, flags, session),
  )
    .option('-f, --force', 'add silences again even if they exist', false)
    .option('-w, --worker <count>', 'number of concurrent requests', Number, defaultImportWorkers)

  addCommand(
    silence,
    'query [matchers...]',
    `Lists silences. ${wordsHelp}`,
    (session, words, flags: Omit<SilenceQuery, 'withinMs'> & { within: number }) =>
      querySilences(words, { ...flags, withinMs: flags.within }, session),
    { isDefault: true },
  )
    .option('--expired', 'list expired silences', false)
    .option('-q, --quiet', 'print only ids', false)
    .option('--created-by <name>', 'list only silences of this author', notGiven)
    .option('--id <id>', 'list only the silence with this id', notGiven)
    .option(
      '--within <duration>',
      'list only silences that expire, or expired, within this time',
      readDuration,
      noTimeLimit,
    )

  const update = addCommand(silence, 'update [ids...]', 'Changes silences.', (session, ids, flags: SilenceChange) =>
    updateSilences(ids, flags, session),
  )
  withTimeOptions(update)
    .option('-q, --quiet', 'print only ids', false)
    .option('-d, --duration <duration>', 'duration, from the start of each silence', notGiven)
    .option('-c, --comment <text>', 'reason for the silence', notGiven)
  withMaintenanceOptions(update)
}

function scheduleCommands(schedule: Command, addCommand: AddCommand): void {
  addCommand(
    schedule,
    'list',
    'Lists schedules, each with its current or next window.',
    (session, _, { quiet }: { quiet: boolean }) =>
      listSchedules({ quiet, isJson: schedule.optsWithGlobals<GlobalFlags>().output === 'json' }, session),
    { isDefault: true },
  ).option('-q, --quiet', 'print only ids', false)

  addCommand(
    schedule,
    'skip <id>',
    'Skips one window of a schedule: the current one, or else the next.',
    (session, id, { start }: { start: string }) => skipWindow(String(id), start, session),
  ).option(
    '--start <time>',
    `skip the windows that start on this day (2006-01-02), or the one at this time; ${timeHelp}`,
    notGiven,
  )

  addCommand(schedule, 'end <ids...>', 'Ends schedules, and their current windows.', (session, ids) =>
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

function configCommands(config: Command, addCommand: AddCommand): void {
  addCommand(
    config,
    'show',
    'Shows the configuration of an Alertmanager.',
    async (session) => session.io.write(session.printer.config(await fetchStatus(session))),
    { isDefault: true },
  )

  const routes = addGroup(config, 'routes', 'Shows the routing tree of a file or of an Alertmanager.').option(
    '--config.file <file>',
    'read the routes from this file instead of the Alertmanager',
    notGiven,
  )
  const configFile = (): string => routes.opts<Record<string, string>>()['config.file']!
  addCommand(
    routes,
    'show',
    'Shows the routing tree.',
    async (session) => (await import('./routes.ts')).showRoutes(configFile(), session),
    {
      isDefault: true,
    },
  )

  addCommand(
    routes,
    'test [labels...]',
    'Lists the receivers of an alert with these labels.',
    async (session, words, { 'verify.receivers': receivers, tree }: { 'verify.receivers': string; tree: boolean }) =>
      (await import('./routes.ts')).testRoutes(words, { configFile: configFile(), receivers, tree }, session),
  )
    .option('--verify.receivers <names>', 'fail if the receivers differ from these, separated by commas', notGiven)
    .option('--tree', 'show the matching routes as a tree', false)
}

function templateCommands(template: Command, addCommand: AddCommand): void {
  addCommand(template, 'render', 'Executes a template.', async (session, _, flags: Record<string, unknown>) => {
    const options = {
      glob: flags['template.glob'] as string[],
      text: flags['template.text'] as string,
      type: flags['template.type'] as 'text' | 'html',
      data: flags['template.data'] as string,
    }
    const { renderTemplate } = await import('./templates.ts')
    renderTemplate(options, session, toolPorts.clock)
  })
    .addOption(
      new Option('--template.glob <glob>', 'files with definitions; may be repeated')
        .argParser(appendValue)
        .makeOptionMandatory(),
    )
    .requiredOption('--template.text <text>', 'the template to execute: \'{{ template "slack.default.text" . }}\'')
    .addOption(new Option('--template.type <type>', 'escaping of the output').choices(['text', 'html']).default('text'))
    .option(
      '--template.data <file>',
      'JSON file with alerts, in the format of webhooks; default: example alerts',
      notGiven,
    )
}

/** Commands that Alertmanager's amtool does not have. */
function additionalCommands(program: Command, addCommand: AddCommand): void {
  const isJson = (): boolean => program.opts<GlobalFlags>().output === 'json'

  addCommand(
    program,
    'acknowledge [matchers...]',
    `Stops the repeats of firing alerts until they are resolved. ${wordsHelp}`,
    (session, words, flags: AcknowledgeFlags) => acknowledge(words, flags, isJson(), session),
  )
    .addOption(new Option('-a, --author <name>', 'who is working on the alerts').default(userName(), 'your user name'))
    .option('-c, --comment <text>', 'a note for the others', notGiven)
    .option('-d, --duration <duration>', 'when repeats resume at the latest; default: a day', notGiven)
    .option('--withdraw', 'end the acknowledgements instead', false)

  addCommand(
    program,
    'explain [matchers...]',
    `Explains why notifications about an alert were or were not sent. ${wordsHelp}`,
    (session, words, flags: { group: string }) => explain(words, flags.group, isJson(), session),
  ).option('--group <key>', 'key of a group, from notifications or logs', notGiven)

  const receiver = addGroup(program, 'receiver', 'Tests receivers.')
  addCommand(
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
      const { clock, clouds, disk } = toolPorts
      const ports = { clock, clouds, http, mail: nodeMail(), files: disk, environment: process.env }
      const { testReceiver } = await import('./receiver-test.ts')
      return testReceiver(name, labels, test, session, ports)
    },
  )
    .option('--config.file <file>', 'configuration file with the receiver', notGiven)
    .option('--integration <name>', 'test only this integration: slack, or slack[1] for the second one', notGiven)
    .option('--resolved', 'send the notification for a resolved alert', false)
    .option('--external-url <url>', 'base URL of links, with --config.file', 'http://localhost:9093')
    .addOption(annotationOption())
}

function incidentCommands(incident: Command, addCommand: AddCommand): void {
  const isJson = (): boolean => incident.optsWithGlobals<GlobalFlags>().output === 'json'
  const withFilterOptions = (command: Command): Command =>
    command
      .option(
        '--since <time>',
        'only incidents that were active since then: a duration such as 12h, or RFC 3339',
        '24h',
      )
      .option('--until <time>', 'only incidents that were active until then', notGiven)
      .option('-r, --receiver <name>', 'only incidents of which this receiver was notified', notGiven)
      .option('--undelivered', 'only incidents with a receiver that could not be notified', false)
      .addOption(
        new Option('--state <state>', 'pending, firing, resolved or cleared; may be repeated')
          .argParser(appendValue)
          .default([], 'all but cleared'),
      )
  const zoneOption = (): Option =>
    new Option('--timezone <name>', 'time zone, such as Europe/Berlin').default(notGiven, "this machine's")

  const query = addCommand(
    incident,
    'query [matchers...]',
    `Lists incidents, the latest first. ${wordsHelp}`,
    (session, words, flags: IncidentFlags) => queryIncidents(words, flags, isJson(), session),
    { isDefault: true },
  )
  withFilterOptions(query)
    .option('--limit <count>', 'number of incidents on a page', '100')
    .option('--after <id>', 'continue after this incident', notGiven)

  const summary = addCommand(
    incident,
    'summary [matchers...]',
    'Counts incidents by rule: how many paged, at night, or for under five minutes.',
    (session, words, flags: IncidentFlags) => summarizeIncidents(words, flags, isJson(), session),
  )
  withFilterOptions(summary).addOption(zoneOption())

  addCommand(
    incident,
    'show <id>',
    'Prints an incident with its timeline as Markdown.',
    (session, id, flags: IncidentFlags) => showIncident(String(id), flags, isJson(), session),
  ).addOption(zoneOption())
}
