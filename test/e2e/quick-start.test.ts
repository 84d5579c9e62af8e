// Runs the `sh` blocks of docs/quick-start.md in one Bash session, with a real node exporter. Only ports and intervals
// differ. A `text` block is the expected output of the block before it, in which … stands for any text. That block is
// repeated until its output matches, as a reader would repeat it.
import { execFileSync, spawn } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import { dirname, join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { freePort, missingPrograms, temporaryDirectory, until } from '../support/processes.ts'
import { node, root } from '../support/server.ts'

const missing =
  process.platform === 'linux' ? missingPrograms('prometheus-node-exporter', 'bash') : 'skipped: needs Linux'
const waitMs = 60_000

/** The tutorial with free ports in place of its own, which `init` is told, and with a short interval. */
async function readTutorial() {
  const ports = new Map()
  for (const port of ['9090', '9093', '9100', '5001']) ports.set(port, await freePort())
  return readFileSync(join(root, 'docs/quick-start.md'), 'utf8')
    .replace(
      /^promhive init /m,
      '$&--interval=1s --ports=9100 --web.listen-address=127.0.0.1:9090 --alertmanager.web.listen-address=127.0.0.1:9093 ',
    )
    .replace(/\b\d{4}\b/g, (number) => ports.get(number) ?? number)
}

/**
 * Makes the exporter report the root file system and no other, also in a container, and keeps it away from the
 * machine's services.
 */
function wrapExporter(directory) {
  const real = execFileSync('sh', ['-c', 'command -v prometheus-node-exporter'], { encoding: 'utf8' }).trim()
  const collectors = ['disable-defaults', 'cpu', 'meminfo', 'uname', 'filesystem']
  const flags = [...collectors, 'filesystem.fs-types-exclude=none', 'filesystem.mount-points-exclude=/.+'].map(
    (flag) => `--collector.${flag}`,
  )
  writeFileSync(join(directory, 'prometheus-node-exporter'), `#!/bin/sh\nexec '${real}' ${flags.join(' ')} "$@"\n`, {
    mode: 0o755,
  })
}

const isOpen = (port) =>
  new Promise((resolve) => {
    const socket = connect(port, '127.0.0.1', () => (socket.destroy(), resolve(true))).on('error', () => resolve(null))
  })

/**
 * Starts Bash in the checkout.
 * @returns a function that runs commands in it and returns their output, or throws if one of them fails.
 */
function startShell(home) {
  const env = {
    ...process.env,
    HOME: home,
    PATH: `${home}:${dirname(node)}:${process.env['PATH']}`,
    no_proxy: '127.0.0.1',
  }
  // In a process group of its own, so that its background jobs can be ended with it
  const shell = spawn('bash', ['-O', 'expand_aliases'], {
    cwd: root,
    env,
    detached: true,
    stdio: ['pipe', 'pipe', 'ignore'],
  })
  onTestFinished(() => void process.kill(-shell.pid!, 'SIGKILL'))
  let output = ''
  shell.stdout.setEncoding('utf8').on('data', (text) => (output += text))
  shell.stdin.write(`exec 2>&1; trap 'echo "[failed]"' ERR\n`)
  return async (commands) => {
    output = ''
    shell.stdin.write(`${commands}\necho "[done]"\n`)
    await until(commands, () => output.includes('[done]'), waitMs, 10)
    if (output.includes('[failed]')) throw new Error(`${commands}failed:\n${output}`)
    return output
  }
}

/** Checks that the linked dashboard is listed, and that the queries of its gauges for CPU and memory have a result. */
async function expectDashboard(link) {
  const api = async (path) => (await fetch(new URL(path, link))).json()
  const uid = link.searchParams.get('uid')
  await until(
    'the dashboard is listed',
    async () => JSON.stringify(await api('/api/promhive/dashboards_with_data')).includes(uid),
    waitMs,
  )
  const [instance] = (await api('/api/v1/label/instance/values?match[]=node_uname_info')).data
  const { panels } = await api(`/api/promhive/dashboard?uid=${uid}&file=1`)
  const queries = panels
    .filter(({ type }) => type === 'gauge')
    .map(({ targets }) => targets[0].expr.replaceAll('$instance', instance).replaceAll('$__rate_interval', '1m'))
    .filter((query) => /node_(cpu|memory)/.test(query))
  expect(queries).toHaveLength(2)
  // On a busy machine a scrape may time out, and its series are then stale until the next one
  for (const query of queries)
    await until(
      query,
      async () => (await api(`/api/v1/query?${new URLSearchParams({ query })}`)).data.result.length === 1,
      waitMs,
    )
}

it.skipIf(missing)(
  `the tutorial leads to a dashboard and a delivered alert ${missing}`,
  { timeout: 240_000 },
  async () => {
    const home = temporaryDirectory()
    onTestFinished(home.remove)
    wrapExporter(home.path)
    const run = startShell(home.path)
    const tutorial = await readTutorial()
    const steps = Array.from(
      tutorial.matchAll(/^```sh\n([^]*?)^```\n(?:\n```text\n([^]*?)\n```)?/gm),
      ([, commands, expected]) => ({
        commands,
        expected,
      }),
    )
    const stop = steps.pop()

    for (const { commands, expected } of steps) {
      if (expected === undefined) {
        await run(commands)
        continue
      }
      const pattern = new RegExp(`^${expected.replace(/[$()*+.?[\\\]^{|}]/g, '\\$&').replaceAll('…', '.*')}$`, 'm')
      if (commands.startsWith('promhive init')) {
        // A reader takes some seconds to get here, in which the programs in the background start
        for (const [, port] of steps.flatMap((step) => [
          ...step.commands.matchAll(/(?:exporter --web.listen-address=127.0.0.1:|\.listen\()(\d+)/g),
        ]))
          await until(`port ${port} is open`, () => isOpen(port), waitMs)
        const printed = await run(commands)
        expect(printed).toMatch(pattern)
        expect(printed).toContain('Start the server:\n\n  promhive start\n')
        continue
      }
      const check = async () => {
        const printed = await run(commands)
        expect(printed).toMatch(pattern)
        expect(printed.match(/^WARNING/gm), printed).toEqual(expected.match(/^WARNING/gm))
        return true
      }
      await until(commands, check, waitMs, 500)
    }

    expect(readFileSync(join(home.path, 'monitoring/prometheus.yml'), 'utf8')).toMatch(/^ {2}disk_percent: 90 /m)
    await expectDashboard(new URL(/http:\S+\/dashboard\?[\w=-]+/.exec(tutorial)[0]))

    expect(await run('promhive amtool explain DiskAlmostFull')).toContain('team')
    expect(await run('promhive list')).toMatch(/^\S+:\d+ +node +127\.0\.0\.1:\d+ +prometheus\.yml/m)

    await run(stop.commands)
    expect(await run('jobs -r')).toBe('[done]\n')
  },
)
