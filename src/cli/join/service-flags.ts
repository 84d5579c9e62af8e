// The flags of a systemd service in a hive: which of them all nodes share, and how they are written to the service's
// environment file. `args` are unparsed command-line arguments, such as `--cluster.name=a`.
import { hostname } from 'node:os'
import { PromhiveError } from '../../core/base/errors.ts'
import { serviceSecretFile } from '../../config/init-layout.ts'
import { parseServeFlags, type ServeFlags } from '../../config/serve-flags.ts'
import { isLoopback, isWildcard, printAddress, splitHostPort } from '../../core/model/net/address.ts'
import { argumentsText } from '../init/systemd-words.ts'
import { dataDirectory, flagsFile } from '../init/setup.ts'

/** The options of `join` and `cluster invite` that describe this node. */
export type NodeChoices = Readonly<Partial<Record<`cluster.${'name' | 'zone' | 'address' | 'listenAddress'}`, string>>>

/** Flags that a new node must not inherit from a member. */
const perMachineFlags = new Set([
  '--cluster.init',
  '--cluster.join',
  '--cluster.name',
  '--cluster.zone',
  '--cluster.address',
  '--cluster.listen-address',
  '--cluster.secret-file',
  '--storage.tsdb.path',
  '--alertmanager.storage.path',
  '--alertmanager.cluster.advertise-address',
])

function isPerMachine(arg: string): boolean {
  const [flag] = arg.split('=')
  return perMachineFlags.has(flag!)
}

/** `ARGS=` with a double-quoted, single-quoted or bare value, which may span lines. */
const argsAssignment = /^[ \t]*ARGS *= *(?:"(?:\\[^]|[^"\\])*"|'[^']*'|(?:\\\r?\n|.)*)/gm

/** @param file is named in an error. */
export function parseServiceFlags(args: readonly string[], file = flagsFile): ServeFlags {
  const parsed = parseServeFlags(args, { program: 'promhive serve', version: '' })
  if (parsed.kind === 'flags') return parsed.flags
  throw new PromhiveError(
    'CONFIG_INVALID',
    `cannot use ${file}: ${parsed.kind === 'problem' ? parsed.message : parsed.text}`,
  )
}

/** The flags that make a service a node. */
export function nodeArgs(choices: NodeChoices): string[] {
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
export function joinFlagValues(args: readonly string[]): string[] {
  const joined: string[] = []
  for (const arg of args) {
    const isValue = !arg.startsWith('-')
    if (isValue) {
      const flag = joined.pop()
      joined.push(`${flag}=${arg}`)
    } else {
      joined.push(arg)
    }
  }
  return joined
}

/** The flags that all nodes should have, each as one argument. */
export const sharedArgs = (args: readonly string[]): string[] =>
  joinFlagValues(args).filter((arg) => !isPerMachine(arg))

export function webPortsOf(flags: ServeFlags): number[] {
  const alertmanagerAddresses = flags['alertmanager.config.file'] === '' ? [] : flags['alertmanager.web.listen-address']
  const addresses = [
    ...flags['web.listen-address'],
    ...alertmanagerAddresses,
    ...flags['pushgateway.web.listen-address'],
  ]
  return addresses.map((address) => Number(splitHostPort(address).port)).filter((port) => port > 0)
}

/**
 * Adapts a member's flags for a new machine: `host` replaces the member's own host in listen addresses and URLs.
 * @param memberHosts the names and addresses of the hive's machines.
 */
export function inheritedArgs(
  args: readonly string[],
  host: string,
  {
    memberHosts = [],
    hasSingleSignOn = false,
  }: Readonly<{ memberHosts?: readonly string[]; hasSingleSignOn?: boolean }> = {},
): string[] {
  const flags = parseServiceFlags(args)

  const adaptAddress = (address: string): string => {
    const { host: memberHost, port } = splitHostPort(address)
    return isWildcard(memberHost) || isLoopback(address) ? address : printAddress({ host, port })
  }

  // Gives a URL that names a member directly the new machine's host. Other URLs stay
  const adaptUrl = (text: string): string => {
    const [, address = '', path = ''] = /^http:\/\/([^/]+:\d+)(.*)$/.exec(text) ?? []
    const { host: urlHost, port } = splitHostPort(address)
    // The host is a member's name, with or without a domain after it
    const namesMember = memberHosts.some((name) => `${urlHost}.`.startsWith(`${name}.`))
    // The URL stays if it has another port, which must be a proxy's. It also stays with HTTPS or single sign-on,
    // because certificates and redirect URIs are tied to the old name
    const isDirect = webPortsOf(flags).includes(Number(port)) && !hasSingleSignOn
    return namesMember && isDirect ? `http://${adaptAddress(address)}${path}` : text
  }

  // These match the values of flags whose names end in `listen-address` and `external-url`
  const listenAddress = /(?<=^--[\w.]*listen-address=).+/
  const externalUrl = /(?<=^--[\w.]*external-url=).+/
  const adapted = sharedArgs(args).map((arg) => arg.replace(listenAddress, adaptAddress).replace(externalUrl, adaptUrl))
  return [`--storage.tsdb.path=${dataDirectory}`, ...adapted]
}

/** Replaces $ARGS in the text of the file, and keeps its comments and other variables. */
export function withArguments(text: string, args: readonly string[]): string {
  // The last assignment is the one that counts
  const assignment = Array.from(text.matchAll(argsAssignment)).at(-1)!
  const start = assignment.index
  const end = start + assignment[0].length
  return text.slice(0, start) + argumentsText(args) + text.slice(end)
}
