// Colours for lines. Each has a contrast of more than 3:1 to both the light and the dark background.
export const colors = [
  '#4478dc',
  '#c8602f',
  '#2f8c5a',
  '#9262c6',
  '#a67e1a',
  '#1f8a99',
  '#cc4a80',
  '#748425',
  '#94715a',
  '#64799a',
] as const
export const colorOf = (index: number): string => colors[index % colors.length]!
