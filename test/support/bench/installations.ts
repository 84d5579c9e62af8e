// Typical installations for benchmarks: their targets, and the files that any server needs to monitor them.
import { execFileSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { gzipSync } from 'node:zlib'
import { onTestFinished } from 'vitest'
import { parse } from 'yaml'
import { Exporter } from '../exporter.ts'
import { clusterTargets } from '../kubernetes/cluster-metrics.ts'
import { freePort, Process, until } from '../processes.ts'
import { node, program, root } from '../server.ts'
import { startRelay } from './exporter-relay.ts'

export const intervalMs = 15_000
const global = { scrape_interval: `${intervalMs}ms` }
const ownJob = (address) => ({ job_name: 'prometheus', static_configs: [{ targets: [address] }] })

export async function stoppedAtEnd(starting) {
  const started = await starting
  onTestFinished(() => started.stop())
  return started
}

/** A real node exporter, and a relay that serves it as many machines. */
export async function startMachines() {
  const address = `127.0.0.1:${await freePort()}`
  await stoppedAtEnd(new Process('prometheus-node-exporter', [`--web.listen-address=${address}`]))
  await until('the node exporter responds', () => fetch(`http://${address}`))
  const relay = await stoppedAtEnd(startRelay({ url: `http://${address}/metrics`, intervalMs }))
  const groups = (length) =>
    Array.from({ length }, (_, n) => ({ targets: [relay.address], labels: { instance: `machine-${n}` } }))
  return { port: address.split(':')[1], groups }
}

/** The jobs of a made-up Kubernetes cluster, which give the chart's rules their data. */
async function startCluster(series) {
  const targets = clusterTargets(series)
  const pages = []
  const exporter = await stoppedAtEnd(
    Exporter.start(({ url }, response) => {
      const i = Number(url.slice(1))
      const turn = Math.floor(performance.now() / intervalMs)
      const text = () =>
        targets[i].lines.map(({ series, value, growth }) => `${series}${value + growth * turn}\n`).join('')
      if (pages[i]?.turn !== turn) pages[i] = { turn, body: gzipSync(text()) }
      response
        .writeHead(200, { 'Content-Type': 'text/plain; version=0.0.4', 'Content-Encoding': 'gzip' })
        .end(pages[i].body)
    }),
  )
  const groups = targets.map(({ job, labels }, i) => ({
    targets: [exporter.address],
    labels: { ...labels, job, __metrics_path__: `/${i}` },
  }))
  return Array.from(
    Map.groupBy(groups, ({ labels }) => labels.job),
    ([job, static_configs]) => ({ job_name: `cluster/${job}`, honor_labels: true, static_configs }),
  )
}

/**
 * Each resolves with a function that returns the configuration of one server. `alertmanager` is the address of its
 * Alertmanager, whose file an installation that needs one writes to `directory`.
 */
export const installations = {
  itself:
    async () =>
    ({ address }) => ({ global, scrape_configs: [ownJob(address)] }),

  '5 machines': async (machines) =>
    function ({ directory, address, alertmanager, launcher = program, isPeer = false }) {
      const addresses = [`--web.listen-address=${address}`, `--alertmanager.web.listen-address=${alertmanager}`]
      execFileSync(
        node,
        [launcher, 'init', directory, '--no-notifications', `--ports=${machines.port}`, ...addresses],
        {
          stdio: 'ignore',
        },
      )
      const added = machines.groups(5).map(({ targets, labels }) => ({ targets, labels: { ...labels, job: 'node' } }))
      writeFileSync(join(directory, 'targets/machines/all.yml'), JSON.stringify(added))
      const config = parse(readFileSync(join(directory, 'prometheus.yml'), 'utf8'))
      if (isPeer) {
        writeFileSync(join(directory, 'rules.yml'), execFileSync(node, [launcher, 'rules'], { cwd: directory }))
        delete config.built_in_rules
        // No message is sent, and older Alertmanagers lack functions that the texts use
        writeFileSync(join(directory, 'messages.tmpl'), '')
      }
      return { ...config, scrape_configs: config.scrape_configs.filter(({ job_name }) => job_name !== 'node') }
    },

  '80 machines': async (machines) => {
    const jobs = [{ job_name: 'node-exporter', static_configs: machines.groups(80) }, ...(await startCluster(39_000))]
    const rules = {
      global: { ...global, evaluation_interval: '30s' },
      rule_files: [join(root, 'charts/promhive/rules/*.yaml')],
    }
    return () => ({ ...rules, scrape_configs: jobs })
  },

  '400 machines': async (machines) => () => ({
    global,
    scrape_configs: [{ job_name: 'node', static_configs: machines.groups(400) }],
  }),
}
