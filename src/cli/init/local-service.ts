// Finds the server that `promhive init` has set up in the current directory, or as the service of this machine, so that
// tools need neither its URL nor its password. Both follow from its current flags. Those of the service are in a
// systemd environment file (`flagsFile`) as ARGS="--flag=value …". This module also reads and writes that syntax.
import { readText, type ConfigFiles } from '../../config/config-files.ts'
import { isOfThisMachine, reachable } from './addresses.ts'
import { decodeEnvironmentFile, type EnvironmentFile } from './environment-file.ts'
import { flagsFile, serviceDirectory } from './setup.ts'
import { flagsIn, isOfOtherUser, startFile } from './start-file.ts'

type Files = Pick<ConfigFiles, 'readFile'>
/** The prefix of a listener's flags. */
type Part = '' | 'alertmanager.'
type Listener = Readonly<{ url: string; httpConfigFile: string }>
/** `words` are its flags, `directory` has its login for tools, and `uid` returns the user that it runs as. */
type LocalServer = Readonly<{ words: readonly string[]; directory: string; uid: () => string | undefined }>

/** A line to append to the message about a response with this status, or ''. */
export const loginAdvice = (status: number): string =>
  status !== 401
    ? ''
    : '\nThe server needs a login: give --http.config.file, or use sudo for the service on this machine.'

/** Empty if the file does not exist, or if this user may not read it. */
export function readEnvironmentFile(path: string, files: Files): EnvironmentFile {
  try {
    return decodeEnvironmentFile(files.readFile(path))
  } catch {
    return { variables: new Map(), mistakes: [] }
  }
}

/** The variables in the file with the flags. `serviceEnvironment` also has those from elsewhere. */
export const serviceVariables = (files: Files): ReadonlyMap<string, string> =>
  readEnvironmentFile(flagsFile, files).variables

/** The words of $ARGS. Null if there is no service, or if this user may not read its flags. */
export function serviceArguments(files: Files): string[] | null {
  const value = serviceVariables(files).get('ARGS')
  return value === undefined ? null : splitWords(value)
}

export function splitWords(value: string): string[] {
  // A word ends at white space that is neither quoted nor escaped
  return Array.from(value.matchAll(/(?:\\.|"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|\S)+/g), ([word]) => unquoted(word))
}

/** Where systemd splits a variable into words, a backslash escapes the next character, even within single quotes. */
function unquoted(word: string): string {
  const withoutQuotes = word.replace(/(\\.)|(["'])((?:\\.|[^\\])*?)\2/g, '$1$3')
  return withoutQuotes.replace(/\\(.)/g, '$1')
}

// systemd removes backslashes twice: when it reads the file, and when it splits $ARGS into words
export const inFile = (text: string): string => text.replace(/["\\`$]/g, '\\$&')
const inVariable = (word: string): string => word.replace(/[\s"'\\]/g, '\\$&')

/** The assignment from which `serviceArguments` reads these words. */
export const argumentsText = (words: readonly string[]): string =>
  `ARGS="${words.map((word) => inFile(inVariable(word))).join(' \\\n  ')}"`

/** The flags of `promhive start` in the current directory. Null if there are none, or they are another user's. */
export function directoryArguments(files: Files): string[] | null {
  const text = readText(startFile, files, [])
  return text === null || isOfOtherUser(startFile) ? null : flagsIn(text)
}

function serviceOf(files: Files): LocalServer | null {
  const words = serviceArguments(files)
  const uid = (): string | undefined => /^promhive:[^:]*:(\d+)/m.exec(readText('/etc/passwd', files, []) ?? '')?.[1]
  return words && { words, directory: serviceDirectory, uid }
}

/** The server of the current directory comes before the service. */
function localServers(files: Files): LocalServer[] {
  const words = directoryArguments(files)
  const ofDirectory = words && { words, directory: '.', uid: () => process.getuid?.().toString() }
  return [ofDirectory, serviceOf(files)].filter((server) => server !== null)
}

/** How to reach the local server or its Alertmanager; null if there is none. */
export function localListener(part: Part, files: Files): Listener | null {
  return localServers(files).flatMap((server) => listenerOf(server, part, files) ?? [])[0] ?? null
}

/**
 * Null if the flags do not show that part. `httpConfigFile` is '' unless the server listens, has users, and this user
 * may read the password.
 */
function listenerOf(server: LocalServer, part: Part, files: Files): Listener | null {
  // Splits `--name=value`, so that each value is the word after its flag
  const words = server.words.flatMap((word) => word.split(/=(.*)/, 2))
  const flag = (name: string): string | undefined => words.find((_, i) => words[i - 1] === `--${part}${name}`)
  if (flag('config.file') === undefined) return null

  const webFile = flag('web.config.file')
  const webConfig = webFile === undefined ? '' : (readText(webFile, files, []) ?? '')
  const scheme = /^tls_server_config/m.test(webConfig) ? 'https' : 'http'
  const address = reachable(flag('web.listen-address') ?? (part === '' ? ':9090' : ':9093'))
  // The directory may be a copy from elsewhere, which must not lead a tool and its login to another machine
  if (server.directory !== serviceDirectory && !isOfThisMachine(address)) return null

  const prefix = flag('web.route-prefix') ?? URL.parse(flag('web.external-url') ?? '')?.pathname ?? ''

  const clientFile = `${server.directory}/client.yml`
  const isReadable = [clientFile, `${server.directory}/promhive.password`].every((path) => readText(path, files, []))
  const hasLogin = webConfig !== '' && isReadable && ownsPort(server, Number(address.split(':').at(-1)), files)
  return {
    url: [`${scheme}://${address}`, ...prefix.split('/').filter(Boolean)].join('/'),
    httpConfigFile: hasLogin ? clientFile : '',
  }
}

/** Whether the server's user listens on this port. While the server is stopped, another program may do so. */
function ownsPort(server: LocalServer, port: number, files: Files): boolean {
  const uid = server.uid()
  const sockets = ['tcp', 'tcp6'].flatMap((name) => (readText(`/proc/net/${name}`, files, []) ?? '').split('\n'))

  const listening = '0A'
  // The columns have the local address as hexadecimal IP:PORT, the socket's state, and the user id of its owner
  return sockets
    .map((line) => line.trim().split(/ +/))
    .some(
      ([, local = '', , state, , , , owner]) =>
        state === listening && owner === uid && parseInt(local.slice(-4), 16) === port,
    )
}

/** The default of `--url`. */
export const defaultUrl = (files: Files): string => localListener('', files)?.url ?? 'http://localhost:9090'

/** Adds the login of a local server to a URL that leads to that server. No other server gets it. */
export function withServiceLogin(url: string, files: Files): Listener {
  // `localhost` may also mean ::1, where another program can have the same port
  const ipv4Url = url.replace(/(?<=^https?:\/\/)localhost:/, '127.0.0.1:')
  const listeners = localServers(files).flatMap((server) =>
    (['', 'alertmanager.'] as const).flatMap((part) => listenerOf(server, part, files) ?? []),
  )
  // The service may have taken over the port of the directory's server
  const { withLogin = [], withoutLogin = [] } = Object.groupBy(listeners, ({ httpConfigFile }) =>
    httpConfigFile === '' ? 'withoutLogin' : 'withLogin',
  )
  for (const listener of [...withLogin, ...withoutLogin]) {
    const matchingUrl = [url, ipv4Url].find((one) => `${one}/`.startsWith(`${listener.url}/`))
    // With TLS, the certificate identifies the server, and must be checked against the given name
    if (matchingUrl) return { ...listener, url: url.startsWith('https:') ? url : matchingUrl }
  }
  return { url, httpConfigFile: '' }
}
