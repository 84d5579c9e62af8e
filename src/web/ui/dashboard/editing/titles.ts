// The titles of rows, and those that new things have so that nothing has to be typed.
import type { Section } from '../arrange.ts'

export const newDashboardTitle = 'New dashboard'
/** The query builder replaces these two. */
export const newPanelTitle = 'New panel'
export const textPanelTitle = 'Notes'

/** Leaves out the panels above the first row, and those that follow a collapsed row without belonging to it. */
export const titledRows = (sections: readonly Section[]): readonly Section[] =>
  sections.filter(({ row }) => row?.isTransparent === false)

export const rowTitleOf = ({ row }: Section): string => row?.title || 'Row'
