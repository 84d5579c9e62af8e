// Merges the states that two nodes of a hive have of a group, so that the last change wins, in whatever order they
// learn of changes. Each family has its own version, because jobs that POST different names to one group must not
// overwrite each other.
// A group is the metrics that were pushed with one set of labels, and a family is all its metrics with one name.
import type { GroupLabels } from './grouping.ts'
import { pushFailureName, pushTimeName, type Group } from './store.ts'

/** Stored and sent as JSON. */
export type GroupVersions = Readonly<{
  labels: readonly (readonly [name: string, value: string])[]
  /**
   * The version of each family and of the two push times, sorted by name. Empty if the group is deleted, in which case
   * this object is the group's tombstone.
   */
  names: readonly (readonly [name: string, version: number])[]
  /** The version of the last PUT or deletion, which removes all older families; 0 if there was none. */
  replaced: number
  /** The version of the last deletion, which also removes the time of the last failed push; 0 if there was none. */
  deleted: number
}>
/** `group` is null if the group is deleted. */
export type VersionedGroup = Readonly<{ group: Group | null; versions: GroupVersions }>
/** `added` is a POST and `replaced` a PUT of the families `names`. `refused` is a push that failed. */
export type GroupChange =
  Readonly<{ kind: 'added' | 'replaced'; names: readonly string[] }> | Readonly<{ kind: 'refused' | 'deleted' }>

/** A version is a time in milliseconds, with the number of the node in its low bits to break ties. */
const nodeFactor = 1024
const versionAt = (timeMs: number, node: number): number => Math.floor(timeMs) * nodeFactor + (node % nodeFactor)

export const lastVersion = ({ names, replaced }: GroupVersions): number =>
  names.reduce((highest, [, version]) => Math.max(highest, version), replaced)

export const lastChangeMs = (versions: GroupVersions): number => Math.floor(lastVersion(versions) / nodeFactor)

/** Reduces a group to the families and push times that a node has written with at least this version. */
export function writtenBy({ group, versions }: VersionedGroup, node: number, versionMin: number): VersionedGroup {
  const isFromNode = (version: number): boolean => version % nodeFactor === node % nodeFactor
  const names = versions.names.filter(([, version]) => isFromNode(version) && version >= versionMin)
  // Merging with an empty group leaves only the families and times that are in `names`.
  return mergeGroups(
    { group, versions: { ...versions, names } },
    { group: null, versions: noVersions(new Map(versions.labels)) },
  )
}

/** Derives versions from the push times of a group that was not replicated so far. */
export function initialVersions({ labels, families, pushedMs, failedMs }: Group, node: number): GroupVersions {
  const times = new Map(Array.from(families, ([name, { timeMs }]) => [name, Math.max(0, timeMs)]))
  if (pushedMs > 0) times.set(pushTimeName, pushedMs)
  if (failedMs > 0) times.set(pushFailureName, failedMs)
  const names = Array.from(times, ([name, timeMs]) => [name, versionAt(timeMs, node)] as const)
  return mergeVersions(noVersions(labels), { names, replaced: 0, deleted: 0 })
}

export const noVersions = (labels: GroupLabels): GroupVersions => ({
  labels: [...labels],
  names: [],
  replaced: 0,
  deleted: 0,
})

/**
 * Returns the versions after a local change. The change wins over all earlier ones that this node knows, even if they
 * came from a node whose clock is ahead.
 */
export function versionsAfter(before: GroupVersions, change: GroupChange, nowMs: number, node: number): GroupVersions {
  const version = versionAt(Math.max(nowMs, lastChangeMs(before) + 1), node)
  const removesFamilies = change.kind === 'replaced' || change.kind === 'deleted'
  return mergeVersions(before, {
    names: changedNames(change).map((name) => [name, version]),
    replaced: removesFamilies ? version : 0,
    deleted: change.kind === 'deleted' ? version : 0,
  })
}

/** The families and push times that a change writes. */
function changedNames(change: GroupChange): string[] {
  if ('names' in change) return [...change.names, pushTimeName]
  return change.kind === 'refused' ? [pushFailureName] : []
}

function mergeVersions(local: GroupVersions, other: Omit<GroupVersions, 'labels'>): GroupVersions {
  const replaced = Math.max(local.replaced, other.replaced)
  const deleted = Math.max(local.deleted, other.deleted)
  const newest = new Map(local.names)
  for (const [name, version] of other.names) newest.set(name, Math.max(version, newest.get(name) ?? 0))

  const names = [...newest].filter(([name, version]) => {
    const removedBefore = name === pushFailureName ? deleted : replaced
    return version >= removedBefore
  })
  return { labels: local.labels, names: names.sort(([a], [b]) => (a < b ? -1 : 1)), replaced, deleted }
}

export function mergeGroups(local: VersionedGroup, other: VersionedGroup): VersionedGroup {
  const versions = mergeVersions(local.versions, other.versions)
  if (versions.names.length === 0) return { group: null, versions }

  const localVersions = new Map(local.versions.names)
  // For each name, the group of the side that has its newest version.
  const winners = new Map(
    versions.names.map(([name, version]) => [name, localVersions.get(name) === version ? local.group : other.group]),
  )
  const families = [...winners].flatMap(([name, winner]) => {
    const family = winner?.families.get(name)
    return family === undefined ? [] : [[name, family] as const]
  })
  const times = {
    pushedMs: winners.get(pushTimeName)?.pushedMs ?? 0,
    failedMs: winners.get(pushFailureName)?.failedMs ?? 0,
  }
  return { group: { labels: new Map(versions.labels), families: new Map(families), ...times }, versions }
}
