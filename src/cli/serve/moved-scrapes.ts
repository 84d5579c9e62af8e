// A server scrapes itself and its Alertmanager at addresses that are written in prometheus.yml. When its saved flags
// change, these jobs must follow, or they would page although nothing is down.
import { PromhiveError } from '../../core/base/errors.ts'
import { editYaml, printYaml, readYamlData, type YamlData, type YamlEdit } from '../../core/yaml/text-edit.ts'
import type { ServeFlags } from '../../config/serve-flags.ts'
import { reachableAddress, servedPrefixOf } from '../init/addresses.ts'

type Listener = Readonly<{ addresses: readonly string[]; metricsPath: string }>
type Move = Readonly<{ from: Listener; to: Listener }>

function listenerOf(part: '' | 'alertmanager.', flags: ServeFlags): Listener {
  const prefix = servedPrefixOf(flags[`${part}web.route-prefix`], flags[`${part}web.external-url`])
  return { addresses: flags[`${part}web.listen-address`].map(reachableAddress), metricsPath: `${prefix}/metrics` }
}

const fieldOf = (data: YamlData | undefined, key: string): YamlData | undefined =>
  typeof data === 'object' && data !== null && !Array.isArray(data) ? data[key] : undefined
const itemsOf = (data: YamlData | undefined): YamlData[] => (Array.isArray(data) ? data : [])

/** The text of the configuration, in which the jobs reach the listeners of the flags `after`. */
export function withMovedScrapes(text: string, before: ServeFlags, after: ServeFlags): string {
  const moves = (['', 'alertmanager.'] as const).map((part) => ({
    from: listenerOf(part, before),
    to: listenerOf(part, after),
  }))
  const jobs = itemsOf(fieldOf(readYamlData(text).value, 'scrape_configs'))
  const edits = jobs.flatMap((job, index) => moves.flatMap((move) => editsOf(job, index, move)))

  const edited = editYaml(text, edits)
  if (edited.problem === null) return edited.value
  throw new PromhiveError('BAD_REQUEST', `cannot change the jobs that scrape this server: ${edited.problem}`)
}

function editsOf(job: YamlData, index: number, { from, to }: Move): YamlEdit[] {
  const jobPath = ['scrape_configs', index]
  const targets = itemsOf(fieldOf(job, 'static_configs')).flatMap((group, groupIndex) =>
    itemsOf(fieldOf(group, 'targets')).map((address, targetIndex) => ({
      address: typeof address === 'string' ? address : '',
      path: [...jobPath, 'static_configs', groupIndex, 'targets', targetIndex],
    })),
  )
  const ownTargets = targets.filter(({ address }) => from.addresses.includes(address))
  const edits = ownTargets
    .filter(({ address }) => !to.addresses.includes(address))
    .map(({ path }): YamlEdit => ({ kind: 'set', path, yaml: `'${to.addresses[0]!}'` }))

  // Other targets of the job would keep the old path
  const hasOnlyOwn = ownTargets.length > 0 && ownTargets.length === targets.length
  const metricsPath = fieldOf(job, 'metrics_path') ?? '/metrics'
  if (hasOnlyOwn && metricsPath === from.metricsPath && metricsPath !== to.metricsPath)
    edits.push({ kind: 'set', path: [...jobPath, 'metrics_path'], yaml: printYaml(to.metricsPath) })
  return edits
}
