// The default titles of new dashboards and panels, and the titles of rows.
import type { Section } from '../arrange.ts'

export const newDashboardTitle = 'New dashboard'
/** The query builder replaces this title and `textPanelTitle` with one that describes the query. */
export const newPanelTitle = 'New panel'
export const textPanelTitle = 'Notes'

/**
 * Leaves out the panels above the first row, and those that follow a collapsed row without belonging to it. Their
 * sections have no row, or a transparent one, which has no header. A section is a row with its panels.
 */
export const titledRows = (sections: readonly Section[]): readonly Section[] =>
  sections.filter(({ row }) => row?.isTransparent === false)

export const rowTitleOf = ({ row }: Section): string => row?.title || 'Row'
