// The passwords of --cluster.password-file, which the nodes of a hive on external NATS demand from each other.
//
// The secret in the hive's table never changes, so whoever has once read NATS knows it. Renewing it there would not
// help, because a node cannot tell when that reader has lost access. A password never passes through JetStream.
//
// Two nodes work together if they have a password in common, so passwords can be changed one node at a time:
//
//   none ──▶ new, none ──▶ new                  old ──▶ old, new ──▶ new
import { createHmac, timingSafeEqual } from 'node:crypto'
import type { ClusterTable } from '../../../protocols/bus/cluster-table.ts'
import { allSupport } from '../../../protocols/bus/protocol.ts'
import { utf8Bytes } from '../../core/base/bytes.ts'
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import { decodeText } from '../../core/base/text-file.ts'

/** Stands for a node without a password. */
const none = ''

const derive = (password: string, purpose: string): string =>
  createHmac('sha256', password).update(purpose).digest('hex')

export function isSameSecret(a: string, b: string): boolean {
  const bytesOfA = utf8Bytes(a)
  const bytesOfB = utf8Bytes(b)
  return bytesOfA.length === bytesOfB.length && timingSafeEqual(bytesOfA, bytesOfB)
}

export class NodePasswords {
  /** What this node sends. Unlike the passwords, it does not open NATS. */
  readonly header: string
  readonly #passwords: readonly string[]
  readonly #proofs: readonly string[]

  /** @param passwords '' among them, or an empty list, admits nodes without a password. */
  constructor(passwords: readonly string[]) {
    this.#passwords = passwords.length === 0 ? [none] : passwords
    this.#proofs = passwords.filter((password) => password !== none).map((password) => derive(password, 'peers'))
    this.header = this.#proofs.join()
  }

  /** Whether a request with this `header` is from a node that has one of the passwords. */
  admits(header: string, table: ClusterTable): boolean {
    if (this.#accepted(table).includes(none)) return true
    return header.split(',').some((given) => this.#proofs.some((proof) => isSameSecret(given, proof)))
  }

  /** The secrets that sign the cookies of sessions: the first signs, and all are accepted. */
  sessionSecrets(table: ClusterTable): string[] {
    return this.#accepted(table).map((password) =>
      password === none ? table.secret : derive(password, `sessions ${table.secret}`),
    )
  }

  #accepted(table: ClusterTable): readonly string[] {
    return allSupport(table, 'passwords') ? this.#passwords : [none, ...this.#passwords]
  }
}

/** @throws PromhiveError CONFIG_INVALID if a file cannot be read, or is empty. */
export function readNodePasswords(paths: readonly string[], readFile: (path: string) => Uint8Array): NodePasswords {
  const read = (path: string): string => {
    try {
      const password = decodeText(readFile(path)).trim()
      if (password === none) throw new Error('it holds no password')
      return password
    } catch (thrown) {
      const message = `cannot read a password from ${path}: ${messageOf(thrown)}`
      throw new PromhiveError('CONFIG_INVALID', message, { path }, thrown)
    }
  }
  return new NodePasswords(paths.map((path) => (path === '' ? none : read(path))))
}
