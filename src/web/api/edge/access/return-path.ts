// The page to which a browser returns after a login. Anybody can put it into a link, so it must not lead elsewhere.

/** A path with its query: one slash, and then only visible ASCII. Browsers take a backslash for a slash. */
const pathPattern = /^\/(?![/\\])[!-~]*$/
/** Stands for the URL of the server. */
const baseUrl = 'http://server/prefix'

/** `to` if it is a path with its query below the server's URL; otherwise `/`. */
export function returnPathOf(to: string): string {
  // Dot segments could lead to another application behind the same proxy
  const isBelow = pathPattern.test(to) && URL.parse(baseUrl + to)?.href.startsWith(`${baseUrl}/`) === true
  return isBelow ? to : '/'
}
