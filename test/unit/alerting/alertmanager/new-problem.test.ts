// An acknowledgement covers an alert only while its annotation `promhive_problem` stays the same.
import { expect, it } from 'vitest'
import { AlertIdentity, mergeAlert } from '../../../../src/alerting/alertmanager/alerts/alert.ts'
import { nextVersion } from '../../../../src/alerting/alertmanager/alerts/versions.ts'
import { covers } from '../../../../src/alerting/alertmanager/muting/acknowledgements.ts'
import { problemAnnotation } from '../../../../src/core/model/alerts/problem.ts'
import { momentOf } from '../../../../src/core/model/moment.ts'

const identity = new AlertIdentity(['alertname', 'CronJobFailed'])
const startMs = 1_000_000

it.each([
  { problems: ['failed', 'failed'], isCovered: true },
  { problems: ['', 'late', '', 'late'], isCovered: true },
  { problems: ['failed', 'late'], isCovered: false },
  { problems: ['failed', 'late', 'late'], isCovered: false },
])('after the problems $problems, the alert is acknowledged: $isCovered', ({ problems, isCovered }) => {
  let alert
  for (const [minute, problem] of problems.entries()) {
    const nowMs = startMs + minute * 60_000
    const update = nextVersion(alert, {
      identity,
      annotations: problem === '' ? [] : [problemAnnotation, problem],
      startsAt: momentOf(startMs),
      latestStartMs: startMs,
      endsAt: momentOf(nowMs + 240_000),
      updatedAtMs: nowMs,
      origin: { seenAtMs: nowMs },
    })
    alert = alert === undefined ? update : mergeAlert(alert, update, nowMs)
  }
  expect(covers({ fingerprint: identity.fingerprint, firingSinceMs: startMs }, alert)).toBe(isCovered)
})
