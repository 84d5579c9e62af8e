// The job that `promhive init` writes for this machine's node exporter, even if there is none. It pages while the
// exporter is missing, so `promhive remove` can take it out of prometheus.yml. All other jobs there are the user's.
import { PromhiveError } from '../../core/base/errors.ts'
import { decodeText } from '../../core/base/text-file.ts'
import { replaceFiles } from '../../core/ports/node/files/replace-files.ts'
import { editYaml, readYamlData } from '../../core/yaml/text-edit.ts'
import type { FilesContext } from './context.ts'
import { nodeExporterPort } from './exporters.ts'
import type { FileTarget, TargetFiles } from './target-files.ts'

const jobName = 'node'

/** In a hive, each node scrapes its own exporter by this job, so that stays. */
export function isOwnNodeExporter(target: FileTarget, listed: readonly FileTarget[], files: TargetFiles): boolean {
  if (target.file !== files.config.file || files.nodeName !== null) return false
  if (target.scrapeJob !== jobName || target.address !== `127.0.0.1:${nodeExporterPort}`) return false

  const { discovery } = files.config.scrapeJobs.find(({ options }) => options.jobName === jobName)!
  const isOnlyTarget = listed.every((other) => other === target || other.scrapeJob !== jobName)
  return isOnlyTarget && discovery.every(({ kind }) => kind === 'static')
}

export function removeOwnNodeJob({ file, instance }: FileTarget, files: TargetFiles, { source }: FilesContext): void {
  const refusal = (reason: string): Error =>
    new PromhiveError('BAD_REQUEST', `cannot remove ${instance}: ${reason}. Edit ${file}`)

  const before = source.readFile(file)
  const text = decodeText(before)
  const data = readYamlData(text).value as Readonly<{ scrape_configs?: readonly Record<string, unknown>[] }> | null
  const jobs = data?.scrape_configs ?? []
  const index = jobs.findIndex((job) => job['job_name'] === jobName)
  const isAsWritten = Object.keys(jobs[index] ?? {}).join() === 'job_name,static_configs'
  if (!isAsWritten) throw refusal('`promhive init` has not written its job like this')

  const edited = editYaml(text, [{ kind: 'remove', path: ['scrape_configs', index] }])
  if (edited.problem !== null) throw refusal(edited.problem)
  replaceFiles([{ path: file, before, text: edited.value }], () => files.markRemoved(instance))
}
