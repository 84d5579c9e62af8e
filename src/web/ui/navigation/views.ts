// The tabs of pages that have several, by the parameter `view`. Ctrl+K finds them too.

export const viewsOfPages = {
  notifications: [
    ['now', 'Alert groups'],
    ['history', 'History'],
    ['receivers', 'Receivers'],
    ['route', 'Routing'],
  ],
  'tsdb-status': [
    ['disk', 'Disk'],
    ['series', 'Series'],
  ],
} as const
