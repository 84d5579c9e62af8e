// Resources of prometheus-operator beside the configuration it made of them.
// The folder has one for each pair: input.yaml, expected.yml, rules/, left-out.json.
//   KUBERNETES_MONITORS=<folder> npx vitest run test/conformance/kubernetes-monitors.test.ts
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { parseAllDocuments } from 'yaml'
import { parseConfig } from '../../src/config/prometheus-config.ts'
import { parseRuleFile } from '../../src/config/rule-files.ts'
import { discoverySections } from '../../src/ingest/discovery/open.ts'
import { derive, type Derived } from '../../src/config/operator/derive.ts'
import { monitorKinds, readResource, type KeyReference, type MonitorKind } from '../../src/config/operator/resource.ts'
import { globalSection, whyUnselected, type PrometheusSpec } from '../../src/config/operator/settings.ts'
import { allFeatures } from '../../src/promql/parse/parse.ts'
import { ruleChecks } from '../../src/server/prometheus/rule-checks.ts'

const folder = process.env['KUBERNETES_MONITORS'] ?? ''
const pairs = folder === '' ? [] : readdirSync(folder).filter((name) => existsSync(join(folder, name, 'input.yaml')))
if (pairs.length === 0)
  console.log('skipped: KUBERNETES_MONITORS names no folder with pairs of resources and configurations')

type KubernetesObject = {
  kind: string
  metadata: { name: string; namespace: string; labels?: Record<string, string> }
  spec?: unknown
  data?: Record<string, string>
  stringData?: Record<string, string>
}
const files = { readFile: (): never => expect.unreachable(), glob: () => [], env: () => undefined }
const checks = ruleChecks(allFeatures)

/** prometheus-operator spreads targets over shards by three last rules, and puts certificates into files. */
const isSharding = (rule: { targetLabel: string; sourceLabels: readonly string[] }): boolean =>
  rule.targetLabel === '__tmp_hash' || rule.sourceLabels[0] === '__tmp_hash'

describe.skipIf(pairs.length === 0)('what comes of the resources of prometheus-operator', () => {
  it.each(pairs)('%s', { timeout: 300_000 }, (name) => {
    const read = (file: string): string => readFileSync(join(folder, name, file), 'utf8')
    const objects = parseAllDocuments(read('input.yaml')).flatMap(
      (document) => (document.toJS() as KubernetesObject | null) ?? [],
    )
    const prometheus = objects.find(({ kind }) => kind === 'Prometheus')!
    const spec = prometheus.spec as PrometheusSpec
    const settings = { prometheus: spec, namespace: prometheus.metadata.namespace, access: {} }
    const value = (kind: string, namespace: string, { name: of = '', key }: KeyReference): string => {
      const found = objects.find(
        (one) => one.kind === kind && one.metadata.namespace === namespace && one.metadata.name === of,
      )
      const text =
        found?.stringData?.[key] ??
        (kind === 'Secret' ? Buffer.from(found?.data?.[key] ?? '', 'base64').toString() : found?.data?.[key])
      if (text === undefined || text === '') throw new Error(`no ${kind} ${namespace}/${of} with ${key}`)
      return text
    }
    const leftOut: { kind: string; object: string; why: string }[] = []
    const derived: Derived[] = []
    for (const kind of monitorKinds) {
      for (const object of objects
        .filter((one) => one.kind === kind)
        .toSorted((a, b) => (a.metadata.name < b.metadata.name ? -1 : 1))) {
        const resource = readResource(kind as MonitorKind, object, () => null)
        const { namespace } = resource
        const leave = (why: string): unknown => leftOut.push({ kind, object: `${namespace}/${resource.name}`, why })
        const labelsOf = (of: string) =>
          objects.find((one) => one.kind === 'Namespace' && one.metadata.name === of)?.metadata.labels ?? {}
        if (whyUnselected(resource, settings, labelsOf) !== '') {
          leave('not-selected')
          continue
        }
        try {
          const assets = {
            secret: (of: KeyReference) => value('Secret', namespace, of),
            configMap: (of: KeyReference) => value('ConfigMap', namespace, of),
          }
          const supported = new Set(['static_configs', 'oauth2', ...discoverySections.map(({ key }) => key)])
          derived.push(
            derive(resource, assets, {
              settings,
              global: globalSection(spec),
              checks,
              features: {},
              promql: allFeatures,
              supported,
              tlsProblem: () => null,
            }),
          )
        } catch (thrown) {
          expect((thrown as Error).message).not.toContain('BUG')
          leave('rejected')
        }
      }
    }
    expect(leftOut).toEqual(existsSync(join(folder, name, 'left-out.json')) ? JSON.parse(read('left-out.json')) : [])

    const expected = read('expected.yml').replace(
      /^(\s*)(ca|cert|key)_file: \/etc\/prometheus\/certs\/([01])_([^_]+)_([^_]+)_(.*)$/gm,
      (_, indent: string, field: string, kind: string, namespace: string, of: string, key: string) =>
        `${indent}${field}: ${JSON.stringify(value(kind === '0' ? 'Secret' : 'ConfigMap', namespace, { name: of, key }))}`,
    )
    const { config, problems } = parseConfig(expected, 'expected.yml', files)
    expect(problems).toEqual([])
    const jobs = config!.scrapeJobs.map(({ options, discovery }) => ({
      discovery,
      options: { ...options, relabelRules: options.relabelRules.filter((rule) => !isSharding(rule)) },
    }))
    expect(derived.flatMap((one) => one.jobs)).toEqual(jobs)

    const rules = existsSync(join(folder, name, 'rules')) ? readdirSync(join(folder, name, 'rules')) : []
    const plain = (groups: Derived['groups']): unknown =>
      groups.map((group) => ({
        ...group,
        file: '',
        intervalMs: group.intervalMs ?? config!.global.evaluationIntervalMs,
        rules: group.rules.map((rule) => ({ ...rule, position: null })),
      }))
    const wanted = rules.flatMap((file) => parseRuleFile(read(`rules/${file}`), file, checks).groups)
    expect(plain(derived.flatMap((one) => one.groups))).toEqual(plain(wanted))
  })
})
