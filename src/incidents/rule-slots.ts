// Which rules are still evaluated, for the record of incidents. Every node has the records of all rules, and a rule
// with alerts writes its record at least once per resend delay.
import { unpackRecord } from '../../protocols/bus/rule-records.ts'
import type { RuleSlots } from './recorder.ts'
import type { Clock } from '../ports/clock.ts'
import type { RuleStore } from '../rules/environment.ts'
import { isOutdated } from '../rules/group-records.ts'

export function ruleSlots(store: RuleStore, clock: Clock): RuleSlots {
  return () =>
    store.records.published().map((record) => ({
      record,
      slotMs: record.version,
      // Most rules are current, and their records need not be unpacked
      isOutdated: () =>
        isOutdated({ slotMs: record.version, refreshMs: 0 }, store, clock.nowMs()) &&
        isOutdated(unpackRecord(record.body), store, clock.nowMs()),
    }))
}
