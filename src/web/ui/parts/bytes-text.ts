// Formats the sizes of files and of memory.

/** Uses decimal units: 1 KB is 1000 bytes. */
export function bytesText(bytes: number): string {
  const units = ['B', 'KB', 'MB', 'GB', 'TB', 'PB']
  let value = bytes
  let unitIndex = 0
  while (value >= 1000 && unitIndex < units.length - 1) {
    value = value / 1000
    unitIndex = unitIndex + 1
  }
  const needsDecimal = value < 10 && unitIndex > 0
  return `${needsDecimal ? value.toFixed(1) : Math.round(value)} ${units[unitIndex]!}`
}
