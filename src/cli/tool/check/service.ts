// `check service`: loads flags and files as `promhive serve` would. `systemctl reload` and an upgrade of the package
// also run this.
import { statSync } from 'node:fs'
import { dirname } from 'node:path'
import { PromhiveError } from '../../../core/base/errors.ts'
import { finishSteps } from '../../../core/base/steps.ts'
import { decodeText } from '../../../core/base/text-file.ts'
import { processEnvironment } from '../../../config/node/environment.ts'
import { namedPaths } from '../../../config/node/named-paths.ts'
import { parseObjstoreConfig } from '../../../config/objstore/config.ts'
import { shortWindowWarnings } from '../../../config/retention/window-warnings.ts'
import type { Environment } from '../../../core/yaml/environment.ts'
import { parseServeFlags, unsupportedFlags } from '../../../config/serve-flags.ts'
import { checkAlertmanagerFiles } from '../../../server/alertmanager/config-file.ts'
import { checkHistory } from '../../../server/history.ts'
import { loadUsable } from '../../../server/prometheus/configuration.ts'
import { actedOnFlags, checkHiveMode, checkPartsRun, settingsOf } from '../../../server/prometheus/settings.ts'
import { memberFileOf } from '../../../storage/data-directory/member-file.ts'
import type { Clone } from '../../git/clone.ts'
import { exposedSecrets } from '../../git/exposed-secrets.ts'
import { isPreparedForGit } from '../../git/ignore-file.ts'
import { passwordFilesIn } from '../../git/private-files.ts'
import { splitWords } from '../../init/systemd-words.ts'
import { runningVariables, serviceEnvironment, type ServiceEnvironment } from '../../init/service-environment.ts'
import { becomeServiceUser } from '../../init/service-user.ts'
import { dataDirectory, flagsFile } from '../../init/setup.ts'
import { notificationWarnings } from '../../notify/warnings.ts'
import { checkAccess } from '../access.ts'
import { inspectScrapeFiles } from './config.ts'
import { checkServerDashboards } from './dashboards.ts'
import { exitCodes, type CheckIo, type ExitCode } from './io.ts'
import { exposedSecretWarnings, restartAdvice, syntaxFindings } from './service-variables.ts'
import { checkWebConfig } from './web-config.ts'

/**
 * @param givenFlags flags of `promhive serve`. If there are none, those of the service are used, and this process takes
 * on its user.
 * @param isStrict also fails for time zones that tzdata lacks, and for invalid files of targets and dashboards. These
 * must not prevent a reload or an upgrade. It also gives advice on notifications, which would be repeated in the log at
 * each reload.
 * @param clone is given for a directory that lacks its secrets on purpose.
 */
export async function checkService(
  givenFlags: readonly string[],
  io: CheckIo,
  { isStrict = false, clone = null }: Readonly<{ isStrict?: boolean; clone?: Clone | null }> = {},
): Promise<ExitCode> {
  const hasFlags = givenFlags.length > 0
  const environment = hasFlags ? currentEnvironment() : enterService(io)
  // `env` gives the value that the next start of the service gets, and notes which variables the files use
  const usedNames = new Set<string>()
  const env: Environment = (name) => {
    usedNames.add(name)
    return (clone?.env ?? environment.next)(name)
  }

  // A mistake in an environment file may be the cause of an error, so it is also reported if the check throws
  let exitCode: ExitCode
  try {
    const args = hasFlags ? givenFlags : argumentsIn(environment)
    const lacks = clone?.lacks ?? (() => false)
    exitCode = await checkFiles(args, { env, files: environment.files, isStrict, lacks }, io)
  } finally {
    const { errors, warnings } = syntaxFindings(environment.files, usedNames)
    printWarnings(warnings, io)
    for (const error of errors) io.printError(`FAILED: ${error}`)
    if (errors.length > 0) exitCode = exitCodes.failure
  }

  // The running server may have outdated environment variables, which only a restart replaces. In a reload, which
  // passes flags, that is a failure. Otherwise it is a warning, because an upgrade runs this check before it restarts
  const advice = restartAdvice(environment, usedNames)
  if (advice === null) return exitCode
  io.printError(`${hasFlags ? 'FAILED' : 'WARNING'}: ${advice}`)
  return hasFlags ? exitCodes.failure : exitCode
}

function printWarnings(warnings: readonly string[], io: CheckIo): void {
  for (const warning of warnings) io.printError(`WARNING: ${warning}`)
}

type CheckOptions = Readonly<{
  env: Environment
  files: ServiceEnvironment['files']
  isStrict: boolean
  lacks: Clone['lacks']
}>

async function checkFiles(
  args: readonly string[],
  { env, files, isStrict, lacks }: CheckOptions,
  io: CheckIo,
): Promise<ExitCode> {
  const parsed = parseServeFlags(args, { program: 'promhive serve', version: '' })
  if (parsed.kind !== 'flags')
    throw new PromhiveError('CONFIG_INVALID', parsed.kind === 'problem' ? parsed.message : parsed.text)
  const refusals = unsupportedFlags(parsed, actedOnFlags)
  if (refusals.length > 0) throw new PromhiveError('CONFIG_INVALID', refusals.join('\n'))

  const settings = settingsOf(parsed)
  const { flags } = settings
  checkPartsRun(settings)
  checkHiveMode(settings)
  // The file may be written at the start, by --cluster.init or as a credential of systemd. A pipe can be read only once
  const secretFile = flags['cluster.secret-file']
  if (io.exists(secretFile) && statSync(secretFile).isFile()) {
    const { readSecrets } = await import('../../../../cluster/nats/managed/secret.ts')
    readSecrets(secretFile)
  }
  const writesSecret = flags['cluster.init'] && !io.exists(memberFileOf(settings.dataDirectory))
  if (secretFile !== '' && !io.exists(secretFile) && !writesSecret && !lacks(secretFile))
    printWarnings([`cannot find ${secretFile}: unless systemd provides it at the start, copy it from a member`], io)
  // The history is the samples in an object storage bucket
  if (settings.hasHistory && !lacks(flags['objstore.config-file'])) {
    checkHistory(settings, { read: io.readFile })
    const file = flags['objstore.config-file']
    const text = file === '' ? flags['objstore.config'] : decodeText(io.readFile(file))
    printWarnings(parseObjstoreConfig(text, file || '--objstore.config').warnings, io)
  }

  const report = (file: string, warnings: readonly string[], secretNames: readonly string[] = []): void => {
    printWarnings([...warnings, ...exposedSecretWarnings(files, secretNames)], io)
    io.printError(`${file} SUCCESS`)
  }
  // The path of a flag that is not set is ''
  const distinctPaths = (...paths: string[]): string[] =>
    [...new Set(paths)].filter((path) => path !== '' && !lacks(path))

  const source = { ...io, env }
  const loaded = loadUsable(settings, source)
  report(settings.configFile, loaded.warnings, loaded.config.variables.secretNames)
  const { problems: targetProblems = [], warnings: targetWarnings = [] } = isStrict
    ? inspectScrapeFiles(loaded.config, io)
    : {}
  for (const problem of targetProblems) io.printError(`FAILED: ${problem}`)
  if (targetProblems.length === 0) printWarnings(targetWarnings, io)
  if (loaded.retention !== undefined)
    report(
      loaded.retention.file,
      finishSteps(shortWindowWarnings(loaded.retention.rules, loaded.groups, settings.promql)),
    )
  for (const file of distinctPaths(flags['alertmanager.config.file'])) {
    const config = checkAlertmanagerFiles(flags, source)
    const { warnings, unknownZones, variables } = config
    if (isStrict && unknownZones.length > 0) throw new PromhiveError('CONFIG_INVALID', unknownZones.join('\n'))
    const retryForMs = flags['alertmanager.notify.retry-for']
    const advice = isStrict ? notificationWarnings(config, retryForMs, loaded.config.scrapeJobs, source) : []
    report(file, [...warnings, ...advice], variables.secretNames)
  }

  const mayBeInGit = isStrict && isPreparedForGit(dirname(settings.configFile))
  if (mayBeInGit) printWarnings(exposedSecrets(flags, source, '.'), io)
  // The server reads such a password only when it needs it. systemd and Docker provide those in /run at the start
  const missingFiles = (mayBeInGit ? passwordFilesIn(namedPaths(flags, source, env, '.')) : []).filter(
    (path) => !io.exists(path) && !lacks(path) && !path.startsWith('/run/'),
  )
  for (const path of missingFiles) io.printError(`FAILED: cannot find ${path}, which the configuration names`)

  const hasInvalidDashboards = isStrict && checkServerDashboards(settings, io) !== exitCodes.success

  const webFiles = distinctPaths(
    flags['web.config.file'],
    flags['alertmanager.web.config.file'],
    flags['pushgateway.web.config.file'],
  )
  const exitCode = checkWebConfig(webFiles, io)
  if (exitCode !== exitCodes.success) return exitCode
  const accessExitCode = checkAccess(distinctPaths(flags['web.access.file']), io)
  const hasFailed = targetProblems.length > 0 || missingFiles.length > 0 || hasInvalidDashboards
  return hasFailed ? exitCodes.failure : accessExitCode
}

/** In a reload, systemd gives this process the current variables, and the server's process id as $MAINPID. */
function currentEnvironment(): ServiceEnvironment {
  const pid = processEnvironment('MAINPID')
  const running = pid === undefined ? null : runningVariables(pid)
  return { files: new Map(), variables: new Map(), next: processEnvironment, running }
}

function argumentsIn({ variables }: ServiceEnvironment): string[] {
  const value = variables.get('ARGS')
  if (value !== undefined) return splitWords(value)
  throw new PromhiveError('NOT_FOUND', `cannot find ARGS in ${flagsFile}: run \`promhive init --service\` first`)
}

/** Takes on the variables, directory and user of the service, if there is one: root could read more files. */
function enterService(io: CheckIo): ServiceEnvironment {
  const isRoot = process.getuid?.() === 0
  if (!isRoot) throw new PromhiveError('BAD_REQUEST', 'cannot check the service: run this command with sudo')
  const environment = serviceEnvironment(io)
  if (!environment.variables.has('ARGS')) return environment
  Object.assign(process.env, Object.fromEntries(environment.variables))

  process.chdir(dataDirectory)
  becomeServiceUser()
  return environment
}
