// Rollouts with the chart's jobs and rules give no blind spot. A job that really loses its pods shows that the checks
// were running. Each test continues from the one before.
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { Installation, patiently, skipped, stepMs } from '../support/kubernetes/installation.ts'
import { until } from '../support/processes.ts'

const minuteMs = 60_000
const applications = ['web', 'orders']
const emptyJob = { kind: 'empty-job', subject: 'job "orders"' }

const scrapeJob = (name) => ({
  job_name: name,
  scrape_interval: '10s',
  kubernetes_sd_configs: [
    { role: 'pod', namespaces: { own_namespace: true }, selectors: [{ role: 'pod', label: `app=${name}` }] },
  ],
  relabel_configs: [{ source_labels: ['__meta_kubernetes_pod_name'], target_label: 'pod' }],
})
const values = {
  // With the default of an hour, nothing in this test would be expected, and so nothing could be missed
  server: { extraArgs: { 'blind-spots.expect-after': '1m' } },
  extraScrapeConfigs: applications.map(scrapeJob),
  ruleFiles: {
    web: {
      groups: [{ name: 'web', rules: [{ alert: 'QueueTooLong', expr: 'queue_length{job="web", pod!=""} > 9' }] }],
    },
  },
}

/** `Recreate` ends the old pods first, so the job has no target for a moment. */
function deployment(name) {
  const labels = { app: name }
  const script = `require('node:http').createServer((_, response) => {
    response.setHeader('Content-Type', 'text/plain; version=0.0.4').end('queue_length 1\\n')
  }).listen(8080)`
  const container = {
    name,
    image: process.env['PROMHIVE_IMAGE'],
    imagePullPolicy: 'IfNotPresent',
    command: ['node', '--eval', script],
    ports: [{ containerPort: 8080 }],
  }
  const template = { metadata: { labels }, spec: { containers: [container], terminationGracePeriodSeconds: 1 } }
  return {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name },
    spec: { replicas: 2, strategy: { type: 'Recreate' }, selector: { matchLabels: labels }, template },
  }
}

describe.skipIf(skipped)(`blind spots ${skipped}`, { timeout: 45 * minuteMs }, () => {
  const installation = new Installation()
  const everListed = async () =>
    (await installation.query('count by (kind, subject) (last_over_time(promhive_blind_spot[1d]))')).map(
      ({ metric }) => metric,
    )

  beforeAll(async () => {
    await installation.deploy(values)
    await installation.kubectl('apply -f -', { apiVersion: 'v1', kind: 'List', items: applications.map(deployment) })
    const areExpected = async () => (await installation.query('queue_length offset 3m')).length === 4
    await until('all pods have been scraped for three minutes', areExpected, 10 * minuteMs, patiently.interval)
  }, stepMs)
  afterAll(() => installation.remove(), stepMs)

  it('are only the job without pods, after a rollout of everything', async () => {
    await installation.kubectl('rollout restart deployment,daemonset')
    await installation.kubectl('rollout status deployment,daemonset --timeout=5m')
    await installation.restart('promhive', 'promhive-alertmanager')
    await installation.kubectl('scale deployment orders --replicas=0')

    // Nothing counts as missing for ten minutes after a start, and a job must then be empty for five
    await expect.poll(everListed, { timeout: 20 * minuteMs, interval: 15_000 }).toEqual([emptyJob])
  })

  it('reach the Alertmanager without a rule', async () => {
    const alerted = async () =>
      (await installation.get('services/promhive-alertmanager:9093', '/api/v2/alerts'))
        .map(({ labels }) => labels)
        .filter(({ alertname }) => alertname === 'BlindSpot')
    await expect.poll(alerted, { ...patiently, timeout: 10 * minuteMs }).toMatchObject([emptyJob])
  })

  // A rule is listed within 40 minutes
  if (process.env['LONG'])
    it('include no rule later', async () => {
      await sleep(25 * minuteMs)
      expect(await everListed()).toEqual([emptyJob])
    })

  it('end when the pods return', async () => {
    await installation.kubectl('scale deployment orders --replicas=1')
    await expect.poll(() => installation.query('promhive_blind_spot'), patiently).toEqual([])
  })
})
