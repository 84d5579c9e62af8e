// Makes the plan by which `promhive migrate` replaces the systemd services of Prometheus and Alertmanager, and checks
// all that can be checked while they run. Changes nothing.
import { existsSync, readFileSync } from 'node:fs'
import { dirname, resolve } from 'node:path'
import { messageOf } from '../../core/base/errors.ts'
import { decodeText } from '../../core/base/text-file.ts'
import { applicableChanges } from '../../config/version-changes/applicable.ts'
import { isBefore } from '../../config/version-changes/changes.ts'
import { nodeSockets } from '../../core/ports/node/sockets.ts'
import { reachableAddress } from '../init/addresses.ts'
import { program, unitFile } from '../init/service.ts'
import { flagsFile, migrationDropInFile } from '../init/setup.ts'
import { sendsAlertsTo } from './alert-destination.ts'
import type { Context } from './context.ts'
import { checkDataDirectory, defaultDataDirectory, serverEntries, stateDirectory } from './directories.ts'
import {
  featuresOf,
  hasFlag,
  readFlags,
  routePrefixOf,
  translateAlertmanager,
  translatePrometheus,
  withOwnListener,
  flagValue,
  type Flag,
  type Translation,
} from './flags.ts'
import { checkNamedFiles, namedFiles } from './named-files.ts'
import { getData, getJson, getText, observe } from './observation.ts'
import { refusal, type MigrateFlags, type Observation, type OldService, type Plan } from './plan.ts'
import { grantCommands, privateFilesOf } from './private-files.ts'
import { findService, type RunningService } from './running-services.ts'
import { checkSharedVariables } from './shared-variables.ts'
import { checkSpaceForMove, retentionBytesOf } from './space.ts'
import { inheritedDependencies } from './unit-dependencies.ts'
import {
  checkTemporaryDirectories,
  checkUnits,
  droppedDirectives,
  goVariable,
  serviceFilesFor,
  sharedEnvironment,
} from './unit-settings.ts'

/** A running service with its parsed flags. `service` is the part that the plan records. */
type FoundService = RunningService & Readonly<{ flags: readonly Flag[]; service: OldService }>

/** For each program: its default address, its flag for the data directory, and our flag for its client settings. */
const programDefaults = {
  prometheus: { address: ':9090', dataFlag: 'storage.tsdb.path', loginFlag: 'http.config.file' },
  alertmanager: { address: ':9093', dataFlag: 'storage.path', loginFlag: 'alertmanager.http.config.file' },
} as const

const rootUid = 0

/** These find a certificate, and the bcrypt hash of a user's password, in a web configuration outside its comments. */
const certificateSetting = /^[^#\n]*\bcert(_file)?["']? *:/m
const passwordHash = /^[^#\n]*\$2[abxy]?\$/m
/** Matches the Alertmanager's count of alerts that it has received by /api/v1/, unless that is zero. */
const receivedV1Alerts = /^alertmanager_alerts_received_total\{.*version="v1"\} [1-9]/m

const readText = (path: string): string => decodeText(readFileSync(path))

function refuseExistingSetup({ root }: Context): void {
  const existing = [flagsFile, unitFile, migrationDropInFile].find((path) => existsSync(root + path))
  if (existing !== undefined)
    throw refusal(`Promhive is already set up: ${existing} exists. Stop it, and move that file away`)
}

/**
 * Prints its findings. Returns the plan and `before`, the state with which Promhive is compared after the move.
 * @param interrupted the plan of an earlier attempt, which may have left files.
 */
export async function prepare(
  context: Context,
  options: MigrateFlags,
  interrupted: Plan | undefined,
): Promise<Readonly<{ plan: Plan; before: Observation }>> {
  if (interrupted === undefined) refuseExistingSetup(context)
  context.checkProgramCanServe()

  const prometheus = await findOldService(context, 'prometheus', options)
  if (prometheus === null)
    throw refusal('no systemd service runs Prometheus. For containers and other setups, see docs/migration.md')
  const alertmanager = options.keepAlertmanager ? null : await findOldService(context, 'alertmanager', options)
  const replacedServices = alertmanager === null ? [prometheus] : [prometheus, alertmanager]
  checkUnits(replacedServices)
  for (const replaced of replacedServices) checkTemporaryDirectories(replaced, readSettingTexts(replaced))
  const oldDirectory = prometheus.service.dataDirectory
  const dataDirectory = interrupted?.dataDirectory ?? (await chooseDataDirectory(context, oldDirectory, options))

  // Translate the flags of both programs into the arguments of `promhive serve`
  const configFile = resolve(options['config.file'] ?? flagValue(prometheus.flags, 'config.file'))
  const prometheusTranslation = translatePrometheus(prometheus.flags, configFile, dataDirectory)
  const translations = [prometheusTranslation]
  const services = { prometheus: prometheus.service, alertmanager: alertmanager?.service }
  const before = await observe(context, services)
  if (alertmanager !== null) translations.push(await embeddedAlertmanagerFlags(context, alertmanager, before))
  const args = withOwnListener(translations.flatMap((translation) => translation.args))
  await checkVersion(context, prometheus, configFile, before)

  // Promhive runs as Prometheus' user with the groups of both services, so that it can read the secrets of both
  const account = {
    ...prometheus.account,
    groups: [...new Set(replacedServices.flatMap((replaced) => [replaced.account.gid, ...replaced.account.groups]))],
  }
  const environment = sharedEnvironment(replacedServices)
  const variableNotes = checkSharedVariables(
    replacedServices.map((replaced) => ({
      unit: replaced.unit,
      variables: sharedEnvironment([replaced]),
      configuration: readSettingTexts(replaced).join('\n'),
    })),
  )

  // The Alertmanager's configuration file and its directory, if only its own user may read them
  const privateFiles =
    alertmanager === null
      ? []
      : privateFilesOf(flagValue(alertmanager.flags, 'config.file'), alertmanager.account, account)
  const checkOptions = { account, environment, oldDirectory }
  if (privateFiles.length === 0) {
    await checkPromhiveWouldStart(context, args, checkOptions)
  } else {
    // Until the move, only root can read the files of both services. So check Prometheus' flags alone as the future
    // user, and all flags as root
    await checkPromhiveWouldStart(context, prometheusTranslation.args, checkOptions)
    await checkPromhiveWouldStart(context, args, { ...checkOptions, account: { ...account, uid: rootUid } })
  }

  for (const replaced of replacedServices) {
    const oldService = { configFile: flagValue(replaced.flags, 'config.file'), account: replaced.account }
    const newService = { configFile: replaced === prometheus ? configFile : oldService.configFile, account }
    checkNamedFiles(context, oldService, newService)
  }

  const move = { from: oldDirectory, to: dataDirectory, owner: account.uid, retentionBytes: retentionBytesOf(args) }
  for (const line of await checkSpaceForMove(context, move)) context.print(line)

  printSettings(context, replacedServices, translations)
  for (const line of variableNotes) context.print(line)
  for (const { path } of privateFiles) context.print(`The Alertmanager's group will be allowed to read ${path}.`)

  // The unit must allow writes to the directories of log files, such as `query_log_file`
  const logFiles = namedFiles(configFile).filter(
    ({ key, path }) => key.endsWith('_log_file') && !path.startsWith('/dev/'),
  )
  const writableDirectories = [dataDirectory, ...logFiles.map(({ path }) => dirname(path))].filter(
    (path) => path !== stateDirectory(context),
  )
  // The unit runs these before each start, to let the Alertmanager's group read the private files
  const commands = grantCommands({ ...services, privateFiles })
  const files = serviceFilesFor(replacedServices, { account, args, writableDirectories, commands }).map((file) => ({
    ...file,
    path: context.root + file.path,
  }))
  return { plan: { ...services, account, dataDirectory, privateFiles, files }, before }
}

/** The values of a service's flags, and its configuration files without comments. */
function readSettingTexts({ flags }: FoundService): string[] {
  const flagValues = flags.map(({ value }) => value ?? '')
  const files = ['config.file', 'web.config.file'].map((name) => flagValue(flags, name)).filter(Boolean)
  const fileTexts = files.map((path) => readText(path).replace(/^\s*#.*/gm, ''))
  return [...flagValues, ...fileTexts]
}

async function chooseDataDirectory(context: Context, oldDirectory: string, options: MigrateFlags): Promise<string> {
  const directory = resolve(options['storage.tsdb.path'] || (await defaultDataDirectory(context, oldDirectory)))
  checkDataDirectory(context, directory)
  if (directory === `${oldDirectory}/promhive`)
    throw refusal(`the name ${directory} is reserved within a data directory. Choose another one`)
  if (serverEntries(context, directory).length > 0)
    throw refusal(
      `${directory} is not empty. Choose another directory with --storage.tsdb.path, or move its contents away`,
    )
  return directory
}

type CheckOptions = Readonly<{ account: Plan['account']; environment: Record<string, string>; oldDirectory: string }>

/**
 * Runs `check service` with these arguments as the future service's user. That user cannot enter the new data directory
 * yet, so the check gets Prometheus' directory instead.
 */
async function checkPromhiveWouldStart(
  context: Context,
  args: readonly string[],
  { account, environment, oldDirectory }: CheckOptions,
): Promise<void> {
  const checkedArgs = args.filter((arg) => !arg.startsWith('--storage.tsdb.path='))
  const check = [...program, 'tool', 'check', 'service', '--', ...checkedArgs, `--storage.tsdb.path=${oldDirectory}`]
  const { stderr } = await context.run(check, { account, environment }).catch((thrown: unknown) => {
    throw refusal(`Promhive would not start with these flags and files.\n${messageOf(thrown)}`)
  })
  context.print(`\n${stderr.trim()}`)
}

/** Finds the running service of this kind, with the URL of its API. Null if none runs. */
async function findOldService(
  context: Context,
  kind: keyof typeof programDefaults,
  options: MigrateFlags,
): Promise<FoundService | null> {
  const running = await findService(context, kind, options[`${kind}Unit`])
  if (running === null) return null

  const { unit, executable, account, properties } = running
  const { address, dataFlag, loginFlag } = programDefaults[kind]
  const flags = readFlags(running)
  for (const name of ['config.file', dataFlag])
    if (!existsSync(flagValue(flags, name)))
      throw refusal(`--${name} of ${unit} does not exist: ${JSON.stringify(flagValue(flags, name))}`)

  const webFile = flagValue(flags, 'web.config.file')
  const webConfig = webFile === '' ? '' : readText(webFile)
  const hasTls = certificateSetting.test(webConfig)
  const hasUsers = passwordHash.test(webConfig)
  const loginFile = options[loginFlag]
  if ((hasTls || hasUsers) && loginFile === undefined)
    throw refusal(`${unit} has TLS or users. Give its client settings with --${loginFlag}`)

  const scheme = hasTls ? 'https' : 'http'
  const listenAddress = flagValue(flags, 'web.listen-address') || address
  const service = {
    unit,
    executable,
    account,
    isEnabled: properties['UnitFileState'] === 'enabled',
    dataDirectory: flagValue(flags, dataFlag),
    url: `${scheme}://${reachableAddress(listenAddress)}${routePrefixOf(flags)}`,
    httpConfigFile: loginFile === undefined ? '' : resolve(loginFile),
  }
  context.print(`Found ${unit} at ${service.url}, with its data in ${service.dataDirectory}.`)
  return { ...running, flags, service }
}

/** Returns the flags for the embedded Alertmanager. Throws if it cannot replace the running one. */
async function embeddedAlertmanagerFlags(
  context: Context,
  { service, flags }: FoundService,
  { alertmanagerUrls }: Observation,
): Promise<Translation> {
  // The embedded Alertmanager gets all alerts, and would page people whom this Prometheus has never paged
  if (!(await sendsAlertsTo(service.url, alertmanagerUrls, nodeSockets())))
    throw refusal(
      `Prometheus sends no alerts to the address of ${service.unit}. With --keep-alertmanager, only Prometheus is replaced`,
    )

  const metrics = await getText(context, service, '/metrics')
  if (receivedV1Alerts.test(metrics))
    throw refusal(
      `${service.unit} has received alerts by /api/v1/, which Promhive refuses. ` +
        'Change their sender to /api/v2/ and restart the Alertmanager, or give --keep-alertmanager',
    )

  const { cluster } = await getJson<{ cluster: { peers?: unknown[] } }>(context, service, '/api/v2/status')
  // The list of peers includes this Alertmanager itself
  return translateAlertmanager(flags, { hasPeers: (cluster.peers?.length ?? 0) > 1 })
}

/**
 * Checks that Prometheus could start again after `migrate --back`, and prints the relevant changes of behaviour since
 * its version.
 */
async function checkVersion(
  context: Context,
  { service, flags }: FoundService,
  configFile: string,
  { rules }: Observation,
): Promise<void> {
  const { reloadConfigSuccess } = await getData<{ reloadConfigSuccess: boolean }>(
    context,
    service,
    'status/runtimeinfo',
  )
  if (!reloadConfigSuccess)
    throw refusal(`the last reload of ${service.unit} failed, so it might not start again. Correct its files first`)

  const { version } = await getData<{ version: string }>(context, service, 'status/buildinfo')
  // The way back exports overlapping blocks, which Prometheus accepts by default only since 2.39
  if (isBefore(version, 2, 39) && !hasFlag(flags, 'storage.tsdb.allow-overlapping-blocks'))
    throw refusal(
      `for the way back, Prometheus ${version} needs --storage.tsdb.allow-overlapping-blocks. Restart it with that flag`,
    )

  const changes = applicableChanges({
    version,
    features: featuresOf(flags),
    configYaml: readText(configFile),
    queries: rules,
  })
  if (changes.length === 0) return
  context.print(`\nChanges since Prometheus ${version} that may concern you:`)
  for (const { name, detail, remedy } of changes) context.print(`  - ${name}: ${detail}\n    ${remedy}`)
  context.print(
    'To use such a copy, put it beside prometheus.yml, and give it with --config.file. `promhive try` shows whether you need one.',
  )
}

function printSettings(
  context: Context,
  replacedServices: readonly FoundService[],
  translations: readonly Translation[],
): void {
  const [prometheus] = replacedServices
  const user = prometheus!.properties['User'] || 'root'
  context.print(`\nPromhive will run as the user ${user}, with these flags in ${flagsFile}:`)
  for (const arg of translations.flatMap(({ args }) => args)) context.print(`  ${arg}`)

  const variables = Object.keys(sharedEnvironment(replacedServices))
  if (variables.length > 0) context.print(`It also gets the variables ${variables.join(', ')}.`)

  const dependencies = inheritedDependencies(replacedServices)
  if (dependencies.length > 0) context.print('Its unit gets these lines for the dependencies of the old ones:')
  for (const line of dependencies) context.print(`  ${line}`)

  const goVariables = replacedServices
    .flatMap(({ environment }) => Object.keys(environment))
    .filter((name) => goVariable.test(name))
  const dropped = new Set([...translations.flatMap((translation) => translation.dropped), ...goVariables])
  if (dropped.size > 0) context.print(`Not carried over: ${[...dropped].join(', ')}.`)

  for (const service of replacedServices) {
    const names = droppedDirectives(service).map((name) => `${name}=`)
    if (names.length > 0) context.print(`Not carried over from ${service.unit}: ${names.join(', ')}.`)
  }
  context.print("Promhive's unit has its own restarts, limits and sandbox. To add to them: systemctl edit promhive")
}
