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
import type { ConfigFiles, ConfigSource } from '../../config/config-files.ts'
import type { Clock } from '../../core/ports/clock.ts'
import { nodeClock } from '../../core/ports/node/clock.ts'
import { explainProblem } from '../../core/schema/problem.ts'
import type { ServeFlags } from '../../config/serve-flags.ts'

/** Returns the loaded configuration, or throws CONFIG_INVALID with all its problems. */
export function checked(path: string, { config, problems }: AlertmanagerLoadResult): AlertmanagerConfig {
  if (config !== null) return config
  const { length } = problems
  throw new PromhiveError(
    'CONFIG_INVALID',
    `cannot load ${path}: ${length} problem${length === 1 ? '' : 's'}\n${problems.map(explainProblem).join('\n')}`,
  )
}

export type LoadedTemplates = Readonly<{ templates: Templates; paths: readonly string[]; warnings: readonly string[] }>

/** @param localZone the time zone that templates use for local times. */
export function loadTemplates(
  config: AlertmanagerConfig,
  templateFiles: ConfigFiles,
  clock: Clock,
  localZone?: TimeZone,
): LoadedTemplates {
  const files = config.templates
    .flatMap((pattern) => templateFiles.glob(pattern))
    .map((path) => {
      try {
        return { path, text: decodeText(templateFiles.readFile(path)) }
      } catch (thrown) {
        throw new PromhiveError(
          'CONFIG_INVALID',
          `cannot load the template file ${path}: ${messageOf(thrown)}`,
          { path },
          thrown,
        )
      }
    })
  // A configuration that was saved by API contains the texts of its templates
  const opened = openTemplates(config.saved?.templateFiles ?? files, clock, localZone)
  if (opened.kind === 'failed')
    throw new PromhiveError('CONFIG_INVALID', `cannot load the template file ${opened.path}: ${opened.message}`)
  return { templates: opened.templates, paths: files.map(({ path }) => path), warnings: opened.warnings }
}

/** A text that changes with the configuration file and its templates. Null if one of them cannot be read. */
export function fingerprintOf(path: string, { templates }: AlertmanagerConfig, files: ConfigFiles): string | null {
  try {
    const paths = [path, ...templates.flatMap((pattern) => files.glob(pattern, () => {}))]
    return JSON.stringify(paths.map((one) => [one, crc32c(files.readFile(one))]))
  } catch {
    return null
  }
}

/** Loads what an embedded Alertmanager needs to start. */
export function checkAlertmanagerFiles(flags: ServeFlags, files: ConfigSource): AlertmanagerConfig {
  const path = flags['alertmanager.config.file']
  const env = flags['config.expand-env'] ? files.env : undefined
  // The mode `fallback` accepts both the UTF-8 and the classic syntax of matchers
  const config = checked(path, loadAlertmanagerConfig(path, { readFile: files.readFile, mode: 'fallback', env }))
  const { warnings } = loadTemplates(config, files, nodeClock())
  return { ...config, warnings: [...config.warnings, ...warnings] }
}
