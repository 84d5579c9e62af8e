// What the chart renders for the values of released charts, and for those about permissions, NATS and flags.
import { cpSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, describe, expect, it } from 'vitest'
import { parse } from 'yaml'
import { isMap, mergeValues } from '../../src/config/chart/helm-values.ts'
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

const directory = temporaryDirectory()
afterAll(() => directory.remove())
const hive = { hive: { enabled: true }, server: { replicaCount: 3 }, alertmanager: { replicaCount: 2 } }
const renderSmall = (values, options) => render(mergeValues(small, values), options)
const flagsOf = (objects) => parseServeFlags(argsOf(objects, 'promhive').slice(1), { program: '', version: '' }).flags

/** The values.yaml of each released chart, without comments. Add that of every new release. */
const released = join(import.meta.dirname, 'released-values')
/** `helm upgrade --reuse-values` renders the new templates with the values.yaml of the installed chart. */
function reusing(file) {
  const chart = join(directory.path, file)
  cpSync(chartDirectory, chart, {
    recursive: true,
    filter: (path) => !path.endsWith('.json') || path.endsWith('schema.json'),
  })
  cpSync(join(released, file), join(chart, 'values.yaml'))
  return { chart, flags: ['--is-upgrade'] }
}

describe.skipIf(helmMissing)('--reuse-values', () => {
  const on = { enabled: true }
  const everything = mergeValues(hive, {
    defaultRules: { create: true },
    grafana: { dashboards: on, datasource: on },
    'prometheus-node-exporter': on,
    'kube-state-metrics': on,
    kubeScheduler: on,
    networkPolicy: on,
    serviceMonitor: on,
    alertmanager: { configs: on, ingress: on },
  })

  it.each(readdirSync(released))('of %s renders the same workloads as the current values', (file) => {
    // Without what the old values set differently
    const comparable = (objects) =>
      JSON.stringify(objects.filter(({ kind }) => kind !== 'ConfigMap' && kind !== 'Secret')).replace(
        /"(checksum\/config|terminationGracePeriodSeconds)":[^,}]+|"image":"nats:[^"]+"/g,
        '',
      )
    const values = mergeValues(everything, {
      defaultRules: { create: false },
      grafana: { dashboards: { enabled: false } },
    })
    expect(comparable(render(values, reusing(file)))).toBe(comparable(render(values, { flags: ['--is-upgrade'] })))
    expect(named(render(everything, reusing(file)), 'ConfigMap', 'promhive-rules')).toBeDefined()
  })

  it('of the first chart starts nothing new', () => {
    const objects = render({}, reusing('494b5ae.yaml'))
    expect(objects.filter(({ spec }) => spec?.template).map(({ metadata }) => metadata.name)).toEqual([
      'promhive-alertmanager',
      'promhive',
    ])
    expect(objects.filter(({ kind }) => kind === 'ClusterRole')).toHaveLength(1)
  })

  it('does not restore a default that the user has removed', () => {
    const objects = renderSmall({ 'kube-state-metrics': { nodeSelector: null } })
    expect(named(objects, 'Deployment', 'promhive-kube-state-metrics').spec.template.spec.nodeSelector).toBeUndefined()
  })
})

it('the fallback values equal the defaults, except that they switch parts off', () => {
  const read = (file) => parse(readFileSync(join(chartDirectory, file), 'utf8'), { merge: true })
  const withoutSwitches = (values) =>
    Object.fromEntries(
      Object.entries(values).flatMap(([key, value]) =>
        value === false ? [] : [[key, isMap(value) ? withoutSwitches(value) : value]],
      ),
    )
  expect(read('values.yaml')).toMatchObject(withoutSwitches(read('fallback-values.yaml')))
})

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

  it('restricts the rules of tenants by default only if a cluster confirms that the installation is new', async () => {
    const isRestricted = (values) =>
      argsOf(renderSmall(values), 'promhive').some((arg) => arg.includes('-rule-namespaces='))
    const access = { existingSecret: 'access' }
    expect(isRestricted({ access })).toBe(false)
    expect(isRestricted({ access, monitors: { unrestrictedRuleNamespaces: [] } })).toBe(true)
    expect(
      await includeWithCluster('promhive.unrestrictedRuleNamespaces', { access }, join(directory.path, 'new')),
    ).toBe('monitoring')
  })

  it.each([
    ['a new installation', [], null, 'monitoring'],
    ['a new installation with a list', [], ['shop'], 'monitoring,shop'],
    ['an older installation', ['--is-upgrade'], null, undefined],
    ['an older installation with an empty list', ['--is-upgrade'], [], 'monitoring'],
  ])('for files and rules in %s', (_, flags, fileNamespaces, expected) => {
    const objects = renderSmall(
      {
        monitors: { fileNamespaces, unrestrictedRuleNamespaces: fileNamespaces },
        alertmanager: { configs: { fileNamespaces } },
      },
      { flags },
    )
    for (const name of ['promhive', 'promhive-alertmanager'])
      expect(argsOf(objects, name).find((arg) => arg.includes('.file-namespaces='))?.split('=')[1]).toBe(expected) // prettier-ignore
    expect(
      argsOf(objects, 'promhive')
        .find((arg) => arg.includes('-rule-namespaces='))
        ?.split('=')[1],
    ).toBe(expected)
    // Later upgrades recognize a new installation by this
    for (const kind of ['files', 'rules'])
      expect(named(objects, 'ConfigMap', 'promhive').metadata.annotations?.[`promhive.io/resource-${kind}`]).toBe(flags.length === 0 ? 'restricted' : undefined) // prettier-ignore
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
      values: { hive: { nats: { urls: 'nats://127.0.0.1:1' } } },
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
      'web.enable-lifecycle': false,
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
  const upgrade = { flags: ['--is-upgrade'] }
  it.each([
    ['rendering without a cluster, which may be an upgrade', null, {}, false],
    ['rendering that asks for them', true, {}, true],
    ['an upgrade', null, upgrade, false],
    ['an upgrade that asks for them', true, upgrade, true],
  ])('%s', (_, zoneAware, options, isPassed) => {
    const objects = renderSmall(mergeValues(hive, { hive: { zoneAware } }), options)
    const names = podOf(objects, 'promhive').containers[0].env.map(({ name }) => name)
    expect(names).toEqual(['POD_NAME', ...(isPassed ? ['PROMHIVE_POD_ZONE', 'PROMHIVE_KUBERNETES_NODE'] : [])])
    for (const name of ['promhive', 'promhive-nats']) {
      const labelSelector = named(objects, 'StatefulSet', name).spec.selector
      expect(podOf(objects, name).topologySpreadConstraints).toMatchObject([
        { whenUnsatisfiable: 'ScheduleAnyway', labelSelector },
      ])
    }
  })

  it.each([
    [null, 'true'],
    [false, ''],
  ])('an installation with zoneAware: %s', async (zoneAware, expected) => {
    const values = mergeValues(hive, { hive: { zoneAware } })
    expect(await includeWithCluster('promhive.isZoneAware', values, join(directory.path, `zones-${zoneAware}`))).toBe(
      expected,
    )
  })

  it.each([
    ['a single node', { args: ['serve'] }, 'true'],
    ['a hive without zones', { args: ['--cluster.nats=n'] }, ''],
    ['a hive with zones', { args: ['--cluster.nats=n'], env: [{ name: 'PROMHIVE_POD_ZONE' }] }, 'true'],
  ])('an upgrade of %s', async (name, container, expected) => {
    const installed = { template: { spec: { containers: [container] } } }
    expect(await includeWithCluster('promhive.isZoneAware', hive, join(directory.path, name), installed)).toBe(expected)
  })
})

describe.skipIf(helmMissing)('upgrades', () => {
  it.each([
    [{}, true],
    [{ tag: '0.10.1' }, true],
    [{ tag: '3f2a9c1' }, true],
    [{ tag: 'v0.7.0-patched' }, false],
    [{ tag: '3f2a9c1', version: '0.7.0' }, false],
  ])('give the image %j only what it knows', (image, isCurrent) => {
    const objects = renderSmall({ image })
    const { metadata, spec } = named(objects, 'StatefulSet', 'promhive-alertmanager').spec.template
    expect(spec.containers[0].args.includes('--config.auto-reload')).toBe(isCurrent)
    expect(metadata.annotations?.['checksum/config'] === undefined).toBe(isCurrent)
    const { readinessProbe } = podOf(objects, 'promhive').containers[0]
    expect(readinessProbe.httpGet.path).toBe(isCurrent ? '/-/available' : '/-/ready')
  })

  const single = ['serve']
  const node = ['--cluster.nats=n']
  it.each([
    ['one server to three nodes', single, 'new', hive, /must run as a hive before/],
    ['one server to one node', single, 'new', { hive: { enabled: true } }, /^$/],
    ['one node to three, before its pod is updated', node, 'old', hive, /must run as a hive before/],
    ['one node to three', node, 'new', hive, /^$/],
    ['one node to a single server', node, 'new', {}, /cannot start alone/],
  ])('check the change from %s', async (_, args, currentRevision, values, message) => {
    const installed = { replicas: 1, template: { spec: { containers: [{ args }] } } }
    const status = { currentRevision, updateRevision: 'new' }
    const chart = join(directory.path, 'hive-change')
    const result = includeWithCluster('promhive.checkHiveChange', values, chart, installed, status)
    expect(await result.catch(String)).toMatch(message)
  })
})
