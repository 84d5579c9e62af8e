// Rewrites the head of a request that Go's server accepts and Node's parser rejects: lines that end with LF alone,
// unencoded UTF-8 in the URL, or a repeated Content-Length. The result goes through the strict parser again.
// The head is the request line and the headers. Strings in this file are Latin-1: one character for each byte.

export const requestLine = /^[A-Z]+ [^ \r\n]+ HTTP\/1\.[01]\r?\n/

export class RequestHead {
  #text = ''
  /** The last two characters, because the empty line may be split between packets. */
  #tail = ''

  get length(): number {
    return this.#text.length
  }

  /** Once the head is complete, returns it in its strict form, followed by the bytes after it. */
  add(packet: Buffer): Buffer | 'incomplete' | 'invalid' {
    const added = packet.toString('latin1')
    const recent = this.#tail + added
    this.#text += added
    this.#tail = recent.slice(-2)

    const emptyLine = /\n\r?\n/.exec(recent)
    if (emptyLine === null) return 'incomplete'

    const recentOffset = this.#text.length - recent.length
    const headEnd = recentOffset + emptyLine.index + emptyLine[0].length
    const head = strictForm(this.#text.slice(0, headEnd))
    return head === null ? 'invalid' : Buffer.from(head + this.#text.slice(headEnd), 'latin1')
  }
}

/**
 * Returns the head as valid HTTP, or null if it cannot be repaired. It gets `Connection: close`, so that bytes after
 * the request can't be interpreted as another request.
 */
function strictForm(head: string): string | null {
  const hasLoneCarriageReturn = /\r(?!\n)/.test(head)
  if (!requestLine.test(head) || hasLoneCarriageReturn) return null

  const [firstLine, ...headers] = head.split(/\r?\n/).filter((line) => line !== '')
  const encodedFirstLine = firstLine!.replace(
    /[\x80-\xff]/g,
    (byte) => `%${byte.charCodeAt(0).toString(16).toUpperCase()}`,
  )

  // Only identical Content-Length headers are removed. Conflicting ones stay, so that the parser rejects the request
  const firstLengthIndex = headers.findIndex((line) => /^content-length:/i.test(line))
  const firstLengthHeader = headers[firstLengthIndex]?.toLowerCase()
  const remainingHeaders = headers.filter((line, i) => {
    const isRepeatedLength = i !== firstLengthIndex && line.toLowerCase() === firstLengthHeader
    const isConnectionHeader = /^connection[ \t]*:/i.test(line)
    return !isRepeatedLength && !isConnectionHeader
  })

  const lines = [encodedFirstLine, ...remainingHeaders, 'Connection: close']
  return `${lines.join('\r\n')}\r\n\r\n`
}
