// Colours for lines. Each has a contrast of more than 3:1 to both the light and the dark background.
export const grey = '#74839e'
export const red = '#cf3d3d'
export const colors = [
  '#3b7ff0',
  '#df6210',
  '#169a57',
  '#a05aec',
  '#e5478d',
  '#0e94a9',
  '#ad8100',
  grey,
  red,
  '#a9704f',
] as const
export const colorOf = (index: number): string => colors[index % colors.length]!

/** A strong line is thicker, and comes first in the tooltip. */
export type LineStyle = Readonly<{ color: string; isDashed?: boolean; isStrong?: boolean }>
