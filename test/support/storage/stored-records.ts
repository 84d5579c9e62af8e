// Fixed records of rules, incidents, acknowledgements, claims and schedules, as they are stored.
import { endedRecordOf, recordOf } from '../../../protocols/alertmanager/schedule.ts'
import { encodeFrame } from '../../../protocols/bus/incident-records.ts'
import { encodeEntry, packRecord } from '../../../protocols/bus/rule-records.ts'
import { printAcknowledgementComment } from '../../../protocols/http/acknowledgements.ts'
import { equals } from '../../../src/core/model/matcher.ts'
import { putClaim } from '../../../src/storage/bucket/identity/claims.ts'

const atMs = 1_700_000_000_000
const labels = ['alertname', 'Down']
const annotations = ['summary', 'größer']

function ruleRecords() {
  const times = {
    activeAtMs: atMs,
    beganAtMs: atMs - 1,
    seenAtMs: atMs + 2,
    firedAtMs: atMs + 1,
    lastSentAtMs: atMs + 2,
  }
  const alert = {
    state: 'firing',
    labels,
    annotations,
    value: 0.5,
    ...times,
    resolvedAtMs: null,
    validUntilMs: null,
    keepFiringSinceMs: null,
  }
  const body = packRecord({
    slotMs: atMs,
    refreshMs: 60_000,
    lackedMs: 0,
    alerts: [alert],
    series: Float64Array.of(1, 2),
  })
  return [
    encodeEntry({ kind: 'record', identity: 'a', place: 'b', exprHash: 1, id: 2, version: 3, body }),
    encodeEntry({
      kind: 'uptime',
      periods: [[atMs, atMs + 9]],
      repeated: [[atMs, atMs + 1]],
      receivedMs: atMs,
      isWorking: true,
    }),
  ]
}

function incidents() {
  const silence = { silenceId: 's', name: 'ann', note: 'on it', untilMs: atMs + 9, updatedMs: atMs, named: labels }
  const sent = {
    receiver: 'team',
    integration: 'slack[0]',
    status: 'firing',
    outcome: 'sent',
    reason: 'r',
    error: '',
    alerts: 1,
    group: 2,
  }
  const events = [
    { kind: 'notified', ...sent },
    { kind: 'silenced', ...silence },
    { kind: 'acknowledged', ...silence },
    { kind: 'inhibited', by: labels },
    { kind: 'muted', intervals: ['night'] },
  ]
  const record = {
    labels,
    startMs: atMs,
    source: 'rule',
    tenant: 'shop',
    firedMs: atMs + 1,
    status: { version: 3, ruleKey: 'k', end: { reason: 'resolved', atMs: atMs + 9 } },
    details: {
      rank: 2,
      annotations,
      generatorUrl: 'u',
      rule: { expr: 'up == 0', forMs: 1, group: 'g', file: 'f', value: '0' },
    },
    addedLabels: ['cluster', 'eu'],
    events: events.map((event, i) => ({ atMs: atMs + i, ...event })),
    isShortened: false,
  }
  return [
    encodeFrame({ kind: 'incident', record }),
    encodeFrame({ kind: 'bounds', beganMs: atMs, floors: [['g', atMs]] }),
  ]
}

/** Its key and its content. */
async function claim() {
  const parts = []
  const bucket = { put: async (key, upload) => void parts.push(Buffer.from(key), upload.read(0, upload.sizeBytes)) }
  const holder = { labels: ['cluster', 'eu'], id: 'a', hive: 'b', node: 1, term: 2, token: 'c' }
  await putClaim(bucket, { ...holder, renewedMs: atMs, isStopped: true, isReleased: false, replaced: ['d'] })
  return parts
}

/** The silences that store a schedule, and its end. */
function schedule() {
  const timing = { cron: '0 2 * * SUN', durationMs: 9, timezone: 'UTC', firstDay: '2027-03-01', lastDay: '2027-04-01' }
  const author = { createdBy: 'ann', comment: 'größer', annotations: {}, createdAtMs: atMs }
  const one = { id: 's', matchers: [equals('job', 'db')], ...timing, ...author }
  return JSON.stringify([recordOf(one), endedRecordOf(recordOf(one), atMs + 1, 'job')])
}

export const storedRecords = async () => ({
  'rule-state/records': Buffer.concat(ruleRecords()),
  'incidents/records': Buffer.concat(incidents()),
  acknowledgement: printAcknowledgementComment({ note: 'on it', fingerprint: '5ef77f1f8a3ecaa4', firingSinceMs: atMs }),
  claim: Buffer.concat(await claim()),
  schedule: schedule(),
})
