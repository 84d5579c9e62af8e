// The titles that new things have, so that nothing has to be typed.

export const newDashboardTitle = 'New dashboard'
/** The query builder replaces it. */
export const newPanelTitle = 'New panel'
