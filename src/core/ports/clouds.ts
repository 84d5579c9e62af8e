import type { AwsCredentials } from '../base/aws/sigv4.ts'
import type { HttpRequest, HttpResponse } from './http.ts'

/**
 * Loads the libraries that the makers of clouds publish for logins. They read the real environment and files of the
 * process, and may run programs, so saved receivers must not get them. Adapter: node/clouds/clouds.ts.
 */
export interface Clouds {
  aws(): Promise<AwsLibrary>
  azure(): Promise<AzureLibrary>
  google(): Promise<GoogleLibrary>
}

/** Sends a library's request with the proxy and TLS settings of a section. Any status is a result. */
export type SendLogin = (
  url: string,
  request: Pick<HttpRequest, 'method' | 'headers' | 'body'> & Partial<Pick<HttpRequest, 'isDirect' | 'timeoutMs'>>,
) => Promise<HttpResponse>

export interface AwsLibrary {
  /** The keys of a profile in both files. Empty if there is no such profile. */
  profileKeys(profile: AwsProfile): Promise<ReadonlyMap<string, string>>
  /** Logs in with the profile's SSO, `credential_process` or `credential_source`. The caller assumes its role. */
  logIn(profile: AwsProfile, send: SendLogin): Promise<AwsSession>
}

/** The name of a profile, and the two files that may have it. An absent file has the text ''. */
export type AwsProfile = Readonly<{ name: string; config: AwsFile; credentials: AwsFile }>
export type AwsFile = Readonly<{ path: string; text: string }>
/** Credentials, and the time at which they expire. */
export type AwsSession = Readonly<{ credentials: AwsCredentials; untilMs: number }>

/** A bearer token; '' if the service gave none. */
export type Token = Readonly<{ token: string; validForMs: number }>

/** A `scope` is a resource and `/.default`. */
export interface AzureLibrary {
  applicationToken(application: AzureApplication, scope: string, send: SendLogin): Promise<Token>
  /**
   * Logs in with the managed identity of a virtual machine, an App Service, or a machine of Azure Arc.
   * @param clientId '' for the default identity.
   */
  machineToken(clientId: string, scope: string, send: SendLogin): Promise<Token>
}

/** `authority` is the URL of the service that issues tokens, without a slash at the end. */
export type AzureApplication = Readonly<{ authority: string; tenantId: string; clientId: string; proof: AzureProof }>
/** How an application proves its identity. Certificates and keys are in PEM. */
export type AzureProof =
  | Readonly<{ kind: 'secret'; secret: string }>
  | Readonly<{ kind: 'assertion'; assertion: string }>
  | Readonly<{ kind: 'certificate'; certificates: string; privateKey: string; password: string; sendsChain: boolean }>

export interface GoogleLibrary {
  logIn(key: GoogleKey, scope: string, send: SendLogin): Promise<Token>
}

export const googleKeyTypes = ['service_account', 'authorized_user', 'external_account'] as const
/** The content of a key file. Only the library reads its other fields. */
export type GoogleKey = Readonly<{
  type: (typeof googleKeyTypes)[number]
  token_uri?: string
  credential_source?: object
}>
