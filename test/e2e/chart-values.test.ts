// What the chart renders by default, and for the values about permissions, NATS and flags.
import { execFileSync } from 'node:child_process'
import { cpSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, describe, expect, it } from 'vitest'
import { mergeValues } from '../../src/config/chart/helm-values.ts'
import { parseServeFlags } from '../../src/config/serve-flags.ts'
import {
  argsOf,
  chartDirectory,
  helmMissing,
  includeWithCluster,
  named,
  podOf,
  render,
  small,
} from '../support/kubernetes/helm.ts'
import { temporaryDirectory } from '../support/processes.ts'
import { releases } from '../support/releases.ts'
import { root } from '../support/server.ts'

const directory = temporaryDirectory()
afterAll(() => directory.remove())
const hive = {
  hive: { enabled: true, nats: { login: { existingSecret: 'nats' } } },
  server: { replicaCount: 3 },
  alertmanager: { replicaCount: 2 },
}
const renderSmall = (values, options) => render(mergeValues(small, values), options)
const flagsOf = (objects) => parseServeFlags(argsOf(objects, 'promhive').slice(1), { program: '', version: '' }).flags

describe.skipIf(helmMissing)('values', () => {
  // `helm upgrade --reuse-values` renders the new templates with the values.yaml of the installed chart
  it.each([releases[1], releases.at(-1)])('that are the defaults of the chart %s are refused', (commit) => {
    const chart = join(directory.path, commit)
    cpSync(chartDirectory, chart, { recursive: true })
    writeFileSync(
      join(chart, 'values.yaml'),
      execFileSync('git', ['show', `${commit}:charts/promhive/values.yaml`], { cwd: root }),
    )
    expect(() => render({}, { chart, flags: ['--is-upgrade'] })).toThrow('upgrade with --reset-then-reuse-values')
  })

  it('do not restore a default that the user has removed', () => {
    const objects = renderSmall({ 'kube-state-metrics': { nodeSelector: null } })
    expect(named(objects, 'Deployment', 'promhive-kube-state-metrics').spec.template.spec.nodeSelector).toBeUndefined()
  })

  it('give the same closed objects in an installation and an upgrade', () => {
    const values = mergeValues(hive, { access: { existingSecret: 'access' } })
    const objects = renderSmall(values)
    expect(renderSmall(values, { flags: ['--is-upgrade'] })).toEqual(objects)
    expect(flagsOf(objects)).toMatchObject({ 'web.enable-lifecycle': false })
    expect(argsOf(objects, 'promhive')).toContain('--kubernetes.monitors.unrestricted-rule-namespaces=monitoring')
    expect(openPorts(objects)).toEqual({ server: ['http'], alertmanager: ['http'], 'kube-state-metrics': [], nats: [] })
  })

  it("open a sidecar's ports like the web port", () => {
    const sidecarContainers = {
      proxy: { image: 'proxy:1', ports: [{ containerPort: 4180 }] },
      logs: { image: 'logs:1' },
    }
    expect(openPorts(renderSmall({ server: { sidecarContainers } })).server).toEqual(['http', 4180])
  })

  it('turn off the alert BlindSpot, like one of a rule', () => {
    const argsWith = (disabled) => argsOf(renderSmall({ defaultRules: { disabled } }), 'promhive')
    expect(argsWith({ BlindSpot: true })).toContain('--no-blind-spots.notify')
    expect(argsWith({})).not.toContain('--no-blind-spots.notify')
  })

  it('count an init container that keeps running as a sidecar', () => {
    const extraInitContainers = [
      { name: 'proxy', image: 'proxy:1', restartPolicy: 'Always', ports: [{ containerPort: 4180 }] },
      { name: 'setup', image: 'setup:1', ports: [{ containerPort: 8080 }] },
    ]
    expect(openPorts(renderSmall({ server: { extraInitContainers } })).server).toEqual(['http', 4180])
  })
})

/** For each component with a NetworkPolicy, the ports that pods outside the release reach. */
const openPorts = (objects) =>
  Object.fromEntries(
    objects
      .filter(({ kind }) => kind === 'NetworkPolicy')
      .map(({ spec }) => [
        spec.podSelector.matchLabels['app.kubernetes.io/component'],
        spec.ingress.filter(({ from }) => from === undefined).flatMap(({ ports }) => ports.map(({ port }) => port)),
      ]),
  )

describe.skipIf(helmMissing)('permissions', () => {
  /** The namespaces in which an account may list a resource; `*` for all. */
  const granted = (objects, account, resource) =>
    objects
      .filter(({ subjects }) => subjects?.some(({ name }) => name === account))
      .filter(({ roleRef, metadata }) => {
        const role = objects.find(
          (one) =>
            one.kind === roleRef.kind &&
            one.metadata.name === roleRef.name &&
            one.metadata.namespace === metadata.namespace,
        )
        return role.rules.some(({ resources = [], verbs }) => resources.includes(resource) && verbs.includes('list'))
      })
      .map(({ metadata }) => metadata.namespace ?? '*')
      .toSorted()

  it('for Secrets are limited to the listed namespaces', () => {
    const objects = renderSmall({
      monitors: { namespaces: ['shop', '42', 'shop'], prometheus: 'stack/main' },
      alertmanager: { configs: { namespaces: ['bank'] } },
    })
    for (const resource of ['secrets', 'configmaps', 'servicemonitors'])
      expect(granted(objects, 'promhive', resource)).toEqual(['42', 'shop'])
    expect(granted(objects, 'promhive', 'prometheuses')).toContain('stack')
    expect(granted(objects, 'promhive', 'pods')).toEqual(['*'])
    for (const resource of ['secrets', 'alertmanagerconfigs'])
      expect(granted(objects, 'promhive-alertmanager', resource)).toEqual(['bank'])
    const everywhere = renderSmall({})
    for (const account of ['promhive', 'promhive-alertmanager'])
      expect(granted(everywhere, account, 'secrets')).toEqual(['*'])
  })

  it.each([
    [null, 'monitoring'],
    [[], 'monitoring'],
    [['shop'], 'monitoring,shop'],
  ])('for files and rules with the namespaces %j', (fileNamespaces, expected) => {
    const objects = renderSmall({
      monitors: { fileNamespaces, unrestrictedRuleNamespaces: fileNamespaces },
      alertmanager: { configs: { fileNamespaces } },
    })
    for (const name of ['promhive', 'promhive-alertmanager'])
      expect(argsOf(objects, name).find((arg) => arg.includes('.file-namespaces='))?.split('=')[1]).toBe(expected) // prettier-ignore
    expect(
      argsOf(objects, 'promhive')
        .find((arg) => arg.includes('-rule-namespaces='))
        ?.split('=')[1],
    ).toBe(expected)
  })
})

describe.skipIf(helmMissing)('NATS', () => {
  it('has the settings of other pods', () => {
    const nats = {
      tolerations: [{ operator: 'Exists' }],
      nodeSelector: { a: 'b' },
      securityContext: { runAsUser: null, fsGroup: 7 },
    }
    const pod = podOf(
      renderSmall(mergeValues(hive, { imagePullSecrets: [{ name: 'pull' }], hive: { nats } })),
      'promhive-nats',
    )
    expect(pod).toMatchObject({
      imagePullSecrets: [{ name: 'pull' }],
      tolerations: nats.tolerations,
      nodeSelector: nats.nodeSelector,
    })
    expect(pod.securityContext).toMatchObject({ fsGroup: 7, runAsNonRoot: true })
    expect(pod.securityContext).not.toHaveProperty('runAsUser')
  })

  it.each([
    {
      name: 'by the size of the volume',
      values: {
        hive: { nats: { persistentVolume: { size: '2.5G' } } },
        server: { extraArgs: { 'cluster.shards': 64 } },
      },
      maxFile: 2e9,
      logSize: 15_625_000,
    },
    {
      name: 'with explicit sizes',
      values: { hive: { nats: { maxFile: '1Ti', logSize: '1Gi' } } },
      maxFile: 2 ** 40,
      logSize: 2 ** 30,
    },
    {
      name: 'on external servers',
      values: { hive: { nats: { urls: 'nats://ann@127.0.0.1:1' } } },
      maxFile: NaN,
      logSize: 0,
    },
  ])('has room for the logs of all shards $name', ({ values, maxFile, logSize }) => {
    const objects = renderSmall(mergeValues(hive, values))
    expect(Number(/max_file: (\d+)\n/.exec(named(objects, 'ConfigMap', 'promhive-nats')?.data['nats.conf'])?.[1])).toBe(
      maxFile,
    )
    expect(flagsOf(objects)['cluster.nats-log-size']).toBe(logSize)
  })
})

describe.skipIf(helmMissing)("the user's flags", () => {
  it("replace the chart's, and keep large numbers whole", () => {
    const extraArgs = {
      'cluster.nats-log-size': '1GB',
      'storage.tsdb.retention.time': '1d',
      'web.open-probes': false,
      'query.max-samples': 5e7,
    }
    expect(flagsOf(renderSmall(mergeValues(hive, { server: { extraArgs } })))).toMatchObject({
      ...extraArgs,
      'cluster.nats-log-size': 2 ** 30,
      'storage.tsdb.retention.time': 86_400_000,
    })
  })

  it('reach probes, the address of a node and the ServiceMonitor', () => {
    const server = { baseURL: 'https://a/b', probeScheme: 'HTTPS', extraFlags: ['web.route-prefix=c/'] }
    const objects = renderSmall(mergeValues(hive, { server, serviceMonitor: { enabled: true } }))
    expect(argsOf(objects, 'promhive')).toContain('--cluster.address=https://$(POD_NAME).promhive-nodes:9090/c')
    expect(podOf(objects, 'promhive').containers[0].readinessProbe.httpGet.path).toBe('/c/-/available')
    const { endpoints } = named(objects, 'ServiceMonitor', 'promhive').spec
    expect(endpoints.map(({ scheme, path }) => [scheme, path])).toEqual([
      ['https', '/c/metrics'],
      [undefined, '/metrics'],
    ])
  })
})

describe.skipIf(helmMissing)('zones', { timeout: 120_000 }, () => {
  it.each([
    [null, true],
    [true, true],
    [false, false],
  ])('with zoneAware: %s', (zoneAware, isPassed) => {
    const objects = renderSmall(mergeValues(hive, { hive: { zoneAware } }))
    const names = podOf(objects, 'promhive').containers[0].env.map(({ name }) => name)
    expect(names).toEqual(['POD_NAME', ...(isPassed ? ['PROMHIVE_POD_ZONE', 'PROMHIVE_KUBERNETES_NODE'] : [])])
    for (const name of ['promhive', 'promhive-nats']) {
      const labelSelector = named(objects, 'StatefulSet', name).spec.selector
      expect(podOf(objects, name).topologySpreadConstraints).toMatchObject([
        { whenUnsatisfiable: 'ScheduleAnyway', labelSelector },
      ])
    }
  })

  const withoutZones = { args: ['--cluster.nats=n'] }
  it.each([
    ['a hive without zones', withoutZones, null, /set hive.zoneAware/],
    ['a hive without zones that asks for them', withoutZones, true, /^$/],
    ['a hive with zones', { ...withoutZones, env: [{ name: 'PROMHIVE_POD_ZONE' }] }, null, /^$/],
  ])('check an upgrade of %s', async (name, container, zoneAware, message) => {
    const installed = { replicas: 3, template: { spec: { containers: [container] } } }
    const values = mergeValues(hive, { hive: { zoneAware } })
    const result = includeWithCluster('promhive.checkHiveChange', values, join(directory.path, name), installed)
    expect(await result.catch(String)).toMatch(message)
  })
})

describe.skipIf(helmMissing)('upgrades', () => {
  it.each([
    [{}, true],
    [{ tag: '3f2a9c1' }, true],
    [{ tag: 'v0.11.0-patched' }, false],
    [{ tag: '3f2a9c1', version: '0.11.0' }, false],
  ])('give the image %j only what it knows', (image, isCurrent) => {
    const { args } = podOf(renderSmall({ image }), 'promhive-alertmanager').containers[0]
    expect(args.includes('--silences.send-resolved')).toBe(isCurrent)
  })

  it.each([{ tag: '0.10.1' }, { tag: '3f2a9c1', version: '0.7.0' }])('refuse the image %j', (image) => {
    expect(() => renderSmall({ image })).toThrow('needs an image of Promhive 0.11 or later')
  })

  const single = { args: ['serve'] }
  const node = { args: ['--cluster.nats=n'], env: [{ name: 'PROMHIVE_POD_ZONE' }] }
  it.each([
    ['one server to three nodes', single, 'new', hive, /must run as a hive before/],
    ['one server to one node', single, 'new', { hive: { enabled: true } }, /^$/],
    ['one node to three, before its pod is updated', node, 'old', hive, /must run as a hive before/],
    ['one node to three', node, 'new', hive, /^$/],
    ['one node to a single server', node, 'new', {}, /cannot start alone/],
  ])('check the change from %s', async (_, container, currentRevision, values, message) => {
    const installed = { replicas: 1, template: { spec: { containers: [container] } } }
    const status = { currentRevision, updateRevision: 'new' }
    const chart = join(directory.path, 'hive-change')
    const result = includeWithCluster('promhive.checkHiveChange', values, chart, installed, status)
    expect(await result.catch(String)).toMatch(message)
  })
})
