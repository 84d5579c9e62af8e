// Lists the targets that only one node of a hive knew, once that node takes no work. They have no `up` then, and no
// other node has them in its configuration, so the node records them in advance as `expected` (records.ts).
//
// An entry ends when its node works again, when another node scrapes the target, or with a dismissal.
import type { Report, SubjectRecord } from '../../../protocols/bus/blind-spot-records.ts'
import { labelsFromObject, labelValue, quote, valuesKey, type Labels } from '../../core/model/labels.ts'
import { subjectId, type BlindSpotRecords, type Subject } from './records.ts'
import type { Round } from './round.ts'

/** What a node that takes work knows. Targets are given as the labels of their series. */
export type WorkingNode = Readonly<{
  name: string
  number: number
  /** The targets that it scrapes, and that no other member knows. */
  soleTargets: readonly Labels[]
  /** All targets that it scrapes. */
  scrapedTargets: () => readonly Labels[]
  takesWork: (node: number) => boolean
}>

const kind = 'unscraped-target'
const targetKey = (labels: Labels): string => valuesKey(labels, ['job', 'instance'])

/** Other records of this kind are about targets that a working node knows (faults.ts). */
export const isSoleTarget = ({ labels }: Subject): boolean => labelValue(labels, 'number') !== ''

export class LostTargets {
  readonly #records: BlindSpotRecords
  /** By node with recorded targets: since when it has been seen to take no work. */
  #idleSinceMs = new Map<number, number>()

  constructor(records: BlindSpotRecords) {
    this.#records = records
  }

  /** @param self null while this node takes no work. */
  check(self: WorkingNode | null, round: Round): void {
    const previousSinceMs = this.#idleSinceMs
    this.#idleSinceMs = new Map()
    if (self === null) return

    const recorded = this.#records.subjects(kind).filter(isSoleTarget)
    const byNode = Map.groupBy(recorded, ({ labels }) => Number(labelValue(labels, 'number')))
    this.#recordOwn(self, byNode.get(self.number) ?? [], round)

    for (const [node, targets] of byNode) {
      if (self.takesWork(node)) continue
      const sinceMs = previousSinceMs.get(node) ?? round.nowMs
      this.#idleSinceMs.set(node, sinceMs)
      // A restart takes less than a lookback
      const isLost = round.isSteady && round.nowMs - sinceMs >= round.lookbackMs

      const scraped = new Set(self.scrapedTargets().map(targetKey))
      for (const record of targets) {
        if (scraped.has(targetKey(record.labels))) this.#records.end(record)
        else if (isLost) this.#records.open(record, reportOf(record), sinceMs)
      }
    }
  }

  #recordOwn(self: WorkingNode, recorded: readonly SubjectRecord[], round: Round): void {
    const records = this.#records
    const soleIds = new Set<string>()
    for (const target of self.soleTargets) {
      const job = labelValue(target, 'job')
      const instance = labelValue(target, 'instance')
      const labels = labelsFromObject({ job, instance, member: self.name, number: String(self.number) })
      const subject: Subject = { id: subjectId(kind, labels), kind, labels }
      soleIds.add(subject.id)
      if (records.get(subject)?.state !== 'expected') records.set(subject, { state: 'expected' })
    }

    for (const record of recorded.filter(({ id }) => !soleIds.has(id))) {
      // After a start, it takes a while to discover targets and to compare them, and the node may fail again meanwhile
      if (round.isSteady) records.end(record)
      else if (record.state === 'open') records.set(record, { state: 'expected' })
    }
  }
}

/** All targets of a node share one alert. */
function reportOf({ labels }: Subject): Report {
  const node = labelValue(labels, 'member')
  const target = `${labelValue(labels, 'instance')} of job ${quote(labelValue(labels, 'job'))}`
  return {
    subject: `the targets that only ${node} knew`,
    metrics: ['promhive_cluster_sole_targets'],
    message: `Nobody scrapes ${target}: only ${node} knew it, and that node takes no work. Bring it back, give its jobs and target files to the other nodes, or dismiss this entry if the target is gone on purpose.`,
  }
}
