// Debian's node exporter leaves out the disks below /mnt and /media, so a data disk there would fill without an alert.
// `promhive init --service` adds the flag that includes them.
import { spawnSync } from 'node:child_process'
import { existsSync, readFileSync } from 'node:fs'
import { messageOf } from '../../core/base/errors.ts'
import { replaceFiles, type FileChange } from '../../core/ports/node/files/replace-files.ts'
import type { ToolIo } from '../tool/tool-io.ts'
import { parseEnvironmentFile } from './environment-file.ts'
import { mountsAdvice } from './exporters.ts'
import { run } from './service.ts'

const exporterName = 'prometheus-node-exporter'
const flagsFile = `/etc/default/${exporterName}`
const helpTimeoutMs = 10_000

export type ExporterChange = FileChange & Readonly<{ purpose: string; text: string }>

/** Null if Debian's exporter is not installed, or its flags must stay as they are. */
export function plannedExporterChange(): ExporterChange | null {
  if (!existsSync(flagsFile)) return null
  const help = spawnSync(`/usr/bin/${exporterName}`, ['--help'], { encoding: 'utf8', timeout: helpTimeoutMs })
  if (help.status !== 0) return null

  const before = readFileSync(flagsFile)
  const text = withAllDisks(before.toString(), help.stdout + help.stderr)
  const purpose = 'lets the node exporter report disks below /mnt and /media'
  return text === null ? null : { path: flagsFile, before, text, purpose }
}

/**
 * Adds the flag to the text of the exporter's file. Null if the exporter does not need it, if somebody has chosen its
 * file systems, or if ARGS is not one quoted line.
 * @param help the exporter's help. The flag's name and its default differ between releases.
 */
export function withAllDisks(text: string, help: string): string | null {
  const [, flag, excluded] = /(--collector\.filesystem\.[a-z-]*mount-points[a-z-]*)="([^"\\\s]*)"/.exec(help) ?? []
  const args = parseEnvironmentFile(text).variables.get('ARGS')
  if (excluded?.includes('|mnt|media') !== true || args === undefined || /mount-points|@/.test(args)) return null

  const newArgs = `${args} ${flag}=${excluded.replace('|mnt|media', '')}`.trimStart()
  const edited = text.replace(/^ARGS="[^"\\\n]*"$/m, () => `ARGS="${newArgs}"`)
  return !args.includes('\\') && parseEnvironmentFile(edited).variables.get('ARGS') === newArgs ? edited : null
}

/** The service is set up by now, so a failure only warns. */
export function applyExporterChange(change: ExporterChange, io: ToolIo): void {
  try {
    replaceFiles([change])
    if (existsSync('/run/systemd/system')) run(['systemctl', 'try-restart', exporterName])
  } catch (thrown) {
    io.printError(`Warning: ${messageOf(thrown)}\n${mountsAdvice}`)
  }
}
