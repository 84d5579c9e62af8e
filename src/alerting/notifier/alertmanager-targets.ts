// Converts discovered target groups to URLs of Alertmanagers.
// Source: prometheus notifier/alertmanager.go, alertmanagerset.go.
import { appendAll } from '../../core/base/append-all.ts'
import type { Labels } from '../../core/model/labels.ts'
import { labelPairs, labelValue, labelsFrom } from '../../core/model/labels.ts'
import type { TargetGroup } from '../../core/model/target-group.ts'
import type { AlertmanagerOptions, Relabel } from './options.ts'

export type AlertmanagerTargets = Readonly<{
  /** URLs in the order of discovery, without duplicates. */
  active: readonly string[]
  /** URLs of the targets that relabelling has dropped, built from their labels before relabelling. */
  dropped: readonly string[]
  /** Problems of groups that were skipped. */
  problems: readonly string[]
}>

const pathLabel = '__alerts_path__'

export function alertmanagerTargets(
  groups: readonly TargetGroup[],
  options: AlertmanagerOptions,
  relabel: Relabel,
): AlertmanagerTargets {
  const active = new Set<string>()
  const dropped: string[] = []
  const problems: string[] = []
  for (const group of groups) {
    // The group's active and dropped URLs. They count only if none of its targets has a problem.
    const groupActive: string[] = []
    const groupDropped: string[] = []
    let problem: string | null = null
    for (const target of group.targets) {
      const labels = labelsBeforeRelabelling(target, group, options)
      const relabelled = relabel(labels)
      if (relabelled === null) {
        groupDropped.push(buildUrl(labels))
        continue
      }
      const address = labelValue(relabelled, '__address__')
      if (address.includes('/')) {
        problem = `"${address}" is not a valid hostname`
        break
      }
      groupActive.push(buildUrl(relabelled))
    }

    if (problem !== null) {
      problems.push(`cannot use target group ${group.source}: ${problem}`)
      continue
    }
    for (const url of groupActive) active.add(url)
    appendAll(dropped, groupDropped)
  }
  return { active: [...active], dropped, problems }
}

function labelsBeforeRelabelling(target: Labels, group: TargetGroup, options: AlertmanagerOptions): Labels {
  const groupOnlyPairs = [...labelPairs(group.labels)].filter(([name]) => labelValue(target, name) === '')
  // Later pairs win. So labels of the group override those from the options, unless the target has them too.
  return labelsFrom([
    ...labelPairs(group.labels),
    ...labelPairs(target),
    ['__scheme__', options.scheme],
    [pathLabel, alertsPath(options.pathPrefix, options.apiVersion)],
    ...groupOnlyPairs,
  ])
}

/** Go's path.Join("/", prefix, "/api/v2/alerts"). */
export function alertsPath(prefix: string, apiVersion: string): string {
  const parts: string[] = []
  for (const part of `${prefix}/api/${apiVersion}/alerts`.split('/')) {
    if (part === '..') parts.pop()
    else if (part !== '' && part !== '.') parts.push(part)
  }
  return `/${parts.join('/')}`
}

function buildUrl(labels: Labels): string {
  const scheme = labelValue(labels, '__scheme__')
  const path = labelValue(labels, pathLabel)
  const schemePrefix = scheme === '' ? '' : `${scheme}:`
  const absolutePath = path === '' || path.startsWith('/') ? path : `/${path}`
  return `${schemePrefix}//${labelValue(labels, '__address__')}${encodePath(absolutePath)}`
}

/** Escapes a path like Go's url.URL. */
function encodePath(path: string): string {
  return encodeURI(path.toWellFormed()).replace(
    /[?#[\]]/g,
    (char) => `%${char.charCodeAt(0).toString(16).toUpperCase()}`,
  )
}
