// `promhive amtool check-config`: reports all problems of Alertmanager configurations with their positions. It also
// warns of settings that are accepted but will not work as written.
import { templateData } from '../../alerting/alertmanager/templates/data.ts'
import type { Templates } from '../../alerting/alertmanager/templates/templates.ts'
import { Secret } from '../../core/base/secret.ts'
import type { AlertmanagerConfig } from '../../config/alertmanager/alertmanager-config.ts'
import { loadAlertmanagerConfig } from '../../config/alertmanager/alertmanager-config.ts'
import { explainProblem } from '../../core/schema/problem.ts'
import type { Clock } from '../../core/ports/clock.ts'
import type { Session } from './session.ts'
import { sampleNotification, loadTemplates } from './templates.ts'

/** @returns the number of failed checks. */
export function checkConfigs(files: readonly string[], { mode, envOf, io }: Session, clock: Clock): number {
  let failed = 0
  for (const file of files) {
    const { config, problems } = loadAlertmanagerConfig(file, { readFile: io.readFile, mode, env: envOf?.(file) })
    if (config === null) {
      io.print(`Checking '${file}'  FAILED: ${problems.map(explainProblem).join('\n  ')}\n`)
      failed++
      continue
    }
    // A server would load a file with time zones that tzdata lacks, but this check fails
    if (config.unknownZones.length > 0) {
      io.print(`Checking '${file}'  FAILED: ${config.unknownZones.join('\n  ')}\n`)
      failed++
      continue
    }

    io.print(`Checking '${file}'  SUCCESS`)
    io.print(`Found:\n - global config\n - route`)
    io.print(` - ${config.inhibitRules.length} inhibit rules`)
    io.print(` - ${config.receivers.length} receivers`)
    io.print(` - ${config.templates.length} templates`)

    const opened = loadTemplates(config.templates, io, clock)
    if (opened.kind === 'failed') {
      io.print(`  FAILED: ${opened.path}: ${opened.message}`)
      failed++
    } else if (config.templates.length > 0) {
      io.print('  SUCCESS')
    }

    const templateWarnings =
      opened.kind === 'ok' ? [...opened.warnings, ...templateMistakes(config, opened.templates, clock)] : []
    for (const warning of [...config.warnings, ...templateWarnings]) io.print(`  WARNING: ${warning}`)
    io.print('')
  }
  return failed
}

/**
 * Executes the templates of receivers with an example. Otherwise a mistake would show only at the first notification.
 */
function templateMistakes({ receivers }: AlertmanagerConfig, templates: Templates, clock: Clock): string[] {
  const data = templateData(sampleNotification(clock.nowMs()))
  const found: string[] = []
  // Executes every string with {{ in a receiver's settings, except in `http_config`. `path` names it in the message
  const visit = (value: unknown, path: string): void => {
    if (value instanceof Secret) return visit(value.reveal(), path)
    if (typeof value === 'string') {
      if (!value.includes('{{')) return
      const result = templates.text(value, data)
      if (result.kind === 'failed' && result.isInvalid) found.push(`${path}: ${result.message}`)
    } else if (Array.isArray(value)) {
      value.forEach((item, i) => visit(item, `${path}[${i}]`))
    } else if (typeof value === 'object' && value !== null) {
      for (const [key, inner] of Object.entries(value)) if (key !== 'http_config') visit(inner, `${path}.${key}`)
    }
  }
  receivers.forEach((receiver, i) => visit(receiver, `receivers[${i}]`))
  return found
}
