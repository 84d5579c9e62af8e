// `promhive tool dashboards import`, and the connection to Grafana that `promhive try` shares with it.
import { decodeText } from '../../core/base/text-file.ts'
import { GrafanaApi } from '../../web/dashboards/grafana/api.ts'
import { ImportedFiles } from '../../web/dashboards/grafana/imported-files.ts'
import { serverOf } from './api-client.ts'
import { exitCodes } from './check/io.ts'
import { oneLine } from './terminal-text.ts'
import { progressOf, sleep, toolPorts, type ToolIo } from './tool-io.ts'

/** A file that is not given is ''. */
export type GrafanaAddress = Readonly<{ url: string; tokenFile: string; httpConfigFile: string }>

export function openGrafana(address: GrafanaAddress, io: Pick<ToolIo, 'readFile'>): GrafanaApi {
  const { base, options } = serverOf(address, io)
  const tokenText =
    address.tokenFile === '' ? (process.env['GRAFANA_TOKEN'] ?? '') : decodeText(io.readFile(address.tokenFile))
  const credentials = tokenText.trim()
  const login = credentials === '' ? {} : { authorization: { type: 'Bearer', credentials, credentialsFile: '' } }
  return new GrafanaApi(base, toolPorts.http.client({ ...options, ...login }), sleep)
}

export async function importDashboards(address: GrafanaAddress, directory: string, io: ToolIo): Promise<number> {
  const grafana = openGrafana(address, io)
  const files = new ImportedFiles(toolPorts.disk, directory)
  const progress = progressOf(io)
  const showProgress = (text: string): void => progress(() => text)

  // A file is `kept` if somebody has edited it since an earlier import
  const counts = { saved: 0, unchanged: 0, kept: 0 }
  for await (const dashboard of grafana.dashboards(showProgress)) {
    const { path, result } = files.save(dashboard)
    counts[result]++
    if (result === 'kept')
      io.print(oneLine(`Kept ${path}, which was edited. Remove it to import "${dashboard.title}" again.`))
  }

  for (const { name, detail } of grafana.problems) io.printError(oneLine(`FAILED: "${name}": ${detail}`))
  io.print(
    `${counts.saved} saved, ${counts.unchanged} unchanged, ${counts.kept} kept, ${grafana.problems.length} failed`,
  )
  return grafana.problems.length > 0 ? exitCodes.failure : exitCodes.success
}
