// Upstream's configurations and rule files: what must be taken is taken, what must be refused is refused with place and
// reason.
import { existsSync, globSync, readFileSync, readdirSync } from 'node:fs'
import { basename } from 'node:path'
import { describe, expect, it } from 'vitest'
import { loadAlertmanagerConfig } from '../../src/config/alertmanager/alertmanager-config.ts'
import { ruleChecks } from '../../src/server/prometheus/rule-checks.ts'
import { loadConfig } from '../../src/config/prometheus-config.ts'
import type { LoadOptions } from '../../src/config/prometheus-config.ts'
import { parseRuleFile } from '../../src/config/rule-files.ts'
import { utf8Bytes } from '../../src/core/base/bytes.ts'
import { stableFeatures } from '../../src/promql/parse/parse.ts'
import { conformanceFolder } from '../support/conformance.ts'

const folder = conformanceFolder()
const present = existsSync(folder)
if (!present) console.log(`skipped: no conformance data at ${folder}`)

const files: LoadOptions = {
  readFile: (path) => readFileSync(path),
  glob: (pattern) => globSync(pattern).sort(),
  env: () => undefined,
}
const inFolder = (name: string, pattern: RegExp): string[] =>
  present
    ? readdirSync(folder + name)
        .filter((file) => pattern.test(file))
        .map((file) => `${folder}${name}/${file}`)
    : []

/** These are bad by the files they include, which may not be there. */
const included = [
  'scrape_config_files_double_import.bad.yml',
  'scrape_config_files_global.bad.yml',
  'scrape_config_files_global_duplicate.bad.yml',
]
/**
 * As in Prometheus, the printed form has variables expanded and omits false switches of `otlp`, so these files read
 * back differently.
 */
const printedWithLoss =
  /^(external_labels|otlp_label_underscore_sanitization_disabled|otlp_sanitize_default_resource_attributes)\./
const includesPresent = present && existsSync(`${folder}prometheus-config/scrape_config_files.good.yml`)

describe.skipIf(!present)('prometheus.yml', () => {
  it.each(inFolder('prometheus-config', /\.good\.yml$/).map((file) => [basename(file), file]))(
    '%s loads and reads what it prints',
    (name, file) => {
      const { config, problems } = loadConfig(file, files)
      expect(problems).toEqual([])
      const again = loadConfig(file, {
        ...files,
        readFile: (path) => (path === file ? utf8Bytes(config!.yaml) : files.readFile(path)),
      })
      if (!config!.yaml.includes('<secret>') && !printedWithLoss.test(name))
        expect(again.config!.yaml).toBe(config!.yaml)
    },
  )
  it.each(inFolder('prometheus-config', /\.bad\.yml$/).map((file) => [basename(file), file]))(
    '%s is refused',
    (name, file) => {
      if (included.includes(name) && !includesPresent) return
      const { config, problems } = loadConfig(file, files)
      expect(config).toBeNull()
      for (const problem of problems) {
        expect(problem.line).toBeGreaterThan(0)
        expect(problem.message).not.toBe('')
      }
    },
  )
  it('agents', () => {
    for (const file of inFolder('prometheus-config', /^agent_mode/)) {
      const refused = /with_remote_reads|with_rule_files|with_alert/.test(file)
      expect(loadConfig(file, { ...files, agent: true }).config === null, file).toBe(refused)
    }
  })
})

// A checkout of upstream has no such file: its verdicts are in Go tests
const verdictsFile = `${folder}alertmanager-config/verdicts.json`

describe.skipIf(!existsSync(verdictsFile))('alertmanager.yml', () => {
  const verdicts = (existsSync(verdictsFile) ? JSON.parse(readFileSync(verdictsFile, 'utf8')) : {}) as Record<
    string,
    string
  >
  it.each(Object.entries(verdicts))('%s: %s', (name, verdict) => {
    const path = `${folder}alertmanager-config/${name}`
    const { config, problems } = loadAlertmanagerConfig(path, { ...files, mode: 'fallback' })
    expect(config === null ? 'reject' : 'accept', JSON.stringify(problems)).toBe(verdict)
    for (const { line, message } of problems) expect([line > 0, message === '']).toEqual([true, false])
  })
})

describe.skipIf(!present)('rule files', () => {
  const checks = ruleChecks(stableFeatures)
  it.each([...inFolder('rulefmt', /yaml$/), ...inFolder('rules', /yaml$/)].map((file) => [basename(file), file]))(
    '%s',
    (name, file) => {
      const legacy = name.startsWith('legacy_')
      const { problems } = parseRuleFile(readFileSync(file, 'utf8'), file, {
        ...checks,
        nameValidation: legacy ? 'legacy' : 'utf8',
      })
      expect(problems.length > 0).toBe(/\.bad\.yaml$|^invalid_rules/.test(name))
    },
  )
})
