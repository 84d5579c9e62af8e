// Colours for lines. Each has a contrast of more than 3:1 to both the light and the dark background.
export const colors = [
  '#3b7ff0',
  '#df6210',
  '#169a57',
  '#a05aec',
  '#e5478d',
  '#0e94a9',
  '#ad8100',
  '#74839e',
  '#cf3d3d',
  '#a9704f',
] as const
export const colorOf = (index: number): string => colors[index % colors.length]!

export const grey = colors[7]
export const red = colors[8]

/** A strong line is thicker, and comes first in the tooltip. */
export type LineStyle = Readonly<{ color: string; isDashed?: boolean; isStrong?: boolean }>
