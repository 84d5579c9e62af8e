// `promhive export`: copies saved dashboards and rule groups out of the data directory.
//
//   dashboards/‹uid›.json                 for --web.dashboards
//   rules/‹namespace›.‹group›.yml         for rule_files
//   tenants/‹tenant›/{dashboards,rules}/  apart, because files would show them to everybody, and read all series
//
// Saved routes are left out, because they have secrets.
import { existsSync } from 'node:fs'
import { join, matchesGlob, resolve } from 'node:path'
import { exportDirectory } from '../../config/init-layout.ts'
import { parseRuleFile } from '../../config/rule-files.ts'
import { documentKinds } from '../../config/saved/kinds.ts'
import { utf8Bytes } from '../../core/base/bytes.ts'
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import { decodeText } from '../../core/base/text-file.ts'
import { printProblem } from '../../core/schema/problem.ts'
import { readYamlData } from '../../core/yaml/text-edit.ts'
import { dashboardFiles } from '../../server/dashboard-files.ts'
import { documentsOf } from '../../web/dashboards/documents.ts'
import { ImportedFiles } from '../../web/dashboards/grafana/imported-files.ts'
import { findOwnInstallation, pathOf, readIfPresent, type Installation } from '../init/installation.ts'
import { exitCodes, type ExitCode } from '../tool/check/io.ts'
import { oneLine } from '../tool/terminal-text.ts'
import { toolPorts, type ToolIo } from '../tool/tool-io.ts'

export type ExportFlags = Readonly<{ directory?: string; 'storage.tsdb.path'?: string }>

/** `path` is relative to the destination. `read` throws if the saved document is damaged. */
type ExportedFile = Readonly<{ path: string; isRules: boolean; read: () => string }>

/** The folder of the documents without a tenant. */
const noTenant = '_'

export function exportSaved(given: string | undefined, flags: ExportFlags, io: ToolIo): ExitCode {
  const installation = findOwnInstallation(flags.directory, io)
  const destination = given === undefined ? join(installation.directory, exportDirectory) : resolve(given)
  const dataDirectory = pathOf(installation, flags['storage.tsdb.path'] ?? installation.flags['storage.tsdb.path'])
  if (!existsSync(dataDirectory))
    throw new PromhiveError('NOT_FOUND', `cannot find ${dataDirectory}: run this command where the server runs`)

  const files = savedFiles(dataDirectory)
  refuseLoadedRules(files, destination, installation)

  const written = new ImportedFiles(toolPorts.disk, destination)
  const counts = { saved: 0, unchanged: 0, kept: 0, failed: 0 }
  for (const { path, read } of files) {
    try {
      const result = written.saveFile(path, utf8Bytes(read()))
      counts[result]++
      if (result === 'kept') io.print(oneLine(`Kept ${path}, which was edited. Remove it to export it again.`))
    } catch (thrown) {
      counts.failed++
      io.printError(oneLine(`FAILED: ${path}: ${messageOf(thrown)}`))
    }
  }
  for (const path of new Set(written.names()).difference(new Set(files.map((file) => file.path))))
    io.print(oneLine(`The server no longer has ${path}. Remove that file, unless you still want it.`))

  const { saved, unchanged, kept, failed } = counts
  if (files.length === 0) io.print('No dashboards or rules were saved in the browser.')
  else io.print(`${destination}: ${saved} written, ${unchanged} unchanged, ${kept} kept, ${failed} failed`)
  return failed > 0 ? exitCodes.failure : exitCodes.success
}

function savedFiles(dataDirectory: string): ExportedFile[] {
  const { sharedDashboards, dashboards, rules } = documentKinds
  const filesOf = (kind: Readonly<{ directory: string }>, exportedPath: (path: string) => string): ExportedFile[] => {
    const directory = join(dataDirectory, kind.directory)
    if (!existsSync(directory)) return []
    const source = dashboardFiles(directory)!
    const isRules = kind === rules
    return source.list().map(({ path }) => ({
      path: exportedPath(path),
      isRules,
      read() {
        const text = source.read(path)
        if (text === null) throw new Error('it was deleted meanwhile, or is a link')
        if (isRules) return asRuleFile(text, path)
        documentsOf(text, path)
        return text
      },
    }))
  }
  const byTenant = (folder: string) => (path: string) => {
    const [tenant, ...rest] = path.split('/')
    // The patterns of rule_files do not reach into folders
    const name = rest.join('.')
    return tenant === noTenant ? join(folder, name) : join('tenants', tenant!, folder, name)
  }

  return [
    ...filesOf(sharedDashboards, (path) => join('dashboards', path)),
    ...filesOf(dashboards, byTenant('dashboards')),
    ...filesOf(rules, byTenant('rules')),
  ]
}

/** Indents the text of a group instead of printing its data, so that its comments stay. */
export function asRuleFile(group: string, path: string): string {
  const lines = group.replace(/^\uFEFF/, '').split(/\r?\n/)
  const content = lines.filter((line) => !/^(---|\.\.\.)\s*(#.*)?$/.test(line))
  const text = ['groups:', '  -', ...content.map((line) => (line === '' ? '' : `    ${line}`))].join('\n')

  // The server has checked the expressions and templates, with its own features
  const { problems } = parseRuleFile(text, path, { checkExpr: () => null, checkTemplate: () => null })
  if (problems.length > 0) throw new Error(printProblem(problems[0]!))
  return text.endsWith('\n') ? text : `${text}\n`
}

/** A rule would run twice, and its copy would keep firing after the rule was changed in the browser. */
function refuseLoadedRules(files: readonly ExportedFile[], destination: string, installation: Installation): void {
  const configFile = pathOf(installation, installation.flags['config.file'])
  const config = readYamlData(decodeText(readIfPresent(configFile) ?? new Uint8Array())).value
  const patterns = (config as Readonly<{ rule_files?: readonly string[] }> | null)?.rule_files ?? []
  const isLoaded = ({ path }: ExportedFile): boolean =>
    patterns.some((pattern) => matchesGlob(join(destination, path), resolve(configFile, '..', pattern)))

  const loaded = files.find((file) => file.isRules && isLoaded(file))
  if (loaded !== undefined)
    throw new PromhiveError(
      'BAD_REQUEST',
      `cannot write ${join(destination, loaded.path)}: this server would load it, and run its saved rules twice. ` +
        'Give another destination',
    )
}
