// `promhive list`: the targets in the files of a directory that `promhive init` wrote.
import { dirname, relative } from 'node:path'
import { PromhiveError } from '../../core/base/errors.ts'
import { redactUrl } from '../../core/model/net/url.ts'
import { listTargets } from '../../server/targets/listing.ts'
import { layOutColumns } from '../amtool/columns.ts'
import { oneLine } from '../tool/terminal-text.ts'
import type { ToolIo } from '../tool/tool-io.ts'
import { targetContext } from './context.ts'
import { flagsOf } from './target-flags.ts'
import { findInstallation } from '../init/installation.ts'

export async function list(directory: string | undefined, io: ToolIo): Promise<void> {
  const context = targetContext(findInstallation(directory, io, 'config.file'), io, 'read')
  const problems: string[] = []
  const targets = await listTargets({ ...context, onSkippedFile: (problem) => problems.push(problem) })
  // `job` is the target's own label, or ''. `scrapeJob` is the name of the job that reads the target
  const rows = targets.map((target) => [
    redactUrl(target.instance),
    target.job || target.scrapeJob,
    redactUrl(target.address),
    relative(dirname(context.configFile), target.file),
    flagsOf(target).join(' '),
  ])
  const hasOptions = rows.some((row) => row.at(-1) !== '')
  const headings = ['NAME', 'JOB', 'ADDRESS', 'FILE', hasOptions ? 'OPTIONS' : '']
  const lines = [headings, ...rows].map((row) => row.map(oneLine).join('\t'))
  io.print(layOutColumns(lines.join('\n')).replace(/ +$/gm, ''))

  // A script must not take an incomplete list for the whole
  if (problems.length > 0) throw new PromhiveError('CONFIG_INVALID', problems.join('\n'))
}
