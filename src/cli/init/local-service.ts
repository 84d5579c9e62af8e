// Finds the server that `promhive init` has set up in the current directory, or as the service of this machine, so that
// tools need neither its URL nor its password. Both follow from the server's current flags.
import { readText, type ConfigFiles } from '../../config/config-files.ts'
import type { ConfigProblem } from '../../core/schema/problem.ts'
import { findFlagValue } from '../../config/flag-parser.ts'
import { inheritedFlags } from '../../config/inherited-flags.ts'
import { parseYaml } from '../../core/yaml/tree.ts'
import { isOfThisMachine, reachableAddress } from './addresses.ts'
import { listensOnPort } from './port-owner.ts'
import { serviceArguments } from './service-arguments.ts'
import { migrationDropInFile, serviceDirectory } from './setup.ts'
import { flagName, flagsIn, isOfOtherUser, startFile } from './start-file.ts'

type Files = Pick<ConfigFiles, 'readFile'>

/** Null if the file cannot be read. */
function tryReadText(path: string, files: Files): string | null {
  const ignoredProblems: ConfigProblem[] = []
  return readText(path, files, ignoredProblems)
}

type LocalServer = Readonly<{
  flags: readonly string[]
  /** The directory with the server's files, which include the login for tools. */
  directory: string
  /** The user that the server runs as; null if that is unknown. */
  uid: number | null
}>

/** `loginFile` is an HTTP client configuration; null if the server needs none, or if it must not be sent. */
type Listener = Readonly<{ url: string; loginFile: string | null }>

/** The parts of a server that have their own listener. */
const parts = {
  prometheus: { flagPrefix: '', defaultAddress: ':9090' },
  alertmanager: { flagPrefix: 'alertmanager.', defaultAddress: ':9093' },
} as const
type Part = (typeof parts)[keyof typeof parts]

/** The URL of a part of the local server; null if there is no such server, or if it lacks the part. */
export function localUrl(part: keyof typeof parts, files: Files): string | null {
  const [listener] = localListeners([parts[part]], files)
  return listener?.url ?? null
}

/** The URL at which programs on this machine reach a server with these flags. */
export function listenerUrl(flags: readonly string[], files: Files): string {
  return describeListener(flags, parts.prometheus, files).url
}

/** The default of `--url`. */
export const defaultUrl = (files: Files): string => localUrl('prometheus', files) ?? 'http://localhost:9090'

/**
 * Adds the login of a local server to a URL that leads to that server. No other server gets it.
 * @returns `httpConfigFile` as for --http.config.file, where '' means none.
 */
export function withServiceLogin(url: string, files: Files): Readonly<{ url: string; httpConfigFile: string }> {
  // `localhost` may also mean ::1, where another program can have the same port
  const ipv4Url = url.replace(/(?<=^https?:\/\/)localhost:/, '127.0.0.1:')

  // Two servers may name the same port. Only the one that listens there has a login, so try listeners with one first
  const listeners = localListeners(Object.values(parts), files)
  const withLogin = listeners.filter(({ loginFile }) => loginFile !== null)
  const withoutLogin = listeners.filter(({ loginFile }) => loginFile === null)
  for (const listener of [...withLogin, ...withoutLogin]) {
    const matchingUrl = [url, ipv4Url].find((candidate) => `${candidate}/`.startsWith(`${listener.url}/`))
    if (matchingUrl === undefined) continue
    // With TLS, the certificate identifies the server, and must be checked against the given name
    return { url: url.startsWith('https:') ? url : matchingUrl, httpConfigFile: listener.loginFile ?? '' }
  }
  return { url, httpConfigFile: '' }
}

/** The user id of this machine's service, if the URL leads to that; otherwise null. */
export function serviceUidAt(url: string, files: Files): number | null {
  const service = serviceServer(files)
  return service !== null && findListener(service, parts.prometheus, files)?.url === url ? service.uid : null
}

/** A line to append to the message about a response with this status, or ''. */
export const loginAdvice = (status: number): string =>
  status !== 401
    ? ''
    : '\nThe server needs a login: give --http.config.file, or use sudo for the service on this machine.'

/** The flags of `promhive start` in the current directory. Null if there are none, or they are another user's. */
export function directoryArguments(files: Files): string[] | null {
  const text = tryReadText(startFile, files)
  return text === null || isOfOtherUser(startFile) ? null : flagsIn(text)
}

/** The listeners of the current directory's server come before those of the service. */
function localListeners(wantedParts: readonly Part[], files: Files): Listener[] {
  const servers = [directoryServer(files), serviceServer(files)].filter((server) => server !== null)
  return servers.flatMap((server) => wantedParts.flatMap((part) => findListener(server, part, files) ?? []))
}

function directoryServer(files: Files): LocalServer | null {
  const flags = directoryArguments(files)
  return flags && { flags, directory: '.', uid: process.getuid?.() ?? null }
}

function serviceServer(files: Files): LocalServer | null {
  const flags = serviceArguments(files)
  return flags && { flags, directory: serviceDirectory, uid: serviceUid(files) }
}

/** The service runs as the user `promhive`, or after a migration as the user of the old Prometheus. */
function serviceUid(files: Files): number | null {
  const find = (pattern: RegExp, path: string): string | undefined => pattern.exec(tryReadText(path, files) ?? '')?.[1]
  // A line of /etc/passwd begins with name:password:uid
  const uid = find(/^User=(\d+)$/m, migrationDropInFile) ?? find(/^promhive:[^:]*:(\d+)/m, '/etc/passwd')
  return uid === undefined ? null : Number(uid)
}

/** Null if the server's flags do not turn this part on. */
function findListener(server: LocalServer, part: Part, files: Files): Listener | null {
  if (findFlagValue(server.flags, `${part.flagPrefix}config.file`) === undefined) return null

  const { url, address, hasWebConfig } = describeListener(server.flags, part, files)
  // The directory may be a copy from elsewhere, which must not lead a tool and its login to another machine
  if (server.directory !== serviceDirectory && !isOfThisMachine(address)) return null

  // Without a web configuration, the server has no users
  return { url, loginFile: hasWebConfig ? usableLoginFile(server, address, files) : null }
}

function describeListener(
  flags: readonly string[],
  { flagPrefix, defaultAddress }: Part,
  files: Files,
): Readonly<{ url: string; address: string; hasWebConfig: boolean }> {
  const inherited = flagPrefix === '' ? {} : inheritedByAlertmanager(flags)
  const flag = (name: string): string | undefined => findFlagValue(flags, flagPrefix + name) ?? inherited[name]
  const address = reachableAddress(flag('web.listen-address') ?? defaultAddress)

  const webFile = flag('web.config.file')
  const webConfig = webFile ? tryReadText(webFile, files) : null
  const scheme = webConfig && hasTlsSection(webConfig) ? 'https' : 'http'
  const externalPath = URL.parse(flag('web.external-url') ?? '')?.pathname ?? ''
  const pathSegments = (flag('web.route-prefix') ?? externalPath).split('/').filter(Boolean)
  return { url: [`${scheme}://${address}`, ...pathSegments].join('/'), address, hasWebConfig: Boolean(webConfig) }
}

/** The values that the Alertmanager takes from the server, by the names of its flags. Other flags may be invalid. */
function inheritedByAlertmanager(args: readonly string[]): Readonly<Record<string, string | undefined>> {
  const given = new Set(args.flatMap((word) => flagName(word) ?? []))
  const valueOf = (name: string): string => findFlagValue(args, name) ?? ''
  const inherited = inheritedFlags(
    {
      'web.listen-address': [valueOf('web.listen-address')],
      'web.config.file': valueOf('web.config.file'),
      'web.access.file': valueOf('web.access.file'),
      'web.access.except-separate-listeners': args.includes('--web.access.except-separate-listeners'),
      'alertmanager.config.file': valueOf('alertmanager.config.file'),
      'alertmanager.web.config.file': valueOf('alertmanager.web.config.file'),
      'pushgateway.web.listen-address': [],
    },
    given,
  )
  return {
    'web.listen-address': inherited['alertmanager.web.listen-address']?.[0],
    'web.config.file': inherited['alertmanager.web.config.file'],
  }
}

/** A file that does not parse may be in the middle of an edit, so any mention of the section counts. */
function hasTlsSection(webConfig: string): boolean {
  const section = 'tls_server_config'
  const { root, problems } = parseYaml(webConfig, 'web configuration')
  if (problems.length > 0) return webConfig.includes(section)
  return root.kind === 'map' && root.pairs.some(({ key }) => key.text === section)
}

/** Null unless this user may read the password, and the server itself listens at the address. */
function usableLoginFile({ directory, uid }: LocalServer, address: string, files: Files): string | null {
  const loginFile = `${directory}/client.yml`
  const isReadable = [loginFile, `${directory}/promhive.password`].every((path) => tryReadText(path, files))
  // While the server is stopped, another user's program may have its port, and must not get the password
  const port = Number(address.split(':').at(-1))
  return isReadable && uid !== null && listensOnPort(uid, port, files) ? loginFile : null
}
