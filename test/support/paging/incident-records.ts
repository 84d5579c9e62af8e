// Records of incidents for tests.
import { mkdirSync, writeFileSync } from 'node:fs'
import { encodeFrame, type IncidentRecord, type RecordedEvent } from '../../../protocols/bus/incident-records.ts'
import { labelsFromObject } from '../../../src/core/model/labels.ts'

export function pageEvent(atMs: number, changes: object = {}): RecordedEvent {
  const fields = {
    receiver: 'pager',
    integration: 'webhook[0]',
    status: 'firing',
    outcome: 'sent',
    reason: 'first notification',
  } as const
  return { kind: 'notified', atMs, ...fields, error: '', alerts: 1, group: 1, ...changes }
}

/** It has fired at its start. `endMs` is null while it is active. */
export function incidentRecord(
  labels: Record<string, string>,
  startMs: number,
  endMs: number | null,
  changes: object = {},
): IncidentRecord {
  return {
    labels: labelsFromObject(labels),
    startMs,
    source: 'posted',
    tenant: labels['team'] ?? '',
    firedMs: startMs,
    status: {
      version: Number(endMs !== null),
      ruleKey: '',
      end: endMs === null ? null : { reason: 'resolved', atMs: endMs },
    },
    details: { rank: 0, annotations: [], generatorUrl: '', rule: null },
    addedLabels: [],
    events: [],
    isShortened: false,
    ...changes,
  }
}

/** Writes the record of a server that has not started yet. */
export function writeRecord(dataDirectory: string, beganMs: number, records: readonly IncidentRecord[]): void {
  const frames = [
    encodeFrame({ kind: 'bounds', beganMs, floors: [] }),
    ...records.map((record) => encodeFrame({ kind: 'incident', record })),
  ]
  mkdirSync(`${dataDirectory}/incidents`, { recursive: true })
  writeFileSync(`${dataDirectory}/incidents/records`, Buffer.concat(frames))
}
