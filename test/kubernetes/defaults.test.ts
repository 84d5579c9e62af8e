// The default jobs and dashboards, with a real kubelet and API server.
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { panelsSettled, screenshot, startBrowser } from '../support/browser.ts'
import { small } from '../support/kubernetes/helm.ts'
import { Installation, patiently, skipped, stepMs } from '../support/kubernetes/installation.ts'
import { missingPrograms } from '../support/processes.ts'

/** As much of prometheus-operator's definition as server-side apply needs to merge bindings. */
function serviceMonitorDefinition() {
  const object = (properties) => ({ type: 'object', 'x-kubernetes-preserve-unknown-fields': true, properties })
  const keys = ['group', 'resource', 'name', 'namespace']
  const items = { ...object(Object.fromEntries(keys.map((key) => [key, { type: 'string' }]))), required: keys }
  const bindings = { type: 'array', items, 'x-kubernetes-list-type': 'map', 'x-kubernetes-list-map-keys': keys }
  const schema = { openAPIV3Schema: object({ status: object({ bindings }) }) }
  return {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: 'servicemonitors.monitoring.coreos.com' },
    spec: {
      group: 'monitoring.coreos.com',
      scope: 'Namespaced',
      names: { kind: 'ServiceMonitor', plural: 'servicemonitors' },
      versions: [{ name: 'v1', served: true, storage: true, subresources: { status: {} }, schema }],
    },
  }
}

describe.skipIf(skipped)(`the defaults ${skipped}`, { timeout: stepMs }, () => {
  const installation = new Installation()
  beforeAll(() => installation.deploy({}), stepMs)
  afterAll(() => installation.remove(), stepMs)

  it('let two installations each write their binding', async () => {
    const definition = serviceMonitorDefinition()
    await installation.kubectl('create -f -', definition)
    onTestFinished(() => installation.kubectl('delete -f -', definition))
    const other = new Installation()
    onTestFinished(() => other.remove(), stepMs)
    await other.deploy({ ...small, alertmanager: { enabled: false }, 'prometheus-node-exporter': { enabled: false } })
    await installation.kubectl('create -f -', {
      apiVersion: 'monitoring.coreos.com/v1',
      kind: 'ServiceMonitor',
      metadata: { name: 'web' },
      spec: { selector: { matchLabels: { app: 'web' } }, endpoints: [{ port: 'http' }] },
    })

    const bound = async () =>
      (await installation.object('servicemonitor/web')).status.bindings.map(({ namespace }) => namespace)
    await expect.poll(bound, patiently).toEqual(expect.arrayContaining([installation.namespace, other.namespace]))
  })

  it('count a container once after its node gets labels', async () => {
    const series = async () =>
      (
        await installation.query(
          `container_memory_working_set_bytes{namespace="${installation.namespace}",container="promhive"}`,
        )
      ).map(({ metric: { team, cluster } }) => ({ team, cluster }))
    await expect.poll(series, patiently).toEqual([{}])
    await installation.kubectl('label nodes --all team=shop cluster=prod')
    onTestFinished(() => installation.kubectl('label nodes --all team- cluster-'))
    // Without staleness markers, the old series would stay for five minutes
    await expect.poll(series, { ...patiently, timeout: 150_000 }).toEqual([{ team: 'shop' }])
  })

  // Most other dashboards need kube-state-metrics. The patterns match panels that may be empty in a new cluster
  it.skipIf(missingPrograms('chromium')).each([
    ['Prometheus / Overview', null],
    ['Alertmanager / Overview', null],
    ['Node Exporter / Nodes', null],
    ['Kubernetes / Kubelet', /Error|Cgroup/],
    ['Kubernetes / API server', /Errors|30d/],
  ])('fill the dashboard %s', async (title, mayBeEmpty) => {
    const server = await installation.forward()
    onTestFinished(() => server.stop())
    const browser = await startBrowser()
    onTestFinished(() => browser.close())
    const page = await browser.newPage({ viewport: { width: 1400, height: 2000 } })
    const emptyPanels = async () => {
      await page.goto(`${server.url}/dashboards`)
      await page.getByRole('link', { name: title }).first().click()
      await panelsSettled(page)
      await screenshot(page, title.replaceAll(/\W+/g, '-'))
      const panels = await page.locator('[data-panel]').allInnerTexts()
      return panels.filter((text) => text.includes('No data') && !mayBeEmpty?.test(text))
    }
    // Rates need two scrapes
    await expect.poll(emptyPanels, { timeout: 150_000, interval: 20_000 }).toEqual([])
  })
})
