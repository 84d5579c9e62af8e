// The flags of a systemd service in a hive: which of them all nodes share, and how they are written to the service's
// environment file. `words` are unparsed command-line arguments, such as `--cluster.name=a`.
import { hostname } from 'node:os'
import { PromhiveError } from '../../core/base/errors.ts'
import { serviceSecretFile } from '../../config/init-layout.ts'
import { parseServeFlags, type ServeFlags } from '../../config/serve-flags.ts'
import { isWildcard, printAddress, splitHostPort } from '../../core/model/net/address.ts'
import { isLoopback } from '../init/loopback.ts'
import { argumentsText } from '../init/systemd-words.ts'
import { dataDirectory, flagsFile } from '../init/setup.ts'

/** The options of `join` and `cluster invite` that describe this node. */
export type NodeChoices = Readonly<Partial<Record<`cluster.${'name' | 'zone' | 'address' | 'listenAddress'}`, string>>>

/** Flags that a new node must not inherit from a member. */
const perMachineFlag =
  /^--(cluster\.(init|join|name|zone|address|listen-address|secret-file)|storage\.tsdb\.path|alertmanager\.(storage\.path|cluster\.advertise-address))(=|$)/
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

/** Turns `--name value` into `--name=value`. */
export function joinedWords(words: readonly string[]): string[] {
  const joined: string[] = []
  for (const word of words) joined.push(word.startsWith('-') ? word : `${joined.pop()}=${word}`)
  return joined
}

/** The flags that all nodes should have, each as one word. */
export const sharedWords = (words: readonly string[]): string[] =>
  joinedWords(words).filter((word) => !perMachineFlag.test(word))

export function webPortsOf(flags: ServeFlags): number[] {
  const ofAlertmanager = flags['alertmanager.config.file'] === '' ? [] : flags['alertmanager.web.listen-address']
  const addresses = [...flags['web.listen-address'], ...ofAlertmanager, ...flags['pushgateway.web.listen-address']]
  return addresses.map((address) => Number(splitHostPort(address).port)).filter((port) => port > 0)
}

/**
 * Adapts a member's flags for a new machine: `host` replaces the member's own host in listen addresses and URLs.
 * @param memberHosts the names and addresses of the hive's machines.
 */
export function inheritedWords(words: readonly string[], host: string, memberHosts: readonly string[] = []): string[] {
  const flags = flagsOf(words)

  const ownAddress = (address: string): string => {
    const { host: before, port } = splitHostPort(address)
    return isWildcard(before) || isLoopback(address) ? address : printAddress({ host, port })
  }

  // Gives a URL that names a member directly the new machine's host. Other URLs stay
  const ownUrl = (text: string): string => {
    const [, address = '', path = ''] = /^http:\/\/([^/]+:\d+)(.*)$/.exec(text) ?? []
    const { host: before, port } = splitHostPort(address)
    // The host is a member's name, with or without a domain after it
    const namesMember = memberHosts.some((name) => `${before}.`.startsWith(`${name}.`))
    // The URL stays if it has another port, which must be a proxy's. It also stays with HTTPS or an access file,
    // because certificates and single sign-on are tied to the old name
    const isDirect = webPortsOf(flags).includes(Number(port)) && flags['web.access.file'] === ''
    return namesMember && isDirect ? `http://${ownAddress(address)}${path}` : text
  }

  const moved = sharedWords(words).map((word) =>
    word.replace(/(?<=^--[\w.]*listen-address=).+/, ownAddress).replace(/(?<=^--[\w.]*external-url=).+/, ownUrl),
  )
  return [`--storage.tsdb.path=${dataDirectory}`, ...moved]
}

/** Replaces $ARGS in the text of the file, and keeps its comments and other variables. */
export function withArguments(text: string, words: readonly string[]): string {
  // The last assignment is the one that counts
  const { index, 0: old } = Array.from(text.matchAll(argsAssignment)).at(-1)!
  return text.slice(0, index) + argumentsText(words) + text.slice(index + old.length)
}
