// `promhive tool check dashboards`: lists the settings of Grafana dashboards that Promhive does not apply. It prints
// the same remarks as the web pages. They come from the field `missing` of a dashboard or panel, which is '' if all
// settings are applied.
import { statSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type { DashboardData, PanelData } from '../../../../protocols/http/dashboards/dashboards.ts'
import { exportDirectory } from '../../../config/init-layout.ts'
import { messageOf } from '../../../core/base/errors.ts'
import { limits } from '../../../core/base/limits.ts'
import type { PromqlFeatures } from '../../../promql/ast.ts'
import { dashboardOf } from '../../../web/dashboards/dashboard.ts'
import { documentsOf, encodingProblem } from '../../../web/dashboards/documents.ts'
import { dashboardFiles, decodeDashboardFile, savedDirectory } from '../../../server/dashboard-files.ts'
import type { Settings } from '../../../server/prometheus/settings.ts'
import { expressionProblem } from './expression-problem.ts'
import { exitCodes, type CheckIo, type ExitCode } from './io.ts'
import { expressionOfVariable } from './variable-query.ts'

/** With `queryFeatures`, queries that are not PromQL are remarks too. */
export type DashboardChecks = Readonly<{ lintFatal: boolean; queryFeatures?: PromqlFeatures | undefined }>

/** @param paths files, or directories as for --web.dashboards. */
export function checkDashboards(
  paths: readonly string[],
  { lintFatal, queryFeatures }: DashboardChecks,
  io: CheckIo,
): ExitCode {
  let hasFailed = false
  let hasRemarks = false
  const check = (path: string): void => {
    try {
      const stat = statSync(path)
      if (stat.isDirectory()) return filesIn(path).forEach(check)
      io.print(`Checking ${path}`)
      if (stat.size > limits.dashboardBytesMax)
        throw new Error(`it has ${stat.size} bytes, and the limit is ${limits.dashboardBytesMax}`)
      const fileHasRemarks = printRemarks(path, queryFeatures, io)
      hasRemarks ||= fileHasRemarks
    } catch (thrown) {
      io.printError(`  FAILED: ${messageOf(thrown)}`)
      hasFailed = true
    }
    io.print('')
  }
  paths.forEach(check)

  if (hasFailed) return exitCodes.failure
  return hasRemarks && lintFatal ? exitCodes.lint : exitCodes.success
}

/** For `promhive check`: the dashboards of --web.dashboards, the saved ones, and those of `promhive export`. */
export function checkServerDashboards({ flags, configFile, dataDirectory, promql }: Settings, io: CheckIo): ExitCode {
  const provisioned = flags['web.dashboards']
  if (provisioned !== '' && !io.exists(provisioned)) {
    io.printError(`FAILED: cannot find ${provisioned}, which --web.dashboards names`)
    return exitCodes.failure
  }

  const exported = join(dirname(configFile), exportDirectory, 'dashboards')
  const directories = [...new Set([provisioned, savedDirectory(dataDirectory), exported])].filter(
    (directory) => directory !== '' && io.exists(directory) && dashboardFiles(directory)!.list().length > 0,
  )
  // The other results of that command are on standard error too, without empty lines
  const print = (line: string): void => void (line !== '' && io.printError(line))
  return checkDashboards(directories, { lintFatal: false, queryFeatures: promql }, { ...io, print })
}

function filesIn(directory: string): readonly string[] {
  const files = dashboardFiles(directory)!.list()
  if (files.length === 0) throw new Error(`there is no JSON or YAML file in ${directory}`)
  return files.map(({ path }) => join(directory, path))
}

/** Prints the remarks on all dashboards of a file, and returns whether there are any. */
function printRemarks(file: string, queryFeatures: PromqlFeatures | undefined, io: CheckIo): boolean {
  // Text from the file must not begin a line of a CI log, or control the terminal
  const print = (line: string): void => io.print(line.replace(/\p{Cc}/gu, ' '))

  const text = decodeDashboardFile(io.readFile(file))
  // A file may hold several dashboards. It holds none only if it is one of Grafana's provisioning files
  const documents = documentsOf(text, file)
  if (documents.length === 0) print('  SKIPPED: a provisioning file of Grafana')

  // The server shows such a file too, so this is no failure
  const problem = encodingProblem(text)
  if (problem !== null) print(`  WARNING: ${problem}`)

  let hasRemarks = problem !== null
  for (const { dashboard, name } of documents) {
    // Where the dashboard is stored, and whether it can be edited, does not affect the remarks
    const origin = { uid: name || file, folder: '', isOwn: false, readOnly: '' }
    const data = dashboardOf(dashboard, origin)
    const { title, panels: panelsAndRows } = data
    const dashboardRemarks = remarksOnDashboard(data, queryFeatures)
    // Rows are only headings, so they do not count as panels
    const panels = panelsAndRows.filter(({ kind }) => kind !== 'row')
    const panelsWithRemarks = panels
      .map((panel) => ({ panel, remarks: remarksOn(panel, queryFeatures) }))
      .filter(({ remarks }) => remarks.length > 0)
    if (panelsWithRemarks.length === 0 && dashboardRemarks.length === 0) {
      print(`  SUCCESS: "${title}": ${panels.length} panels found`)
      continue
    }

    hasRemarks = true
    print(`  WARNING: "${title}": ${panelsWithRemarks.length} of ${panels.length} panels have remarks`)
    for (const remark of dashboardRemarks) print(`    ${remark}`)
    for (const { panel, remarks } of panelsWithRemarks)
      for (const remark of remarks) print(`    ${panel.path} "${panel.title}": ${remark}`)
  }
  return hasRemarks
}

function remarksOn({ missing, queries }: PanelData, queryFeatures: PromqlFeatures | undefined): string[] {
  const remarks = missing === '' ? [] : [missing]
  if (queryFeatures === undefined) return remarks
  return [...remarks, ...queries.flatMap(({ expr }) => remarkOnQuery(expr, queryFeatures) ?? [])]
}

/** The remarks that concern no panel, each with what it concerns. */
function remarksOnDashboard(
  { missing, variables, annotations }: Pick<DashboardData, 'missing' | 'variables' | 'annotations'>,
  queryFeatures: PromqlFeatures | undefined,
): string[] {
  const remarks = missing === '' ? [] : [`dashboard: ${missing}`]
  if (queryFeatures === undefined) return remarks

  const check = (owner: string, expr: string | null): void => {
    const remark = expr === null ? null : remarkOnQuery(expr, queryFeatures)
    if (remark !== null) remarks.push(`${owner}: ${remark}`)
  }
  for (const { kind, name, query } of variables)
    if (kind === 'query') check(`variable "${name}"`, expressionOfVariable(query))
  for (const { name, expr } of annotations) check(`annotation "${name}"`, expr)
  return remarks
}

function remarkOnQuery(expr: string, features: PromqlFeatures): string | null {
  const problem = expressionProblem(expr, features)
  return problem === null ? null : `not PromQL (${problem}): ${expr}`
}
