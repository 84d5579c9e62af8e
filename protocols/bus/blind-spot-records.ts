// The entries of the file rule-state/blind-spots, which the nodes of a hive also send each other. They have the framing
// of rule-records.ts, and may likewise come in any order and more than once.
//
// A record follows one subject that could become a blind spot, such as a sender, a job or a rule:
//
//   new ──▶ expected ──▶ missing ──▶ open ──▶ dismissed        any state ──▶ ended
//              ▲────────────┴──────────┴──────────┘ the subject is seen again
import type { Labels } from '../../src/core/model/labels.ts'
import type { Matcher } from '../../src/core/model/matcher.ts'
import type { BlindSpotKind } from '../http/blind-spots.ts'
import { decodeChecked, encodeChecked } from './rule-records.ts'

/** What the list and the metric say about a blind spot. */
export type Report = Readonly<{
  /** A short name for the title of a notification. Entries with the same kind and subject share an alert. */
  subject: string
  message: string
  /** Set only for a rule that can no longer fire. The rule is repaired when one of the selectors has series. */
  rule?: Readonly<{ id: string; repairedBy: readonly (readonly Matcher[])[] }>
  /** The metrics by which an alerting rule can report the same fault. */
  metrics?: readonly string[]
  /** This and the next are set only for a fault of the server itself. */
  severity?: 'critical' | 'warning'
  stopsHeartbeat?: boolean
}>

export type SubjectState =
  /** Present, but not yet for long enough to be missed. `dismissal` is the entry from which it has returned. */
  | Readonly<{ state: 'new'; dismissal?: Readonly<{ sinceMs: number; report: Report }> }>
  | Readonly<{ state: 'expected' }>
  /** One node no longer sees the subject. Any node that still sees it sets the state back to `expected`. */
  | Readonly<{ state: 'missing'; sinceMs: number }>
  /** The subject is a blind spot. It is `open` until a user dismisses it. */
  | Readonly<{ state: 'open' | 'dismissed'; sinceMs: number; report: Report }>

/** The client that sends a target. Release 0.10 drops this when it changes a record, so it may be missing. */
export type TargetSource = Readonly<{
  id: string
  /** The first request of this source to the process that has recorded it; 0 if the source may be older. */
  sinceMs: number
  /** The source that has sent the target before. */
  formerId?: string
  /** Release 0.11 records none, and drops it when the source changes. */
  group?: TargetGroup
}>

/** Targets of a source that are known to come from one agent. */
export type TargetGroup = Readonly<{
  id: string
  /** When the group was formed. */
  sinceMs: number
  /** The latest groups that this target was in before, the newest first. */
  formerIds: readonly string[]
  /** Whether this target has arrived on a channel that had lasted long enough to carry all targets of its agent. */
  isComplete: boolean
  /** When it was found that several agents send this target. */
  sharedSinceMs?: number
}>

/** Something that users should see, but that notifies nobody. */
export type Note = Readonly<{ labels: Labels; sinceMs: number; message: string }>

type RecordHead = Readonly<{
  id: string
  kind: BlindSpotKind
  /** Of two records with the same id, the higher version wins. It is the wall time, or the last version + 1. */
  version: number
}>

export type SubjectRecord = RecordHead &
  SubjectState &
  Readonly<{
    labels: Labels
    firstSeenMs: number
    /** The node of a hive that has last observed the subject; null for a server that is alone. */
    node: number | null
    source?: TargetSource
  }>
export type ReportedRecord = SubjectRecord & Readonly<{ state: 'open' | 'dismissed' }>

/**
 * A tombstone: it keeps older versions of the record on other nodes from bringing the subject back. A note is part of a
 * tombstone, so that it expires with it, and release 0.10 ignores it.
 */
export type EndedRecord = RecordHead & Readonly<{ state: 'ended'; expiresMs: number; note?: Note }>

export type BlindSpotRecord = SubjectRecord | EndedRecord

export const encodeBlindSpotRecord = (record: BlindSpotRecord): Uint8Array => encodeChecked(record)
/** Decodes an entry whose length prefix has been removed. Throws if it is damaged. */
export const decodeBlindSpotRecord = (message: Uint8Array): BlindSpotRecord => decodeChecked(message) as BlindSpotRecord
