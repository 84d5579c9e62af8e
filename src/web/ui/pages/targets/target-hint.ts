// Recognizes two common mistakes from a failed scrape: a web site as a target, and a machine without the port of its
// exporter.

/** `command` checks the address and adds it in the right way. */
export type TargetHint = Readonly<{ text: string; command: string }>

/**
 * The errors about a response in HTML. Usually its content type is rejected. With `fallback_scrape_protocol`, the type
 * is ignored, and the parser fails at the first tag.
 */
const htmlError = /Content-Type "(text\/html|application\/xhtml)|expected a valid start token.*"\s*</i
const connectionError = /connection refused|no route to host|deadline exceeded|timeout/i
/** The scheme, the host name or IP address, and the port with its colon. */
const plainAddress = /^(https?):\/\/(\w[\w.-]*|\[[\da-f:.]+\])(:\d+)?(?:[/?]|$)/i

/** Why the target seems to be a web site; null if it does not. */
function webSiteSymptom(lastError: string): string | null {
  if (htmlError.test(lastError)) return 'This is a web page, not metrics.'
  // Most web sites have no page /metrics
  return lastError.includes('status 404') ? 'This path has no metrics.' : null
}

export function targetHint(scrapeUrl: string, lastError: string): TargetHint | null {
  // Addresses come from discovery, and users paste the command into a shell. So only plain ones get a hint
  const address = plainAddress.exec(scrapeUrl)
  if (address === null) return null

  const [, scheme, host = '', port = ''] = address
  // An IPv6 address is quoted, because a shell would interpret its brackets
  const addCommand = (target: string): string => `promhive add ${host.startsWith('[') ? `'${target}'` : target}`
  const usedPort = scheme === 'https' ? 443 : 80
  const noPortText = `The address has no port, so port ${usedPort} is used. A node exporter listens on ${host}:9100.`

  const symptom = webSiteSymptom(lastError)
  if (symptom !== null) {
    const advice = port === '' ? noPortText : 'For an exporter, check metrics_path.'
    return {
      text: `${symptom} ${advice} To watch a web site, remove this target and run`,
      command: addCommand(`${scheme}://${host}${port}/`),
    }
  }
  if (port === '' && connectionError.test(lastError))
    return { text: `${noPortText} Add the port, or remove this target and run`, command: addCommand(host) }
  return null
}
