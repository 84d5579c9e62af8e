// The embedded Alertmanager and Pushgateway listen on their own addresses, and may have their own web configuration.
// This file tells whether they share the server's users, and whether the server's access file applies there.
import { realpathSync } from 'node:fs'
import { resolve } from 'node:path'
import type { EmbeddedPart } from '../config/inherited-flags.ts'
import type { ServeFlags } from '../config/serve-flags.ts'
import { unlessUnusable } from '../core/base/file-errors.ts'

export const partNames = { alertmanager: 'Alertmanager', pushgateway: 'Pushgateway' } as const

/**
 * Whether the part uses the same web configuration as the server, however its path is spelled.
 * @param directory the server's working directory.
 */
export function sharesWebConfig(part: EmbeddedPart, flags: ServeFlags, directory = '.'): boolean {
  const fileOf = (flagValue: string): string => {
    const path = resolve(directory, flagValue)
    return unlessUnusable(() => realpathSync(path)) ?? path
  }
  return fileOf(flags[`${part}.web.config.file`]) === fileOf(flags['web.config.file'])
}

/** Whether --web.access.file decides who may do what at the part's own address. */
export function appliesAccessFile(part: EmbeddedPart, flags: ServeFlags): boolean {
  if (flags['web.access.file'] === '') return false
  return !flags['web.access.except-separate-listeners'] || sharesWebConfig(part, flags)
}
