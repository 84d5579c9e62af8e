// What 100,000 targets cost the busiest node, as the number of nodes grows: discovery and relabelling, a change of a
// few targets, and the requests of the web application. Targets are scraped once a day, so that scrapes hardly count.
// Only with BENCH=1.
//
//   TARGETS  number of targets (100,000)        NODES  numbers of nodes (1,3,8)        LAUNCHER  the program of another built checkout
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, it, onTestFinished } from 'vitest'
import { Exporter } from '../support/exporter.ts'
import { MeasuredNodes, nodeCounts } from '../support/hive/measured.ts'
import { natsMissing } from '../support/nats/server.ts'
import { until } from '../support/processes.ts'

const targets = Number(process.env['TARGETS'] ?? 100_000)
const files = 500
const changes = 3
const requests = ['promhive/alert_counts', 'v1/targets/overview', 'v1/targets?scrapePool=small', 'v1/targets']

/** A group for each pod, as in Kubernetes. */
function podsOf(file: number, version: number): string {
  const groups = Array.from({ length: targets / files }, (_, i) => ({
    targets: [`pod-${file}-${i}:8080`],
    labels: {
      __meta_namespace: `team-${file % 20}`,
      __meta_pod_name: `app-${file}-7c9d8b6f5d-${i === 0 ? `v${version}` : i}`,
      __meta_pod_node: `node-${(file * 7 + i) % 3000}`,
      __meta_pod_phase: 'Running',
      __meta_pod_uid: `00000000-0000-4000-8000-${String(file * 1e6 + i).padStart(12, '0')}`,
      __meta_pod_label_app: `app-${file}`,
      __meta_pod_label_version: `1.${file % 7}`,
    },
  }))
  return JSON.stringify(groups)
}

function configOf(directory: string, address: string): object {
  const copy = (from: string, to: string) => ({ source_labels: [from], target_label: to })
  const relabel_configs = [
    { action: 'keep', source_labels: ['__meta_pod_phase'], regex: 'Running' },
    { action: 'labelmap', regex: '__meta_pod_label_(.+)' },
    copy('__meta_namespace', 'namespace'),
    copy('__meta_pod_name', 'pod'),
    copy('__address__', 'instance'),
    copy('__address__', '__param_pod'),
    { target_label: '__address__', replacement: address },
  ]
  return {
    global: { scrape_interval: '1d' },
    scrape_configs: [
      {
        job_name: 'pods',
        file_sd_configs: [{ files: [join(directory, '*.json')], refresh_interval: '1h' }],
        relabel_configs,
      },
      { job_name: 'small', static_configs: [{ targets: [address] }] },
    ],
  }
}

it.skipIf(process.env['BENCH'] !== '1' || natsMissing)(
  'many targets cost each node of a hive less than a lone node (skipped unless BENCH=1: it takes minutes)',
  async () => {
    const exporter = await Exporter.text(() => 'a 1\n')
    const system = new MeasuredNodes()
    onTestFinished(() => system.stop().then(() => exporter.stop()))
    const scraped = async (): Promise<number> => {
      const counts = await Promise.all(
        system.nodes.map((node) => node.metric('prometheus_target_scrape_pool_targets{scrape_job="pods"}')),
      )
      return counts.reduce((sum, count) => sum + count, 0)
    }
    const table = {}
    for (const count of nodeCounts) {
      await system.start(count)
      const row = (table[`${count} nodes`] = {})
      /** The median, because a full garbage collection may fall into any run. */
      const busiest = async (work, times = 1): Promise<number> => {
        const used = []
        for (let i = 0; i < times; i++)
          used.push(Math.round(Math.max(...(await system.measure(() => work(i))).cpu) * 1_000))
        return used.sort((a, b) => a - b)[times >> 1]
      }
      await system.configure(configOf(system.discovered, exporter.address))
      row['start, ms'] = await busiest(async () => {
        system.discover(Array.from({ length: files }, (_, file) => podsOf(file, 0)))
        await sleep(10_000)
        await until('each target has one node', async () => (await scraped()) === targets, 180_000, 2_000)
      })
      await sleep(3_000)
      row['MB'] = Math.round(Math.max(...system.megabytes()))
      row['a change, ms'] = await busiest((i) => sleep(8_000, system.discover([podsOf(0, i + 1)])), changes)
      for (const path of requests) {
        const request = async () => (await fetch(`${system.nodes[0].url}/api/${path}`)).arrayBuffer()
        row[`${path}, ms`] = await busiest(request, path === 'v1/targets' ? 1 : 3)
      }
      console.log(`${count} nodes: ${JSON.stringify(row)}`)
      // The list of all targets may have held a node up for so long that others stood in, and their targets count twice
      // until they let go
      const counted = async (): Promise<number> => {
        const { counts } = await system.nodes[0].api('targets/overview')
        return counts.up + counts.down + counts.unknown
      }
      await expect.poll(counted, { interval: 2_000, timeout: 60_000 }).toBe(targets + 1)
      await system.stop()
    }
    console.table(table)
  },
  1_200_000,
)
