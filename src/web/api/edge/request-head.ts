// Rewrites the head of a request that Go's server accepts and Node's parser rejects: lines that end with LF alone,
// unencoded UTF-8 in the URL, or a repeated Content-Length. The result goes through the strict parser again.
// The head is the request line and the headers. Strings in this file are Latin-1: one character for each byte.

export const requestLine = /^[A-Z]+ [^ \r\n]+ HTTP\/1\.[01]\r?\n/

export class RequestHead {
  #text = ''
  /** The last characters, because the empty line may be split between packets. */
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

    const end = this.#text.length - recent.length + emptyLine.index + emptyLine[0].length
    const head = strictForm(this.#text.slice(0, end))
    return head === null ? 'invalid' : Buffer.from(head + this.#text.slice(end), 'latin1')
  }
}

/**
 * Returns the head as valid HTTP, or null if it cannot be repaired. It gets `Connection: close`, so that bytes after
 * the request can't be interpreted as another request.
 */
function strictForm(head: string): string | null {
  if (!requestLine.test(head) || /\r(?!\n)/.test(head)) return null

  const [first, ...headers] = head.split(/\r?\n/).filter((line) => line !== '')
  const encoded = first!.replace(/[\x80-\xff]/g, (byte) => `%${byte.charCodeAt(0).toString(16).toUpperCase()}`)

  // Only identical Content-Length headers are removed. Conflicting ones stay, so that the parser rejects the request
  const lengthAt = headers.findIndex((line) => /^content-length:/i.test(line))
  const length = headers[lengthAt]?.toLowerCase()
  const kept = headers.filter(
    (line, i) => !/^connection[ \t]*:/i.test(line) && (i === lengthAt || line.toLowerCase() !== length),
  )

  return `${[encoded, ...kept, 'Connection: close'].join('\r\n')}\r\n\r\n`
}
