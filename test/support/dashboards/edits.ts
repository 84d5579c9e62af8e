// Edits of dashboards, and what they do to a text.
import { dashboardOf } from '../../../src/web/dashboards/dashboard.ts'
import { dashboardIn, edited } from '../../../src/web/dashboards/editing/edits.ts'

export const edit = (text, ...edits) => edited({ text, edits, path: '' }).text
export const opened = (text) => dashboardOf(dashboardIn(text), { uid: 'x', folder: '', isOwn: false, readOnly: '' })
export const panelsOf = (text) => opened(text).panels.filter(({ kind }) => kind !== 'row')

/** The lines of `after` that differ from the same line of `before`; null if their numbers of lines differ. */
export function changedLines(before, after) {
  const old = before.split('\n')
  const now = after.split('\n')
  return old.length === now.length ? now.filter((line, i) => line !== old[i]) : null
}

/** A text as editors and systems save it. */
export const spellings = {
  'as it is': (text) => text,
  'with a byte order mark and CRLF': (text) => `\uFEFF${text.replaceAll('\n', '\r\n')}`,
  'with tabs': (text) => text.replace(/^ +/gm, (spaces) => '\t'.repeat(spaces.length)),
}
