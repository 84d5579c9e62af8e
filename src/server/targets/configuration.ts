// Reads prometheus.yml as its server would, and finds the jobs that read the folders of added targets.
import { dirname, join } from 'node:path'
import { targetDirectories } from '../../config/init-layout.ts'
import { loadConfigSteps, type PrometheusConfig } from '../../config/prometheus-config.ts'
import type { ScrapeJob } from '../../config/scrape-config.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import type { Steps } from '../../core/base/steps.ts'
import { explainProblem, type ConfigProblem } from '../../core/schema/problem.ts'
import type { FilesContext } from './context.ts'

export type Folder = keyof typeof targetDirectories

/**
 * The server may or may not run with --config.expand-env, so this tries the file with expansion first, and then
 * without. If both fail, throws the problems of the first attempt.
 */
export function* loadServerConfig({ configFile, source }: FilesContext): Steps<PrometheusConfig> {
  const expanded = yield* loadConfigSteps(configFile, { ...source, expandsEnv: true })
  if (expanded.config !== null) return expanded.config

  const literal = yield* loadConfigSteps(configFile, source)
  if (literal.config === null) throw invalidConfig(expanded.problems)
  return literal.config
}

export const invalidConfig = (problems: readonly ConfigProblem[]): PromhiveError =>
  new PromhiveError('CONFIG_INVALID', problems.map((problem) => explainProblem(problem)).join('\n'))

export const jobReading = (config: PrometheusConfig, folder: Folder): ScrapeJob | null =>
  jobsReading(config, folder)[0] ?? null

export function jobsReading({ file, scrapeJobs }: PrometheusConfig, folder: Folder): ScrapeJob[] {
  const pattern = join(dirname(file), targetDirectories[folder], '*.yml')
  const readsFolder = ({ discovery }: ScrapeJob): boolean =>
    discovery.some((section) => section.kind === 'file' && section.files.includes(pattern))
  return scrapeJobs.filter(readsFolder)
}
