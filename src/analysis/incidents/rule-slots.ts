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
    // A record's `version` is its slot. Its packed `body` also has `refreshMs`, which says how often it is written.
    store.records.published().map((record) => ({
      record,
      slotMs: record.version,
      // `refreshMs: 0` gives the strictest age limit. Most records pass it, and so need not be unpacked.
      isOutdated: () =>
        isOutdated({ slotMs: record.version, refreshMs: 0 }, store, clock.nowMs()) &&
        isOutdated(unpackRecord(record.body), store, clock.nowMs()),
    }))
}
