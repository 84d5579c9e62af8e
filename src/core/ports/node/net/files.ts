// Reads credentials from files when they are used, so that a renewed secret or certificate is used for the next
// request. A file is read again only if its stat has changed, which takes a few microseconds to check.
import * as fs from 'node:fs'
import { PromhiveError } from '../../../base/errors.ts'
import { decodeText } from '../../../base/text-file.ts'
import { byteText, type Secrets } from '../../http-request.ts'

/** A byte-order mark (UTF-8, UTF-16), which editors and shells on Windows add. It does not belong to the secret. */
const marked = /^(?:\xef\xbb\xbf|\xff\xfe|\xfe\xff)/
const blanksAround = /^[\t-\r ]+|[\t-\r ]+$/g

export class CredentialFiles implements Secrets {
  readonly #known = new Map<string, { stamp: string; text: string }>()

  /**
   * The bytes of a file as characters, without surrounding white space and byte-order mark.
   * @param purpose name of the secret, such as `authorization credentials`. The error is
   *   `unable to read <purpose>: unable to read file <path>: <why>`.
   * @throws PromhiveError CONFIG_INVALID
   */
  read(path: string, purpose: string): string {
    const stamp = this.stamp(path)
    const known = this.#known.get(path)
    if (stamp !== '' && known?.stamp === stamp) return known.text
    try {
      const bytes = fs.readFileSync(path)
      const raw = bytes.toString('latin1')
      const text = (marked.test(raw) ? byteText(decodeText(bytes)) : raw).replace(blanksAround, '')
      this.#known.set(path, { stamp, text })
      return text
    } catch (thrown) {
      this.#known.delete(path)
      const why = /^E[A-Z0-9]+: ([^,]+)/.exec((thrown as Error).message)?.[1] ?? String(thrown)
      throw new PromhiveError(
        'CONFIG_INVALID',
        `unable to read ${purpose}: unable to read file ${path}: ${why}`,
        { path },
        thrown,
      )
    }
  }

  /** The text if it is given, otherwise the content of the file, or ''. Always as bytes. */
  secret(text: string, path: string, purpose: string): string {
    return text !== '' || path === '' ? byteText(text) : this.read(path, purpose)
  }

  /** A text that changes whenever the file does; '' if the file is missing. */
  stamp(path: string): string {
    const stat = fs.statSync(path, { throwIfNoEntry: false })
    return stat === undefined ? '' : `${stat.ino} ${stat.size} ${stat.mtimeMs} ${stat.ctimeMs}`
  }
}
