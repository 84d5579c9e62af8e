// Loads the configuration file of an Alertmanager and its template files. Loading throws CONFIG_INVALID if these are
// invalid.
import { openTemplates, type Templates } from '../../alerting/alertmanager/templates/templates.ts'
import { crc32c } from '../../core/base/crc32c.ts'
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import { decodeText } from '../../core/base/text-file.ts'
import type { TimeZone } from '../../core/base/time-zone.ts'
import {
  loadAlertmanagerConfig,
  type AlertmanagerConfig,
  type AlertmanagerLoadResult,
} from '../../config/alertmanager/alertmanager-config.ts'
import { secretFilesOf } from '../../config/alertmanager/secret-files.ts'
import type { ConfigFiles, ConfigSource } from '../../config/config-files.ts'
import type { Clock } from '../../core/ports/clock.ts'
import { nodeClock } from '../../core/ports/node/clock.ts'
import { explainProblem } from '../../core/schema/problem.ts'
import type { ServeFlags } from '../../config/serve-flags.ts'

/** Returns the loaded configuration, or throws CONFIG_INVALID with all its problems. */
export function configOrThrow(path: string, { config, problems }: AlertmanagerLoadResult): AlertmanagerConfig {
  if (config !== null) return config

  const summary = problems.length === 1 ? '1 problem' : `${problems.length} problems`
  const explanations = problems.map(explainProblem).join('\n')
  throw new PromhiveError('CONFIG_INVALID', `cannot load ${path}: ${summary}\n${explanations}`)
}

export type LoadedTemplates = Readonly<{ templates: Templates; paths: readonly string[]; warnings: readonly string[] }>

/** @param localZone the time zone that templates use for local times. */
export function loadTemplates(
  config: AlertmanagerConfig,
  templateFiles: ConfigFiles,
  clock: Clock,
  localZone?: TimeZone,
): LoadedTemplates {
  const paths = config.templates.flatMap((pattern) => templateFiles.glob(pattern))
  const files = paths.map((path) => ({ path, text: readTemplateFile(templateFiles, path) }))

  // A configuration that was saved by API contains the texts of its templates
  const opened = openTemplates(config.saved?.templateFiles ?? files, clock, localZone)
  if (opened.kind === 'failed')
    throw new PromhiveError('CONFIG_INVALID', `cannot load the template file ${opened.path}: ${opened.message}`)
  return { templates: opened.templates, paths, warnings: opened.warnings }
}

function readTemplateFile(files: ConfigFiles, path: string): string {
  try {
    return decodeText(files.readFile(path))
  } catch (thrown) {
    const message = `cannot load the template file ${path}: ${messageOf(thrown)}`
    throw new PromhiveError('CONFIG_INVALID', message, { path }, thrown)
  }
}

/** A text that changes with the configuration file, its secrets and its templates. Null if one cannot be read. */
export function fingerprintOf(path: string, { templates }: AlertmanagerConfig, files: ConfigFiles): string | null {
  const ignoreWarning = (): void => {}
  try {
    const secretFiles = secretFilesOf(path, decodeText(files.readFile(path)))
    const paths = [path, ...secretFiles, ...templates.flatMap((pattern) => files.glob(pattern, ignoreWarning))]
    return JSON.stringify(paths.map((filePath) => [filePath, crc32c(files.readFile(filePath))]))
  } catch {
    return null
  }
}

/** Loads what an embedded Alertmanager needs to start. */
export function checkAlertmanagerFiles(flags: ServeFlags, files: ConfigSource): AlertmanagerConfig {
  const path = flags['alertmanager.config.file']
  const env = flags['config.expand-env'] ? files.env : undefined
  // The mode `fallback` accepts both the UTF-8 and the classic syntax of matchers
  const config = configOrThrow(path, loadAlertmanagerConfig(path, { readFile: files.readFile, mode: 'fallback', env }))
  const { warnings } = loadTemplates(config, files, nodeClock())
  return { ...config, warnings: [...config.warnings, ...warnings] }
}
