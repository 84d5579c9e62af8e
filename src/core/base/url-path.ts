/** Path of a URL without a trailing slash: '' for the root. */
export function pathOf(url: string): string {
  // Skips `scheme://host`, and captures what precedes the query or fragment
  const [, path = ''] = /^[a-z][a-z0-9+.-]*:\/\/[^/?#]*([^?#]*)/i.exec(url) ?? []
  return path.replace(/\/+$/, '')
}
