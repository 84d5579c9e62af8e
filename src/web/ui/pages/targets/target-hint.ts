// Recognizes two common mistakes from a failed scrape: a web site as a target, and a machine without the port of its
// exporter.

/** `command` checks the address and adds it in the right way. */
export type TargetHint = Readonly<{ text: string; command: string }>

/** With `fallback_scrape_protocol`, the type is ignored, and the parser fails at the first tag. */
const html = /Content-Type "(text\/html|application\/xhtml)|expected a valid start token.*"\s*</i
const noExporter = /connection refused|no route to host|deadline exceeded|timeout/i

export function targetHint(scrapeUrl: string, lastError: string): TargetHint | null {
  // Addresses come from discovery, and users paste the command into a shell. So only plain ones get a hint
  const address = /^(https?):\/\/(\w[\w.-]*|\[[\da-f:.]+\])(:\d+)?(?:[/?]|$)/i.exec(scrapeUrl)
  if (address === null) return null
  const [, scheme, host = '', port = ''] = address
  // An IPv6 address is quoted, because a shell would interpret its brackets
  const add = (target: string): string => `promhive add ${host.startsWith('[') ? `'${target}'` : target}`
  const noPort = `The address has no port, so port ${scheme === 'https' ? 443 : 80} is used. A node exporter listens on ${host}:9100.`
  // Most web sites have no page /metrics
  const found = html.test(lastError)
    ? 'This is a web page, not metrics.'
    : lastError.includes('status 404')
      ? 'This path has no metrics.'
      : ''
  if (found !== '')
    return {
      text: `${found} ${port === '' ? noPort : 'For an exporter, check metrics_path.'} To watch a web site, remove this target and run`,
      command: add(`${scheme}://${host}${port}/`),
    }
  return port === '' && noExporter.test(lastError)
    ? { text: `${noPort} Add the port, or remove this target and run`, command: add(host) }
    : null
}
