// Starts workload.js beside an installation, and checks what it saw.
import { readFileSync } from 'node:fs'
import { expect } from 'vitest'
import { until } from '../processes.ts'
import { patiently } from './installation.ts'

const service = 'services/workload:8080'
const rule = { alert: 'WorkloadDown', expr: 'workload_down == 1', for: '10s' }

/** The chart's values for the workload. The default jobs and rules stay. */
export const workloadValues = {
  server: { extraArgs: { 'web.enable-otlp-receiver': true } },
  extraScrapeConfigs: [
    { job_name: 'workload', scrape_interval: '10s', static_configs: [{ targets: ['workload:8080'] }] },
  ],
  ruleFiles: { workload: { groups: [{ name: 'workload', interval: '10s', rules: [rule] }] } },
  alertmanager: {
    config: {
      route: { group_by: ['...'], group_wait: '1s', group_interval: '10s' },
      receivers: [{ name: 'default', webhook_configs: [{ url: 'http://workload:8080/pages' }] }],
    },
  },
}

/** Alerts that always fire, or that describe the test's machine and cluster. */
const unrelatedAlerts = /^(Workload|Watchdog|InfoInhibitor|Node|KubeAPIErrorBudget|Kube(CPU|Memory)Overcommit)/

export const reportOf = (installation) => installation.get(service, '/report')

/**
 * Creates the workload, lets `deploy` install the chart, and resolves after the first page. In the other order, the
 * first notifications would find no receiver, and the chart's alerts would rightly report that.
 */
export async function deployWithWorkload(installation, deploy) {
  const metadata = { name: 'workload', labels: { app: 'workload' } }
  const container = {
    name: 'workload',
    image: process.env['PROMHIVE_IMAGE'],
    imagePullPolicy: 'IfNotPresent',
    command: ['node', '--input-type=module', '--eval', readFileSync(new URL('workload.js', import.meta.url), 'utf8')],
    resources: { requests: { cpu: '50m' } },
  }
  const pod = { containers: [container], restartPolicy: 'Never', terminationGracePeriodSeconds: 1 }
  const items = [
    { apiVersion: 'v1', kind: 'Pod', metadata, spec: pod },
    { apiVersion: 'v1', kind: 'Service', metadata, spec: { selector: metadata.labels, ports: [{ port: 8080 }] } },
  ]
  await installation.kubectl(`create namespace ${installation.namespace}`)
  // Pods are refused until the namespace has its service account
  const create = () => installation.kubectl('apply -f -', { apiVersion: 'v1', kind: 'List', items })
  await until('the workload is created', create, patiently.timeout, 1_000)
  await until('the workload responds', () => reportOf(installation), patiently.timeout, patiently.interval)

  await deploy()
  await installation.get(service, '/start')
  const hasPaged = async () => (await reportOf(installation)).pages.some(({ labels }) => labels.outage === 'lasting')
  await until('the first page', hasPaged, patiently.timeout, patiently.interval)
}

/** Every outage so far has paged, and each of these pods returns every acknowledged sample. */
export async function expectNothingLost(installation, pods) {
  const { seriesCount, outageMs, acknowledged, failedWrites, queries, silentGaps, outages } =
    await reportOf(installation)
  console.log(
    JSON.stringify({ samples: acknowledged.length * seriesCount, failedWrites, queries, outages: outages.length }),
  )
  expect.soft(silentGaps).toEqual([])
  expect(Math.min(acknowledged.length, queries.complete)).toBeGreaterThan(0)

  for (const pod of pods) {
    const missingBySeries = async () =>
      (await installation.query('workload_sample[1d]', `pods/${pod}:9090`)).map(
        ({ values }) => new Set(acknowledged).difference(new Set(values.map(([, value]) => Number(value)))).size,
      )
    await expect
      .poll(missingBySeries, { ...patiently, timeout: 60_000, message: pod })
      .toEqual(Array(seriesCount).fill(0))
  }

  const paged = async (status) =>
    (await reportOf(installation)).pages.filter((page) => page.status === status).map(({ labels }) => labels.outage)
  const unpaged = async () => [...new Set(outages.map(String)).difference(new Set(await paged('firing')))]
  await expect.poll(unpaged, { ...patiently, timeout: 120_000 }).toEqual([])

  const isOver = ({ labels: { outage }, atMs }) => outage !== 'lasting' && atMs >= Number(outage) + outageMs
  const { pages } = await reportOf(installation)
  const resolutions = pages.filter(({ status, labels }) => status === 'resolved' && labels.alertname === rule.alert)
  expect(
    resolutions.filter((page) => !isOver(page)),
    'resolved during the outage',
  ).toEqual([])

  const times = async (state) =>
    (await installation.query(`ALERTS{outage="lasting",alertstate="${state}"}[1d]`))[0].values.map(([time]) => time)
  expect((await times('pending')).at(-1), 'a firing alert was pending again').toBeLessThan((await times('firing'))[0])
}

/**
 * Waits until none of the chart's alerts is pending, and checks that none has fired. That takes up to ten minutes after
 * the restart of an Alertmanager peer.
 */
export async function expectNoFalseAlerts(installation) {
  const names = async (expression) =>
    (await installation.query(`count by (alertname) (${expression})`))
      .map(({ metric }) => metric.alertname)
      .filter((name) => !unrelatedAlerts.test(name))
  await installation.get(service, '/stop')
  await expect.poll(() => names('ALERTS{alertstate="pending"}'), { timeout: 780_000, interval: 10_000 }).toEqual([])
  const failures = await installation.query('max_over_time(alertmanager_notifications_failed_total[1d]) > 0')
  const fired = await names('last_over_time(ALERTS{alertstate="firing"}[1d])')
  expect(fired, `failed notifications: ${JSON.stringify(failures)}`).toEqual([])

  // BlindSpot has no rule, and so no series
  const { pages } = await reportOf(installation)
  expect(pages.filter(({ labels }) => !unrelatedAlerts.test(labels.alertname))).toEqual([])
}
