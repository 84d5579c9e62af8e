// The units of work that the nodes of a hive share: targets, rule groups and tasks. Every node holds an item for each
// target of the whole hive, so an item has hashes in place of URLs and labels.
//
// A target on a loopback address or a Unix socket is usually local: its address means another program on each machine.
// The exceptions are probes of other hosts, targets behind a proxy, and the embedded Pushgateway. Any target can name
// its machine with the label `__promhive_node__`.
import { labelValue, type Labels } from '../../src/core/model/labels.ts'
import { isLoopbackUrl, isProbeUrl, probesLoopback } from '../../src/core/model/net/url.ts'
import { hashOf, mixBits } from './plan-work.ts'

/** Like all labels that begin with `__`, it does not become a label of the target's series. */
export const nodeLabelName = '__promhive_node__'

/** Separates the parts of a hashed text. */
const separator = '\xff'

/** Something that one node does for the whole hive. */
export type WorkItem = Readonly<{
  /**
   * Selects the slot: the unit of work that the table assigns to a node. A target's key is its URL and labels. Options
   * such as the interval are left out, so that a change to them does not move the target away from the node that knows
   * its series.
   */
  keyHash: number
  /** The hash of a target's full key, which adds the options. Only targets have it. */
  fullKeyHash?: number
  /** Identifies the item across configurations; null if every node can do it, whatever its configuration. */
  nameHash: number | null
  /** The scrape job of a target; otherwise ''. */
  job: string
  /** Whether two nodes must not do it at the same time. */
  isExclusive: boolean
  /** The value of a target's label `__promhive_node__`. */
  nodeLabel?: string
  /** The label `instance`. Set only for a target on loopback, at a Unix socket or with a `nodeLabel`. */
  instance?: string
  /** The hash of the labels of a target's series. Set only for a local target, or one with a `nodeLabel`. */
  labelsHash?: number
  /** Set for a local target: the kind of its address. A `probe` asks a local prober about a local address. */
  local?: 'loopback' | 'socket' | 'probe'
  /** Set for a target on loopback that gives the same samples on every machine. */
  isSharedLoopback?: true
}>

/** `allLabels` also has the labels that begin with `__`. `key` is the full key: URL, labels and scrape options. */
type ItemSource = Readonly<{
  url: string
  labels: Labels
  allLabels?: Labels
  key: string
  unixSocket?: string
  check?: object | null
}>

/** @param isSameEverywhere whether its loopback address gives the same samples on every machine. */
export function targetItem(job: string, target: ItemSource, isSameEverywhere = false): WorkItem {
  const item = itemByAddress(job, target, isSameEverywhere)
  const nodeLabel = labelValue(target.allLabels ?? target.labels, nodeLabelName)
  return nodeLabel === '' ? item : { ...item, ...seriesIdentity(target.labels), nodeLabel }
}

function itemByAddress(
  job: string,
  { url, labels, key, unixSocket = '', check = null }: ItemSource,
  isSameEverywhere: boolean,
): WorkItem {
  // The address is usually in both the URL and `instance`. Text that occurs twice cancels out in the low bits of
  // `hashOf`, which select the slot, so the bits are mixed.
  const keyHash = mixBits(hashOf([url, ...labels].join(separator)))
  const nameHash = hashOf(`${job}${separator}${url}`)
  const item = { keyHash, fullKeyHash: hashOf(key), nameHash, job, isExclusive: false }

  if (check !== null) {
    // The address of a cron job is only a name
    const isLocal = isLoopbackUrl(url) && !url.startsWith('cron:') && !isSameEverywhere
    return isLocal ? { ...item, ...seriesIdentity(labels), local: 'loopback' } : item
  }

  const hasLoopbackUrl = isLoopbackUrl(url)
  const isRemote = !hasLoopbackUrl && unixSocket === ''
  if (isRemote) return item

  const localItem = { ...item, ...seriesIdentity(labels) }
  const isShared = hasLoopbackUrl && isSameEverywhere
  if (isProbeUrl(url)) {
    // A probe of another host gives the same result on every machine
    const isLocalProbe = probesLoopback(url) && !isShared
    return isLocalProbe ? { ...localItem, local: 'probe' } : item
  }
  if (isShared) return { ...item, instance: localItem.instance, isSharedLoopback: true }
  return { ...localItem, local: hasLoopbackUrl ? 'loopback' : 'socket' }
}

function seriesIdentity(labels: Labels): Readonly<{ instance: string; labelsHash: number }> {
  return { instance: labelValue(labels, 'instance'), labelsHash: hashOf(labels.join(separator)) }
}

/** Whether an item is a target on a loopback address, local or not. Probes do not count. */
export function isLoopback({ local, isSharedLoopback }: WorkItem): boolean {
  return local === 'loopback' || isSharedLoopback === true
}

/**
 * Groups are identified by the base name of their file, because nodes may keep their files in different directories.
 */
export function groupItem({ file, name }: Readonly<{ file: string; name: string }>): WorkItem {
  const baseName = file.slice(file.lastIndexOf('/') + 1)
  const hash = hashOf(`${baseName};${name}`)
  return { keyHash: hash, nameHash: hash, job: '', isExclusive: true }
}

/** A task that does not depend on the configuration. */
export function taskItem(name: string): WorkItem {
  return { keyHash: hashOf(name), nameHash: null, job: '', isExclusive: false }
}
