// Runs the built programs, so that V8's compiled code is stored with them (see load-built.js) and available from the
// first start. Only code that was executed is stored. So the server runs three times: the first two runs leave a
// snapshot and a log, from which the last one recovers. Each run ends when its work is done, however busy the machine
// is.
import { spawn, type ChildProcess } from 'node:child_process'
import { existsSync, globSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { dirname, join, resolve } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { startFile } from '../../src/config/init-layout.ts'
import { freePort } from '../../src/core/ports/node/net/free-port.ts'

const loadFiles = fileURLToPath(new URL('./load-files.js', import.meta.url))

/** @param target the directory dist/ next to src/. */
export async function compile(target: string): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), 'promhive-build-'))
  // Worker threads store their compiled code once this file exists
  const storeCodeTrigger = join(directory, 'keep')
  const launcher = resolve(dirname(target), 'src/cli/promhive.js')
  const run = (argv: readonly string[], storesCode: boolean, script = launcher): ChildProcess => {
    rmSync(storeCodeTrigger, { force: true })
    return spawn(process.execPath, [script, ...argv], {
      cwd: directory,
      stdio: 'ignore',
      env: { ...process.env, PROMHIVE_KEEP_CODE_WHEN: storesCode ? storeCodeTrigger : 'never' },
    })
  }

  const runCommands = async (...lines: string[]): Promise<void> => {
    for (const line of lines) await exitOf(run(line.split(' '), true))
  }

  /**
   * Makes the storage worker store its compiled code now. The main thread stores its code on exit, but the worker is
   * terminated from outside and cannot.
   */
  const storeWorkerCode = async (child: ChildProcess): Promise<void> => {
    writeFileSync(storeCodeTrigger, '')
    await until(child, async () => existsSync(join(target, 'cli/worker.cjs.code')))
  }

  try {
    const configuration = join(directory, 'prometheus.yml')
    const alertmanagerFile = join(directory, 'alertmanager.yml')
    const address = `127.0.0.1:${await freePort()}`
    writeFileSync(configuration, configurationOf(address))
    writeFileSync(join(directory, 'rules.yml'), rules)
    // With this file, commands use the server of this directory, and never the service of the machine
    writeFileSync(join(directory, startFile), `--config.file=prometheus.yml\n--web.listen-address=${address}\n`)

    const serve = async (end: NodeJS.Signals, storesCode: boolean): Promise<void> => {
      const flags = [
        `--config.file=${configuration}`,
        `--storage.tsdb.path=${directory}/data`,
        `--web.listen-address=${address}`,
      ]
      const server = run(['serve', ...flags], storesCode)
      const ended = exitOf(server)
      const scrapes = `http://${address}/api/v1/query?query=${encodeURIComponent('count_over_time(up[1m]) > 2')}`
      await until(server, async () => (await (await fetch(scrapes)).text()).includes('"value"'))
      await fetch(`http://${address}/api/v1/label/job/values`).catch(() => null)
      if (storesCode) await openDashboard(address)
      if (storesCode) await runCommands('status', `tool query instant http://${address} up`)
      if (storesCode) await storeWorkerCode(server)
      server.kill(end)
      await ended
    }

    /** Runs an Alertmanager until it has delivered one alert to a webhook that this script serves. */
    const runAlertmanager = async (): Promise<void> => {
      let isNotified = false
      const receiver = createServer((_, response) => {
        isNotified = true
        response.end()
      }).listen(0, '127.0.0.1')
      await new Promise((resolve) => receiver.once('listening', resolve))
      const url = `http://127.0.0.1:${(receiver.address() as AddressInfo).port}`
      writeFileSync(
        alertmanagerFile,
        `route: {receiver: a, group_wait: 100ms}\nreceivers: [{name: a, webhook_configs: [{url: '${url}'}]}]\n`,
      )
      const flags = [
        `--config.file=${alertmanagerFile}`,
        `--storage.path=${directory}/alerts`,
        `--web.listen-address=${address}`,
        '--cluster.listen-address=',
      ]
      const alertmanager = run(['alertmanager', ...flags], true)
      const ended = exitOf(alertmanager)
      const alert = {
        method: 'POST',
        headers: { 'content-type': 'application/json' },
        body: '[{"labels": {"alertname": "Built"}}]',
      }
      await until(alertmanager, async () => (await fetch(`http://${address}/api/v2/alerts`, alert)).ok)
      await until(alertmanager, async () => isNotified)
      await runCommands(`amtool alert query --alertmanager.url=http://${address}`)
      alertmanager.kill()
      await ended
      receiver.close()
    }

    // Every file of the tools gets the code of its top level, and the commands below add that of their functions
    const toolFiles = globSync('cli/{tool,amtool}/*.cjs', { cwd: target, exclude: ['**/thread*'] })
    await exitOf(
      run(
        toolFiles.map((file) => resolve(target, file)),
        true,
        loadFiles,
      ),
    )
    await runAlertmanager()
    await runCommands('tool check config prometheus.yml', 'amtool check-config alertmanager.yml', 'check', 'list')
    await serve('SIGTERM', false)
    await serve('SIGKILL', false)
    await serve('SIGTERM', true)
  } finally {
    rmSync(directory, { recursive: true, force: true })
  }
}

const panels = [
  '100 * (1 - avg by (job) (rate(process_cpu_seconds_total{job=~"prom.*",instance!=""}[1m])))',
  'sum without (instance) (irate(scrape_samples_scraped[1m])) / on (job) group_left count by (job) (up > 0) or vector(0)',
  'up + up',
  '{job="promhive"}',
]

/** Runs the code of usual graphs, which the first dashboard after a start would otherwise wait for. */
async function openDashboard(address: string): Promise<void> {
  const end = Date.now() / 1000
  for (const query of panels) {
    const form = new URLSearchParams({ query, start: `${end - 1}`, end: `${end}`, step: '0.01' })
    await fetch(`http://${address}/api/v1/query_range`, { method: 'POST', body: form })
      .then((response) => response.text())
      .catch(() => null)
  }
}

const configurationOf = (address: string): string =>
  `global: {scrape_interval: 250ms}\nrule_files: [rules.yml]\nscrape_configs: [{job_name: promhive, static_configs: [{targets: ['${address}']}]}]\n`

const rules = `groups:
  - name: built
    rules:
      - alert: Down
        expr: avg_over_time(up{job="promhive"}[5m]) < 0
        labels: { severity: warning }
        annotations: { summary: '{{ $labels.instance }} is at {{ $value | humanize }}' }
`

const exitOf = (child: ChildProcess): Promise<void> => new Promise((resolve) => child.once('exit', () => resolve()))

/**
 * Repeats a check until it succeeds or the program ends. After a minute, the build continues without it; starts are
 * then slower, but work.
 */
async function until(child: ChildProcess, isDone: () => Promise<boolean>): Promise<void> {
  for (let tries = 0; tries < 1_200 && child.exitCode === null && !(await isDone().catch(() => false)); tries++)
    await sleep(50)
}
