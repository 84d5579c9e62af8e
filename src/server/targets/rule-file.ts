// Plans a new rule file in the folder rules/ beside prometheus.yml.
import { lstatSync } from 'node:fs'
import { dirname, join, relative } from 'node:path'
import type { PrometheusConfig } from '../../config/prometheus-config.ts'
import type { PlannedEdits, SetupChange } from './planned-edits.ts'

/** @param name the file's name without its extension. It gets a number if such a file exists. */
export function addRuleFile(
  name: string,
  content: Omit<SetupChange, 'file'>,
  config: PrometheusConfig,
  edits: PlannedEdits,
): void {
  const folder = join(dirname(config.file), 'rules')
  const pathOf = (stem: string): string => join(folder, `${stem}.yml`)
  const file = pathOf(firstFree(name, (stem) => lstatSync(pathOf(stem), { throwIfNoEntry: false }) === undefined))
  edits.create({ file, ...content })

  const isLoaded = [file, pathOf('*'), join(folder, '*')].some((pattern) => config.ruleFiles.includes(pattern))
  if (isLoaded) return
  const yaml = relative(dirname(config.file), file)
  const change = { file: config.file, purpose: 'an entry in rule_files', addedText: `  - ${yaml}\n` }
  edits.edit(change, { kind: 'insert', path: ['rule_files'], yaml })
}

/** The name itself, or else the name with a number. */
export function firstFree(name: string, isFree: (candidate: string) => boolean): string {
  for (let number = 1; ; number++) {
    const candidate = number === 1 ? name : `${name}-${number}`
    if (isFree(candidate)) return candidate
  }
}
