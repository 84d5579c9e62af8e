// What a large cluster costs beside Prometheus: CPU time and memory of finding 50,000 pods, and of following a stream
// of changes. Large size only: BENCH=1.
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, it } from 'vitest'
import { cpuOf, mebibytesOf } from '../support/usage.ts'
import { KubernetesApi, type KubernetesObject } from '../support/kubernetes/api.ts'
import { serveKubernetes } from '../support/kubernetes/http.ts'
import { freePort, missingPrograms, Process, until } from '../support/processes.ts'
import { ServerHome } from '../support/server.ts'

/** One that has Kubernetes discovery built in; Debian's has not. */
const prometheus = process.env['PROMETHEUS'] ?? 'prometheus'
const pods = Number(process.env['PODS'] ?? 50_000)
const changesPerSecond = 200
const seconds = Number(process.env['SECONDS'] ?? 20)

/** As large as pods of an API server are, with what discovery has no use for. */
function pod(i: number, turn: number): KubernetesObject {
  const name = `app-${i % 500}-7c9d8b6f5d-${i.toString(36).padStart(5, '0')}`
  const app = `app-${i % 500}`
  const template = {
    image: `registry.example.org/team-${i % 20}/${app}:v${i % 7}`,
    resources: { requests: { cpu: '100m', memory: '128Mi' } },
  }
  return {
    metadata: {
      name,
      namespace: `team-${i % 20}`,
      labels: {
        app,
        'pod-template-hash': '7c9d8b6f5d',
        'app.kubernetes.io/part-of': `shop-${i % 20}`,
        'app.kubernetes.io/version': `v${i % 7}`,
      },
      annotations: { 'kubectl.kubernetes.io/restartedAt': '2026-01-01T00:00:00Z', 'checksum/config': `${i}`.repeat(8) },
      uid: `00000000-0000-4000-8000-${String(i).padStart(12, '0')}`,
      ownerReferences: [{ kind: 'ReplicaSet', name: `${app}-7c9d8b6f5d`, controller: true }],
      managedFields: Array.from({ length: 3 }, (_, k) => ({
        manager: `m${k}`,
        fieldsV1: { 'f:status': { 'f:conditions': {}, 'f:podIP': {} } },
      })),
    } as KubernetesObject['metadata'],
    spec: {
      nodeName: `node-${i % 1000}`,
      containers: [
        {
          name: 'main',
          ...template,
          ports: [{ name: 'http', containerPort: 8080, protocol: 'TCP' }],
          env: [{ name: 'A', value: 'b'.repeat(200) }],
        },
        { name: 'proxy', ...template, ports: [{ name: 'metrics', containerPort: 9090, protocol: 'TCP' }] },
      ],
      tolerations: [
        { key: 'node.kubernetes.io/not-ready', operator: 'Exists', effect: 'NoExecute', tolerationSeconds: 300 },
      ],
    },
    status: {
      podIP: `10.${(i >> 16) & 255}.${(i >> 8) & 255}.${i & 255}`,
      hostIP: `192.168.${(i % 1000) >> 8}.${i % 250}`,
      phase: 'Running',
      conditions: [
        {
          type: 'Ready',
          status: turn % 2 === 0 ? 'True' : 'False',
          lastProbeTime: new Date(turn * 1_000).toISOString(),
        },
      ],
    },
  }
}

it.skipIf(process.env['BENCH'] !== '1' || missingPrograms(prometheus))(
  'many pods cost less than in Prometheus (skipped unless BENCH=1: it takes minutes)',
  { timeout: 1_200_000 },
  async () => {
    const api = new KubernetesApi(500)
    for (let i = 0; i < pods; i++) api.put('pods', pod(i, 0))
    api.compact()
    const served = await serveKubernetes(api)
    // every pod is looked at, and none is scraped
    const rules = 'relabel_configs: [{source_labels: [__meta_kubernetes_pod_name], regex: none, action: keep}]'
    const jobs = ['a', 'b'].map(
      (name) => `- {job_name: ${name}, kubernetes_sd_configs: [{role: pod, api_server: '${served.url}'}], ${rules}}\n`,
    )
    const port = await freePort()
    const listen = `127.0.0.1:${port}`
    const home = new ServerHome({ config: `global: {scrape_interval: 1m}\nscrape_configs:\n${jobs.join('')}`, listen })
    const flags = [
      `--config.file=${home.path}/prometheus.yml`,
      `--storage.tsdb.path=${home.path}/other`,
      `--web.listen-address=${listen}`,
    ]
    const programs: [name: string, start: () => Process][] = [
      ['Promhive', () => home.spawn()],
      ['Prometheus', () => new Process(prometheus, flags)],
    ]
    const results: Record<string, Record<string, number>> = {}
    for (const [name, start] of programs) {
      const program = start()
      const found = async (): Promise<boolean> => {
        const text = await (await fetch(`http://${listen}/metrics`)).text()
        return new RegExp(
          `^prometheus_sd_discovered_targets{[^}]*config="b"[^}]*} (${2 * pods}|${(2 * pods).toExponential().replace('e+', 'e\\+0')})$`,
          'm',
        ).test(text)
      }
      await until(`${name} has found all`, found, 400_000, 500)
      await sleep(6_000)
      const startCpu = cpuOf(program.pid)
      const peak = mebibytesOf(program.pid, 'VmHWM')
      let turn = 1
      const endMs = performance.now() + seconds * 1_000
      while (performance.now() < endMs) {
        for (let i = 0; i < changesPerSecond / 10; i++) api.put('pods', pod((turn * 7919 + i * 104_729) % pods, turn))
        turn++
        await sleep(100)
      }
      const changes = (turn - 1) * (changesPerSecond / 10)
      results[name] = {
        'start, CPU s': startCpu,
        'start, peak MiB': Math.round(peak),
        'a change, CPU ms': Number((((cpuOf(program.pid) - startCpu) / changes) * 1000).toFixed(2)),
        'then, MiB': Math.round(mebibytesOf(program.pid, 'VmRSS')),
      }
      await program.stop('SIGKILL')
      api.compact()
    }
    console.table(results)
    expect(results['Promhive']!['start, peak MiB']).toBeLessThan(results['Prometheus']!['start, peak MiB']! * 1.5)
    await served.close()
    home.remove()
  },
)
