// Renders the Helm chart. HELM=… names another program than the one on PATH.
import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { parseAllDocuments } from 'yaml'
import { missingPrograms } from '../processes.ts'
import { root } from '../server.ts'

export const helm = process.env['HELM'] ?? 'helm'
export const helmMissing = missingPrograms(helm)
export const chartDirectory = join(root, 'charts/promhive')

/** The objects of a release `promhive` in the namespace `monitoring`. @param values an object, or the text of a values file. */
export function render(values, { chart = chartDirectory, flags = [] } = {}) {
  const input = typeof values === 'string' ? values : JSON.stringify(values)
  const args = ['template', 'promhive', chart, '--namespace', 'monitoring', '--values', '-', ...flags]
  const text = execFileSync(helm, args, { input, encoding: 'utf8', stdio: 'pipe', maxBuffer: 64 << 20 })
  return parseAllDocuments(text).flatMap((one) => one.toJS() ?? [])
}

/** Leaves out most of the rendered text. */
export const small = { grafana: { dashboards: { enabled: false } }, defaultRules: { create: false } }

export const named = (objects, kind, name) => objects.find((one) => one.kind === kind && one.metadata.name === name)
export const podOf = (objects, name) => named(objects, 'StatefulSet', name).spec.template.spec
export const argsOf = (objects, name) => podOf(objects, name).containers[0].args
