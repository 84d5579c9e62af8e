// The CPU and wall time of every command that needs no outside service, with 50 machines and 200 rules, and with ten
// times as many. Commands run as the Debian package runs them, with only the compiled code of the build. Needs Linux,
// and BENCH=1. SIZES=1,10 are the factors, and ROUNDS=3 is how often each command runs.
import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, readFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { promisify } from 'node:util'
import { expect, it, onTestFinished } from 'vitest'
import { exporterPage, writeInputs } from '../support/bench/command-site.ts'
import { freePort, Process, temporaryDirectory, until } from '../support/processes.ts'
import { node, program, root } from '../support/server.ts'

const isBench = process.env['BENCH'] === '1'
const sizes = (process.env['SIZES'] ?? '1,10').split(',').map(Number)
const rounds = Number(process.env['ROUNDS'] ?? 3)

/**
 * In order, since later ones use what earlier ones have made. `#` is the number of the round, and words in capitals are
 * replaced. `< FILE` is the standard input. `$NAME` is the first match of `captures.NAME` in an earlier output.
 */
const commandLines = `
  --version
  --help
  completion bash
  init ../new# --no-notifications --ports=PORT
  check
  list
  rules
  add cron://job# --every=1d
  remove cron://job#
  status
  report
  report --output=csv
  keep-availability
  maintenance mark m1:9100 --since=START --until=END --reason=bench#
  maintenance list
  maintenance unmark $window --reason=bench
  status-page add m1:9100 --as=Service#
  status-page rename Service# Renamed#
  status-page set --title=Bench#
  status-page publish --directory=HOME/../page
  status-page note Note# --service=Renamed#
  status-page list
  status-page remove Renamed#
  status-page off
  notify add --webhook=PEER/hook# --team=t#
  notify list
  notify test --team=t#
  notify remove webhook --team=t#
  export ../exported#
  backup ../backup#
  restore ../backup# ../restored#
  cluster backup ../samples# --url=SERVER
  cluster restore-backup ../samples# ../data#
  cluster verify
  tool --version
  tool check config prometheus.yml
  tool check rules rules.yml
  tool check dashboards in/dashboard.json
  tool check retention in/retention.yml
  tool check service -- --config.file=prometheus.yml
  tool check metrics < in/metrics.txt
  tool check service-discovery prometheus.yml machines --timeout=1s
  tool check healthy
  tool check ready
  tool query instant SERVER up
  tool query range SERVER up
  tool query series SERVER --match=up
  tool query labels SERVER instance
  tool query changes SERVER --match=node_load1 --start=START --end=END
  tool query costs
  tool query analyze --server=SERVER --type=histogram --match=wait_seconds_bucket
  tool chart-values in/values.yml
  tool reload reload.sock
  tool token bench
  tool hash-password < in/password
  tool debug metrics SERVER
  tool push metrics SERVER in/metrics.txt
  tool test rules in/tests.yml
  tool test promql in/promql.test
  tool backtest in/few.yml --last=1h
  tool retention preview in/retention.yml
  tool tsdb create-blocks-from openmetrics in/samples.txt ../blocks#
  tool tsdb create-blocks-from rules in/records.yml --start=START --end=END --output-dir=../recorded#
  tool tsdb create-blocks-from url SERVER ../imported# --start=START --end=END --force
  tool tsdb list ../blocks#
  tool tsdb analyze ../blocks#
  tool tsdb dump ../blocks#
  tool tsdb dump-openmetrics ../blocks#
  tool tsdb export ../blocks# ../plain#
  tool tsdb repair-resets --start=START --end=END --dry-run
  tool bucket upload ../blocks# BUCKET --label=server=s#
  tool bucket ls BUCKET
  tool bucket inspect BUCKET
  tool bucket verify BUCKET
  tool bucket mark BUCKET --id=$block --marker=no-compact-mark.json --details=bench --dry-run
  tool bucket cleanup BUCKET
  tool bucket purge BUCKET
  tool --experimental promql format sum(rate(up[5m]))
  tool --experimental promql label-matchers set up job node
  tool --experimental promql label-matchers delete up job
  amtool check-config in/routes.yml
  amtool config routes show --config.file=in/routes.yml
  amtool config routes test --config.file=in/routes.yml team=t1
  amtool template render --template.glob=in/texts.tmpl --template.text={{.Status}}
  amtool config show
  amtool cluster show
  amtool alert add alertname=Added#
  amtool alert query
  amtool explain alertname=Alert0
  amtool acknowledge alertname=Added#
  amtool incident query --output=json
  amtool incident summary
  amtool incident show $incident
  amtool receiver test t# --config.file=in/routes.yml
  amtool silence import in/silences.json
  amtool silence add team=other# --comment=bench
  amtool silence query
  amtool silence update $silence --comment=changed
  amtool silence expire $silence
  amtool silence add team=nightly# --comment=bench --schedule=@daily
  amtool silence schedule list --quiet
  amtool silence schedule skip $schedule
  amtool silence schedule end $schedule
  user add user# --directory=../new0 --role=viewer --password-file=in/password
  user list --directory=../new0
  user password user# --directory=../new0 --password-file=in/password
  user role user# operator --directory=../new0
  user add second# --directory=../new0 --role=viewer --token
  user remove second# --directory=../new0
  tool check web-config ../new0/web.yml
  tool check access ../new0/access.yml
`
  .trim()
  .split(/\n\s*/)

/** By the start of the command line whose output has the value. */
const captures = {
  window: ['maintenance mark', /\S+(?=\s*$)/],
  block: ['tool bucket ls', /\b\w{26}\b/],
  silence: ['amtool silence add team=other', /[\da-f-]{36}/],
  schedule: ['amtool silence schedule list', /\S+/],
  incident: ['amtool incident query', /(?<="id": ?")[^"]+/],
} as const

const ticksOfChildren = (): number => {
  const words = readFileSync('/proc/self/stat', 'utf8').split(') ')[1].split(' ')
  return Number(words[13]) + Number(words[14])
}

async function run(args: readonly string[], cwd: string, input = '') {
  const [ticks, startMs] = [ticksOfChildren(), performance.now()]
  const env = { ...process.env, PROMHIVE_KEEP_CODE_WHEN: 'never' }
  const running = promisify(execFile)(node, args, { cwd, env, maxBuffer: 1 << 28 })
  running.child.stdin!.on('error', () => {}).end(input)
  const { stdout, failure } = await running.catch((error) => ({ stdout: '', failure: error.message.slice(0, 500) }))
  return { stdout, failure, cpuMs: (ticksOfChildren() - ticks) * 10, wallMs: performance.now() - startMs }
}

/** Returns the directory of a running installation, and the values for the words in capitals. */
async function startInstallation(size: number) {
  const directory = temporaryDirectory()
  const home = `${directory.path}/home`
  mkdirSync(home)
  // It is the exporter of every machine, and the receiver of notifications
  const peer = createServer((request, response) => {
    request.resume()
    response.setHeader('content-type', 'text/plain; version=0.0.4').end(exporterPage)
  })
  await once(peer.listen(0, '127.0.0.1'), 'listening')
  const { port } = peer.address()

  const address = `127.0.0.1:${await freePort()}`
  const init = [
    'init',
    '--no-notifications',
    '--interval=5s',
    `--ports=${await freePort()}`,
    `--web.listen-address=${address}`,
    `--alertmanager.web.listen-address=127.0.0.1:${await freePort()}`,
  ]
  expect((await run([program, ...init], home)).failure).toBeUndefined()
  writeInputs(home, size, `127.0.0.1:${port}`)

  const flags = ['--web.enable-admin-api', '--web.enable-remote-write-receiver', '--config.reload-socket=reload.sock']
  const server = new Process('sh', ['-c', 'cd "$0" && exec "$@"', home, node, program, 'start', ...flags])
  const stop = async () => {
    await server.stop('SIGKILL')
    peer.close()
    directory.remove()
  }
  onTestFinished(stop)
  const start = new Date()
  const firing = async () => (await (await fetch(`http://${address}/api/v1/alerts`)).json()).data.alerts.length
  await until('the alerts fire', async () => (await firing()) >= 20 * size, 300_000, 1_000)

  const values = {
    HOME: home,
    SERVER: `http://${address}`,
    PEER: `http://127.0.0.1:${port}`,
    PORT: await freePort(),
    START: start.toISOString(),
    END: new Date().toISOString(),
    BUCKET: '--objstore.config-file=in/bucket.yml',
  }
  return { home, values, stop }
}

const median = (figures: number[]): number => Math.round(figures.toSorted((a, b) => a - b)[figures.length >> 1])

it.skipIf(!isBench)('commands (needs BENCH=1)', { timeout: 3_600_000 }, async () => {
  const table = {}
  const record = (row: string, size: number, results): void => {
    table[row] ??= {}
    table[row][`CPU ms, ${size}x`] = median(results.map(({ cpuMs }) => cpuMs))
    table[row][`wall ms, ${size}x`] = median(results.map(({ wallMs }) => wallMs))
  }

  for (const size of sizes) {
    const { home, values, stop } = await startInstallation(size)
    const results = new Map<string, object[]>()
    for (let round = 0; round < rounds; round++) {
      results.getOrInsert('(node -e 0)', []).push(await run(['-e', '0'], home))
      for (const line of commandLines) {
        const [command, inputFile] = line
          .replaceAll('#', `${round}`)
          .replaceAll(/\$([a-z]+)|\b[A-Z]{3,}\b/g, (word, name) => values[name ?? word])
          .split(' < ')
        const input = inputFile && readFileSync(`${home}/${inputFile}`, 'utf8')
        const result = await run([program, ...command.split(' ')], home, input)
        expect.soft(result.failure, line).toBeUndefined()
        results.getOrInsert(line, []).push({ ...result, stdout: '' })

        for (const [name, [source, pattern]] of Object.entries(captures))
          if (line.startsWith(source)) values[name] = pattern.exec(result.stdout)?.[0]
      }
    }
    for (const [line, figures] of results) record(line, size, figures)
    await stop()
  }
  console.table(table)
})

/** These run until they are stopped, mostly wait, or need systemd, NATS, Grafana or a history of days. */
const untimed = [
  /^(start|serve|alertmanager|pushgateway|try|migrate|join|sim|chaos|dismiss)$/,
  /^cluster (?!backup|restore-backup|verify)/,
  /^tool (take-changes|dashboards import|debug (pprof|all)|tsdb bench write|bucket (rename|release))$/,
]

it.skipIf(!isBench)('has a line for each command of the reference (needs BENCH=1)', () => {
  const pages = ['commands', 'notify', 'cluster', 'tool', 'amtool']
  const text = pages.map((page) => readFileSync(`${root}/docs/reference/${page}.md`, 'utf8')).join('')
  const commands = text.matchAll(/^promhive ([a-z -]+) \[options\](?! \[command\])/gm).map(([, words]) => words)
  const isTimed = (command: string) =>
    commandLines.some((line) => `${line.replace(' --experimental', '')} `.startsWith(`${command} `))
  const isExempt = (command: string) => untimed.some((pattern) => pattern.test(command))
  expect(commands.filter((command) => !isTimed(command) && !isExempt(command)).toArray()).toEqual([])
})
