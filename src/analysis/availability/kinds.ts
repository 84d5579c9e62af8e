// The kinds of targets in reports. This file is small, because a server loads it before any report is requested.
import type { ReportedKind } from '../../../protocols/http/availability/reports.ts'
import type { CheckKind } from '../../../protocols/http/checks.ts'

export const kindOfCheck = (kind: CheckKind): ReportedKind => (kind === 'http' ? 'site' : kind)
export const isScraped = (kind: ReportedKind): boolean => kind === 'machine' || kind === 'exporter'
