// Compares version numbers such as 2.10.4.

export const isOlderVersion = (version: string, other: string): boolean =>
  version.localeCompare(other, 'en', { numeric: true }) < 0
