// AWS' library for the profiles in ~/.aws. Its default chain is not used: that goes on to the instance's role when a
// profile fails, and reaches metadata services without the proxy and TLS settings of the section.
import { exec } from 'node:child_process'
import { fromIni } from '@aws-sdk/credential-provider-ini'
import { externalDataInterceptor, parseKnownFiles } from '@smithy/core/config'
import { buildQueryString, HttpResponse, type HttpRequest } from '@smithy/core/protocols'
import type { AwsProfile, AwsSession, SendLogin } from '../../clouds.ts'

type Identity = Readonly<{ accessKeyId: string; secretAccessKey: string; sessionToken?: string; expiration?: Date }>

/** As in AWS' SDK for Go. */
const programTimeoutMs = 60_000
const ssoKey = /^sso_(session|start_url|region|account_id|role_name)$/

export async function profileKeys(profile: AwsProfile): Promise<ReadonlyMap<string, string>> {
  const profiles = await parseKnownFiles(supplyFiles(profile))
  return new Map(Object.entries(profiles[escapeName(profile.name)] ?? {}) as [string, string][])
}

export async function logIn(profile: AwsProfile, send: SendLogin): Promise<AwsSession> {
  // If a profile has both, the library prefers `credential_process`, and AWS' SDK for Go prefers SSO
  const usesSso = (await profileKeys(profile)).keys().some((key) => ssoKey.test(key))
  const provider = fromIni({
    ...supplyFiles(usesSso ? withoutPrograms(profile) : profile),
    profile: escapeName(profile.name),
    // With `credential_source`, the library would go on to assume the role
    roleAssumer: async (source) => source,
    clientConfig: { requestHandler: { handle: (request: HttpRequest) => handle(request, send) }, maxAttempts: 1 },
  })
  return toSession(await provider())
}

function withoutPrograms({ config, credentials, ...profile }: AwsProfile): AwsProfile {
  const strip = (file: AwsProfile['config']): AwsProfile['config'] => ({
    ...file,
    text: file.text.replace(/^[ \t]*credential_process[ \t]*=.*/gim, ''),
  })
  return { ...profile, config: strip(config), credentials: strip(credentials) }
}

/**
 * Gives the library the texts that the caller has read, and returns the options that name them. By itself, it reads a
 * file only once, and takes one that is unreadable or in UTF-16 for an empty one.
 */
function supplyFiles({ config, credentials }: AwsProfile): Readonly<{ filepath: string; configFilepath: string }> {
  externalDataInterceptor.interceptFile(credentials.path, normalize(credentials.text))
  // The library would let one of these two sections replace the other
  const configText = normalize(config.text).replace(/^\[profile default\]/gm, '[default]')
  externalDataInterceptor.interceptFile(config.path, configText)
  return { filepath: credentials.path, configFilepath: config.path }
}

/** Rewrites what Prometheus accepts and the library does not: spaces in a header, capitals in keys, quoted values. */
function normalize(text: string): string {
  return text
    .replace(/\r\n?/g, '\n')
    .replace(/^[ \t]*\[(.*?)\].*/gm, (_, name: string) => `[${normalizeHeader(name)}]`)
    .replace(/^[ \t]*\w+(?=[ \t]*=)/gm, (key) => key.toLowerCase())
    .replace(/^([ \t]*\w+[ \t]*=[ \t]*)(["'])([^"'\n]*)\2(?=[ \t]*([#;].*)?$)/gm, '$1$3')
}

function normalizeHeader(header: string): string {
  const [, kind = '', name = ''] = /^(profile |sso-session )?(.*)/s.exec(header.trim().replace(/\s+/g, ' '))!
  return kind + (kind === 'sso-session ' ? name : escapeName(name))
}

/** The library ignores a profile whose name has other characters than these, such as a space or an umlaut. */
function escapeName(name: string): string {
  return name.replace(/[^\w@+.:/-]/gu, (character) => `%${character.codePointAt(0)!.toString(16)}%`)
}

/** Sends a request of the library's clients for SSO. */
async function handle(request: HttpRequest, send: SendLogin): Promise<{ response: HttpResponse }> {
  const { protocol, hostname, port, path, query, body } = request
  const url = new URL(`${protocol}//${hostname}:${port ?? ''}${path}`)
  url.search = buildQueryString(query)
  // The HTTP client sets these two itself
  const { host: _host, 'content-length': _length, ...headers } = request.headers
  const response = await send(url.href, {
    method: request.method as 'GET' | 'POST',
    headers,
    ...(body instanceof Uint8Array && { body: new Uint8Array(body) }),
  })
  return { response: new HttpResponse({ ...response, statusCode: response.status }) }
}

// The library would wait for a `credential_process` for ever, and quote its command line, which may have a secret
externalDataInterceptor.interceptToken('exec', runProgram)

function runProgram(
  command: string,
  _: unknown,
  done: (error: Error | null, result?: { stdout: string }) => void,
): void {
  // `sudo promhive notify` takes the service's rights only for a while, and a shell would get those of root back
  if (process.getuid?.() !== process.geteuid?.())
    return done(new Error("credential_process cannot be run on behalf of another user: test from the server's pages"))

  const child = exec(command, { timeout: programTimeoutMs, killSignal: 'SIGKILL' }, (error, stdout, stderr) => {
    if (error === null) return done(null, { stdout })
    const outcome = error.killed === true ? 'did not end in time' : `failed with ${error.signal ?? error.code}`
    done(new Error(`credential_process ${outcome}: ${stderr.trim().slice(0, 500)}`))
  })
  child.stdin?.end()
}

function toSession({ accessKeyId, secretAccessKey, sessionToken = '', expiration }: Identity): AwsSession {
  const credentials = { accessKey: accessKeyId, secretKey: secretAccessKey, sessionToken }
  return { credentials, untilMs: expiration?.getTime() ?? Infinity }
}
