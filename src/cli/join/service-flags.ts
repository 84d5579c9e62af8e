// The flags of a systemd service in a hive: which of them all nodes share, and how they are written to the service's
// environment file. `words` are unparsed command-line arguments, such as `--cluster.name=a`.
import { hostname } from 'node:os'
import { PromhiveError } from '../../base/errors.ts'
import { serviceSecretFile } from '../../config/init-layout.ts'
import { parseServeFlags, type ServeFlags } from '../../config/serve-flags.ts'
import { isWildcard, printAddress, splitHostPort } from '../../model/net/address.ts'
import { isLoopback } from '../init/addresses.ts'
import { argumentsText } from '../init/local-service.ts'
import { dataDirectory, flagsFile } from '../init/setup.ts'

/** The options of `join` and `cluster invite` that describe this node. */
export type NodeChoices = Readonly<Partial<Record<`cluster.${'name' | 'zone' | 'address' | 'listenAddress'}`, string>>>

/** Flags that a new node must not inherit from a member. */
const perMachineFlag =
  /^--(cluster\.(init|join|name|zone|address|listen-address|secret-file)|storage\.tsdb\.path|alertmanager\.storage\.path)(=|$)/
/** `ARGS=` with a double-quoted, single-quoted or bare value, which may span lines. */
const argsAssignment = /^[ \t]*ARGS *= *(?:"(?:\\[^]|[^"\\])*"|'[^']*'|(?:\\\r?\n|.)*)/gm

export function flagsOf(words: readonly string[]): ServeFlags {
  const parsed = parseServeFlags(words, { program: 'promhive serve', version: '' })
  if (parsed.kind === 'flags') return parsed.flags
  throw new PromhiveError(
    'CONFIG_INVALID',
    `cannot use ${flagsFile}: ${parsed.kind === 'problem' ? parsed.message : parsed.text}`,
  )
}

/** The flags that make a service a node. */
export function nodeWords(choices: NodeChoices): string[] {
  const values = {
    'secret-file': serviceSecretFile,
    // With a listen address, the default name may include the port. A machine has one service, so its host name is
    // enough
    name: choices['cluster.name'] ?? (choices['cluster.listenAddress'] && hostname()),
    zone: choices['cluster.zone'],
    address: choices['cluster.address'],
    'listen-address': choices['cluster.listenAddress'],
  }
  return Object.entries(values).flatMap(([name, value]) => (value === undefined ? [] : `--cluster.${name}=${value}`))
}

/** The flags that all nodes should have, each as one word. */
export function sharedWords(words: readonly string[]): string[] {
  // Turns `--name value` into `--name=value`
  const joined: string[] = []
  for (const word of words) joined.push(word.startsWith('-') ? word : `${joined.pop()}=${word}`)
  return joined.filter((word) => !perMachineFlag.test(word))
}

/** A member's flags for a new machine. Where the member listens on its own address, the new one listens on `host`. */
export function inheritedWords(words: readonly string[], host: string): string[] {
  const moved = sharedWords(words).map((word) => {
    const [, flag, address = ''] = /^(--[\w.]*listen-address)=(.+)$/.exec(word) ?? []
    // Other flags have no address here. The empty host counts as a wildcard, so they stay unchanged
    const { host: before, port } = splitHostPort(address)
    return isWildcard(before) || isLoopback(address) ? word : `${flag}=${printAddress({ host, port })}`
  })
  return [`--storage.tsdb.path=${dataDirectory}`, ...moved]
}

/** Replaces $ARGS in the text of the file, and keeps its comments and other variables. */
export function withArguments(text: string, words: readonly string[]): string {
  const { index, 0: old } = Array.from(text.matchAll(argsAssignment)).at(-1)!
  return text.slice(0, index) + argumentsText(words) + text.slice(index + old.length)
}
