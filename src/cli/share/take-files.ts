// Writes the files that `promhive notify` has written on another node, all or none.
import { existsSync } from 'node:fs'
import { dirname, join, relative, resolve } from 'node:path'
import type { SharedChanges, SharedFile } from '../../../protocols/bus/shared-changes.ts'
import { loadAlertmanagerConfig } from '../../config/alertmanager/alertmanager-config.ts'
import { isSecretFile } from '../../config/alertmanager/secret-files.ts'
import { messagesFile } from '../../config/init-layout.ts'
import { readChangesFile } from '../../config/node/changes-file.ts'
import { namedPaths } from '../../config/node/named-paths.ts'
import { decideOnFile, mergeChanges, missingChanges } from '../../config/shared-changes.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { decodeText } from '../../core/base/text-file.ts'
import { replaceFiles, type FileChange } from '../../core/ports/node/files/replace-files.ts'
import { configOrThrow } from '../../server/alertmanager/config-file.ts'
import { makeDirectories } from '../../server/targets/directories.ts'
import { ignoreChangesOf } from '../git/private-files.ts'
import { removeUnusedSecrets } from '../git/unused-secrets.ts'
import { parseServiceFlags } from '../join/service-flags.ts'
import type { ToolIo } from '../tool/tool-io.ts'
import { pathOf, permissionsOf, readIfPresent, type Installation } from '../init/installation.ts'
import { isReadableByAll, updateRecord } from './record.ts'

const refusal = (why: string): Error => new PromhiveError('BAD_REQUEST', why)

/** Throws if this node must keep its files. */
export function takeFiles(received: SharedChanges, installation: Installation, io: ToolIo): void {
  const local = readChangesFile(installation.directory).changes
  const { files } = missingChanges(local, received)
  if (files.length === 0) return

  // In the order in which commands have first written them, so a route comes before its rule
  const changed = files.flatMap((file) => writeOf(file, local, installation) ?? [])
  const routes = changed.find(({ path }) => path === routesPath(installation))
  const parts = changed.filter(({ path }) => isPartOfRoutes(path, installation))
  if (routes !== undefined) checkRoutes(routes, parts, installation, io)
  // `promhive init --git` on another node prepares this one too
  const ignoreFiles = parts.length === 0 ? [] : ignoreChangesOf(installation, io)
  const writes = [...new Set([...ignoreFiles, ...parts, ...changed])]

  const record = updateRecord(installation, (changes) => mergeChanges(changes, { files, users: [] }))
  for (const { path } of writes) makeDirectories(dirname(path), dirname(configPath(installation)))
  replaceFiles([...writes, record.write])
  if (routes?.before) removeUnusedSecrets(routes.path, decodeText(routes.before), routes.text!)
  for (const { path } of writes) io.print(`Wrote ${path}.`)
}

const configPath = (installation: Installation): string => pathOf(installation, installation.flags['config.file'])

const routesPath = (installation: Installation): string =>
  pathOf(installation, installation.flags['alertmanager.config.file'])

/** Whether a file has secrets or templates of alertmanager.yml. */
function isPartOfRoutes(path: string, installation: Installation): boolean {
  const name = relative(dirname(routesPath(installation)), path)
  return name === messagesFile || isSecretFile(name)
}

/** Null if the file needs no change. */
function writeOf(file: SharedFile, local: SharedChanges, installation: Installation): FileChange | null {
  const path = resolve(installation.directory, file.path)
  const configFile = configPath(installation)
  const isRuleFile = dirname(path) === join(dirname(configFile), 'rules') && path.endsWith('.yml')
  if (path !== routesPath(installation) && path !== configFile && !isRuleFile && !isPartOfRoutes(path, installation))
    throw refusal(`${path} is not among its files of routes and rules`)

  const before = readIfPresent(path)
  const decision = decideOnFile(file, before === null ? null : decodeText(before), local)
  if (decision === 'keep') return null
  if (decision === 'conflict')
    throw refusal(`its ${path} differed from that of the other node before the change, and is not overwritten`)
  if (file.isSecret && before !== null && isReadableByAll(path))
    throw refusal(`every user may read its ${path}, which would get secrets`)
  return { path, before, text: file.text, permissions: permissionsOf(installation, file) }
}

/** @param parts the secrets and templates that are written with the routes. */
function checkRoutes(
  { path, before, text }: FileChange,
  parts: readonly FileChange[],
  { flags, env }: Installation,
  io: ToolIo,
): void {
  const bytes = Buffer.from(text!)
  const drafts = new Map([[path, bytes], ...parts.map((part) => [part.path, Buffer.from(part.text!)] as const)])
  const readFile = (file: string): Uint8Array => drafts.get(file) ?? io.readFile(file)
  const options = { readFile, env: flags['config.expand-env'] ? env : undefined }
  configOrThrow(path, loadAlertmanagerConfig(path, { ...options, mode: 'fallback' }))

  // A missing file with a channel's secret would show only at the first notification
  const routeFlags = parseServiceFlags([`--alertmanager.config.file=${path}`])
  const filesNamedBy = (content: Uint8Array): Set<string> =>
    new Set(namedPaths(routeFlags, { readFile: () => content, glob: io.glob }, env).files)
  const addedFiles = filesNamedBy(bytes).difference(filesNamedBy(before ?? Buffer.alloc(0)))
  const missing = [...addedFiles].filter((file) => !drafts.has(file) && !existsSync(file))
  if (missing.length > 0) throw refusal(`it lacks ${missing.join(', ')}, which the channel needs`)
}
