// `promhive try`: command line, terminal, signals, exit codes (0 orderly end, 1 failure, 2 invalid configuration or flags).
import { withVerdict, type TrialReport } from '../../../protocols/http/trial.ts'
import { Cancel } from '../../base/cancel.ts'
import { messageOf, PromhiveError } from '../../base/errors.ts'
import { parseFlags, printFlagHelp, type FlagValues } from '../../config/flag-parser.ts'
import { equals } from '../../model/matcher.ts'
import { metricNameLabel } from '../../model/labels.ts'
import { every } from '../../ports/clock.ts'
import { nodeHttp } from '../../ports/node/http/http.ts'
import { nameSourcesInStacks } from '../../ports/node/source-places.ts'
import { buildInfo } from '../../server/prometheus/build-info.ts'
import { divideArguments, trialFlagTable, type TrialArguments } from '../../trial/flags.ts'
import { withoutSecrets } from '../../trial/secrets.ts'
import { gentleClient } from '../../trial/source/gentle-client.ts'
import { Prometheus } from '../../trial/source/prometheus.ts'
import { PrometheusSamples } from '../../trial/source/samples.ts'
import { onShutdownSignal } from '../shutdown-signals.ts'
import { serverOf } from '../tool/api-client.ts'
import { openGrafana } from '../tool/import-dashboards.ts'
import { oneLine } from '../tool/terminal-text.ts'
import { toolIo, toolPorts } from '../tool/tool-io.ts'
import { startTrial, type RunningTrial } from './assemble.ts'
import { makeTrialDirectory, whyFull } from './directory.ts'
import { itemLines, reportText } from './report-text.ts'
import { trialSettings } from './settings.ts'

const about = `Shows Promhive on the data of a running Prometheus, and compares the two. It
notifies nobody, and writes only to a temporary directory.

It also takes the flags of \`promhive serve\`. With --config.file, it scrapes and
evaluates rules. With --alertmanager.config.file, it shows who would have been
notified. Without --web.listen-address, it listens on a free port of loopback.`

const checkEveryMs = 3_000
const { clock } = toolPorts

/** Progress goes to standard error, so that standard output has only the report. */
const say = (line: string): void => console.error(oneLine(line))

export async function trial(argv: readonly string[]): Promise<number> {
  nameSourcesInStacks()
  // /debug/pprof/cmdline would show the passwords in URLs
  process.argv.length = 3
  const given = divideArguments(argv)
  const parsed = parseFlags(
    trialFlagTable,
    given.own.map(({ word }) => word),
  )
  if (argv.includes('--help') || argv.includes('-h')) console.log(printFlagHelp('promhive try <prometheus-url>', about, trialFlagTable))
  else if (argv.includes('--version')) console.log(`promhive, version ${buildInfo.version} (node ${process.version})`)
  else
    try {
      if (parsed.kind === 'problem') throw new PromhiveError('CONFIG_INVALID', parsed.message)
      if (parsed.kind !== 'flags' || given.urls.length !== 1)
        throw new PromhiveError('CONFIG_INVALID', 'expected one URL, as in `promhive try http://localhost:9090`. Try --help.')
      if (parsed.flags['max-samples'] < 1) throw new PromhiveError('CONFIG_INVALID', '--max-samples must be greater than 0')
      await run(given, parsed.flags)
    } catch (thrown) {
      if (!(thrown instanceof PromhiveError)) throw thrown
      for (const line of `promhive try: ${thrown.message}`.split('\n')) say(withoutSecrets(line))
      return thrown.code === 'CONFIG_INVALID' ? 2 : 1
    }
  return 0
}

async function run(given: TrialArguments, flags: FlagValues<typeof trialFlagTable>): Promise<void> {
  const io = toolIo()
  const print = (report: string): void => (io.print(report), io.flush())
  const unknownFlags = given.unknown.map(({ name }) => name)
  for (const name of unknownFlags) say(`Promhive has no flag --${name}. The trial goes on without it.`)
  const ofGrafana = { url: flags.grafana, tokenFile: flags['grafana.token-file'], httpConfigFile: flags['grafana.http.config.file'] }
  const grafana = flags.grafana === '' ? null : openGrafana(ofGrafana, io)
  const source = await connect(serverOf({ url: given.urls[0]!, httpConfigFile: flags['http.config.file'] }, io), flags['max-samples'])
  const ended = Promise.withResolvers<void>()
  let running: RunningTrial | null = null
  onShutdownSignal(() => ended.resolve())
  // A terminal sends this signal when it is closed
  const hasTerminal = process.stderr.isTTY
  process.on('SIGHUP', () => (hasTerminal ? ended.resolve() : void running?.reload())).on('SIGQUIT', () => ended.resolve())
  const directory = makeTrialDirectory()
  const chosen = await trialSettings(given, source.facts, directory)
  running = await startTrial({ ...source, ...chosen, directory, grafana, unknownFlags, clock, onQuit: ended.resolve })
  const { trial: comparisons } = running
  const url = chosen.settings.externalUrl
  const invitation = `Open ${url}/trial for the report. Ctrl+C ends the trial.`
  say(`This is a trial beside Prometheus ${source.facts.version}. It notifies nobody, and writes only to ${directory}.`)
  say(`It reads at most ${source.samples.max.toLocaleString('en')} samples, and scrapes ${chosen.scrapes ? 'your targets' : 'nothing'}.`)
  const { switchedOff } = comparisons.report()
  if (switchedOff.length > 0) say(`Switched off: ${switchedOff.map(({ name }) => name).join(', ')}`)
  if (process.env['PROMHIVE_CONTAINER'] === '1' && url.includes('//127.0.0.1:'))
    say('To reach it in a container, use --network=host, or publish the port of --web.listen-address=:9099.')
  say(invitation)
  const announced = new Set<string>()
  const endChecks = every(clock, checkEveryMs, () => {
    announce(comparisons.report(), url, announced)
    const why = whyFull(directory)
    if (why !== null) ended.reject(new PromhiveError('STORAGE_FULL', `the trial has ended, because ${why}`))
  })
  try {
    if (await Promise.race([comparisons.start().then(() => true), ended.promise])) {
      print(`${reportText(comparisons.report(), url, 5)}\n`)
      say(invitation)
    }
    await ended.promise
  } finally {
    endChecks()
    print(reportText(comparisons.report(), null, process.stdout.isTTY ? 20 : Infinity))
    comparisons.stop()
    // Nothing has to be saved, so a rule that waits for Prometheus need not finish
    await Promise.race([running.stop(), clock.sleep(5_000)])
  }
}

async function connect({ base, options }: ReturnType<typeof serverOf>, samplesMax: number) {
  const userAgent = `Promhive-trial/${buildInfo.version}`
  const onPause = (ms: number): void => say(`Prometheus is slow, so the trial pauses for ${Math.round(ms / 1000)} s.`)
  const client = nodeHttp({ environment: process.env, userAgent }).client(options)
  const prometheus = new Prometheus(base, gentleClient(client, clock, onPause))
  const samples = new PrometheusSamples(prometheus, samplesMax, { clock, userAgent })
  await prometheus.get('query', { query: '1' })
  const nowMs = Math.floor(clock.nowMs())
  await samples.read({ matchers: [equals(metricNameLabel, 'up')], startMs: nowMs, endMs: nowMs }, new Cancel()).catch((thrown: unknown) => {
    const advice = 'Give the URL of a Prometheus itself, and let proxies pass POST /api/v1/read.'
    throw new PromhiveError('UNAVAILABLE', `this server has no remote read, which a trial needs. ${advice}\n${messageOf(thrown)}`)
  })
  const facts = (samples.external = await prometheus.facts())
  return { prometheus, samples, facts }
}

/** Prints the progress, and each problem and difference once. */
function announce({ progress, problems, comparisons, prometheus }: TrialReport, url: string, announced: Set<string>): void {
  const once = (key: string, lines: readonly string[]): void => {
    if (!announced.has(key)) lines.forEach(say)
    announced.add(key)
  }
  if (progress !== '') once(progress, [`${progress} …`])
  for (const problem of problems) once(problem, [problem])
  for (const one of withVerdict(comparisons, 'different'))
    once(`${one.subject} ${one.name}`, ['Different:', ...itemLines(one, url, prometheus.url)])
}
