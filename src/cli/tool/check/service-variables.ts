// The part of `check service` that concerns environment variables. Messages name variables, but never show values.
import { constants, statSync } from 'node:fs'
import { dirname } from 'node:path'
import { unlessUnusable } from '../../../core/base/file-errors.ts'
import type { ServiceEnvironment } from '../../init/service-environment.ts'
import { variablesFile } from '../../init/setup.ts'

/** The service's systemd environment files by path, each with its variables and mistakes. */
type Files = ServiceEnvironment['files']

/**
 * The lines that systemd reads differently than they look. Only a rejected file, and a corrupted variable that is in
 * use, are errors.
 */
export function syntaxFindings(files: Files, usedNames: ReadonlySet<string>): { errors: string[]; warnings: string[] } {
  const errors: string[] = []
  const warnings: string[] = []
  for (const [path, { mistakes, undecodableLine }] of files) {
    if (undecodableLine !== undefined)
      errors.push(`${path}:${undecodableLine}: this is not valid UTF-8, so systemd rejects the whole file`)

    for (const { line, name, message, isCorrupted } of mistakes) {
      const isUsed = name === 'ARGS' || usedNames.has(name)
      const findings = isCorrupted && isUsed ? errors : warnings
      findings.push(`${path}:${line}: ${message}`)
    }
  }
  return { errors, warnings }
}

export function exposedSecretWarnings(files: Files, secretNames: readonly string[]): string[] {
  return Array.from(files).flatMap(([path, { variables }]) => {
    const names = [...new Set(secretNames)].filter((name) => variables.has(name))
    if (names.length === 0 || !isReadableByAll(path)) return []

    const remedy = path === variablesFile ? 'Give it the mode 0640' : `Keep secrets in ${variablesFile}, with mode 0640`
    return `every user can read ${names.join(', ')} in ${path}. ${remedy} and the group of the service`
  })
}

function isReadableByAll(path: string): boolean {
  // `unlessUnusable` gives null if the path cannot be examined
  const hasPermission = (checkedPath: string, permission: number): boolean => {
    const mode = unlessUnusable(() => statSync(checkedPath).mode)
    return mode !== null && (mode & permission) !== 0
  }
  // Others may read the file, and may enter its directory
  return hasPermission(path, constants.S_IROTH) && hasPermission(dirname(path), constants.S_IXOTH)
}

/**
 * Null if the running server has the current values of all variables that the configuration uses. `next` gives the
 * value that the next start would get. `running` is null if the service does not run.
 */
export function restartAdvice({ next, running }: ServiceEnvironment, usedNames: ReadonlySet<string>): string | null {
  const changed = running === null ? [] : [...usedNames].filter((name) => running.get(name) !== next(name))
  if (changed.length === 0) return null
  return `the running server lacks the current value of ${changed.join(', ')}, because a reload reads no variables. Run: sudo systemctl restart promhive`
}
