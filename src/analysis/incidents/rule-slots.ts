// Tells the recorder of incidents (the histories of alerts) which rules are still evaluated, so that it can end the
// incidents of the others. A rule's record has its alerts and its slot: the scheduled time of the evaluation that wrote
// it. Every node has the records of all rules. A rule with alerts writes its record at least once per resend delay, so
// an outdated record means that the rule was removed or its node hangs.
import { unpackRecord } from '../../../protocols/bus/rule-records.ts'
import type { RuleSlots } from './recorder.ts'
import type { Clock } from '../../core/ports/clock.ts'
import type { RuleStore } from '../../alerting/rules/environment.ts'
import { isOutdated } from '../../alerting/rules/group-records.ts'

export function ruleSlots(store: RuleStore, clock: Clock): RuleSlots {
  return () =>
    store.records.published().map((record) => {
      const slotMs = record.version
      return {
        record,
        slotMs,
        isOutdated: () => {
          // The age limit grows with `refreshMs`, the time between two writes of the record, which is in its packed
          // body. Most records are within even the lowest limit, and so need not be unpacked.
          const mayBeOutdated = isOutdated({ slotMs, refreshMs: 0 }, store, clock.nowMs())
          return mayBeOutdated && isOutdated(unpackRecord(record.body), store, clock.nowMs())
        },
      }
    })
}
