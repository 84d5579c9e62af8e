// Address of the API server and credentials: from the section itself, a kubeconfig file, or the service account of this
// pod. Token files are read again for every request, so that renewed tokens are used.
import { PromhiveError } from '../../../core/base/errors.ts'
import { decodeText } from '../../../core/base/text-file.ts'
import {
  defaultHttpClientOptions,
  defaultTlsOptions,
  type HttpClientOptions,
} from '../../../core/model/http-options.ts'
import { printAddress } from '../../../core/model/net/address.ts'
import { isNull } from '../../../core/yaml/scalar.ts'
import { parseYaml, type YamlNode } from '../../../core/yaml/tree.ts'
import type { Disk } from '../../../core/ports/disk.ts'
import type { Login } from './login.ts'
import type { KubernetesDiscovery } from './section.ts'

export type Access = Readonly<{
  /** Without a trailing slash. */
  server: string
  http: HttpClientOptions
  /** Gets credentials that change, for example from a program; null if `http` contains all credentials. */
  login: Login | null
  /** The namespace of this pod; '' unless the pod's service account is used and `own_namespace` is set. */
  ownNamespace: string
}>

/** The directory in which Kubernetes mounts a pod's service account. */
const serviceAccountDirectory = '/var/run/secrets/kubernetes.io/serviceaccount'

/** The files and variables that contain a service account or name a kubeconfig. */
type Surroundings = Readonly<{ disk: Disk; environment: Readonly<Record<string, string | undefined>> }>

type AccessOptions = Pick<KubernetesDiscovery, 'apiServer' | 'kubeconfigFile' | 'http' | 'namespaces'>

/** Throws CONFIG_INVALID if no API server or credentials are found. */
export function kubernetesAccess(options: AccessOptions, ports: Surroundings): Access {
  const access = findAccess(options, ports)
  return { ...access, server: access.server.replace(/\/+$/, '') }
}

function findAccess({ apiServer, kubeconfigFile, http, namespaces }: AccessOptions, ports: Surroundings): Access {
  if (apiServer !== '') return { server: apiServer, http, login: null, ownNamespace: '' }
  if (kubeconfigFile !== '') return fromKubeconfig(kubeconfigFile, ports.disk)
  return fromPod(namespaces.ownNamespace, ports)
}

function fromPod(wantsNamespace: boolean, { disk, environment }: Surroundings): Access {
  const host = environment['KUBERNETES_SERVICE_HOST'] ?? ''
  const port = environment['KUBERNETES_SERVICE_PORT'] ?? ''
  if (host === '' || port === '') {
    throw new PromhiveError(
      'CONFIG_INVALID',
      'unable to load in-cluster configuration, KUBERNETES_SERVICE_HOST and KUBERNETES_SERVICE_PORT must be defined: outside a cluster name an API server or a kubeconfig file',
    )
  }
  const ownNamespace = wantsNamespace ? decodeText(disk.read(`${serviceAccountDirectory}/namespace`)).trim() : ''
  if (wantsNamespace && ownNamespace === '')
    throw new PromhiveError('CONFIG_INVALID', 'could not read own namespace name (empty file)')
  return {
    server: `https://${printAddress({ host, port })}`,
    http: {
      ...defaultHttpClientOptions,
      authorization: { type: 'Bearer', credentials: '', credentialsFile: `${serviceAccountDirectory}/token` },
      tls: { ...defaultTlsOptions, caFile: `${serviceAccountDirectory}/ca.crt` },
    },
    login: null,
    ownNamespace,
  }
}

/** A YAML value without positions. All scalars are text, so booleans are compared with 'true'. */
type Plain = string | null | readonly Plain[] | { readonly [key: string]: Plain }

/** Reads the cluster and user of the current context. */
function fromKubeconfig(path: string, disk: Disk): Access {
  const invalid = (reason: string): PromhiveError =>
    new PromhiveError('CONFIG_INVALID', `cannot use kubeconfig ${path}: ${reason}`, { path })
  const { root, problems } = parseYaml(decodeText(disk.read(path)), path)
  const [problem] = problems
  if (problem !== undefined) throw invalid(`line ${problem.line}: ${problem.message}`)

  const config = new Fields(toPlain(root))
  /** For the kind `cluster`, finds the entry with this name in the list `clusters`, and returns its map `cluster`. */
  const findEntry = (kind: 'context' | 'cluster' | 'user', name: string): Fields => {
    const entry = config.list(`${kind}s`).find((item) => item.text('name') === name)
    if (entry === undefined) throw invalid(`${kind} "${name}" does not exist`)
    return entry.map(kind)
  }
  const contextName = config.text('current-context')
  if (contextName === '') throw invalid('it has no current-context')
  const context = findEntry('context', contextName)
  const cluster = findEntry('cluster', context.text('cluster'))
  const user = context.text('user') === '' ? new Fields({}) : findEntry('user', context.text('user'))
  const server = cluster.text('server')
  if (server === '') throw invalid(`cluster "${context.text('cluster')}" has no server`)

  const filePath = (fields: Fields, key: string): string => {
    const name = fields.text(key)
    return name === '' ? '' : resolvePath(path, name)
  }
  /** The key with the suffix `-data` contains the file's content and takes precedence over the path. */
  const contentOrFile = (fields: Fields, key: string): Readonly<{ content: string; file: string }> => {
    const data = fields.text(`${key}-data`)
    if (data === '') return { content: '', file: filePath(fields, key) }
    return { content: Buffer.from(data, 'base64').toString(), file: '' }
  }
  const { content: ca, file: caFile } = contentOrFile(cluster, 'certificate-authority')
  const { content: cert, file: certFile } = contentOrFile(user, 'client-certificate')
  const { content: key, file: keyFile } = contentOrFile(user, 'client-key')

  const proxyUrl = cluster.text('proxy-url')
  const http: HttpClientOptions = {
    ...defaultHttpClientOptions,
    tls: {
      ...defaultTlsOptions,
      ca,
      caFile,
      cert,
      certFile,
      key,
      keyFile,
      serverName: cluster.text('tls-server-name'),
      insecureSkipVerify: cluster.text('insecure-skip-tls-verify') === 'true',
    },
    ...userCredentials(user, filePath(user, 'tokenFile')),
    // Like kubectl, falls back to the proxy that the environment names
    ...(proxyUrl !== '' ? { proxyUrl } : { proxyFromEnvironment: true }),
  }

  // A token, a password or a certificate in the kubeconfig takes precedence over a login, as in client-go
  const hasCertificate = cert !== '' || certFile !== ''
  const hasStaticCredentials = http.authorization !== undefined || http.basicAuth !== undefined || hasCertificate
  const login = hasStaticCredentials ? null : readLogin(user, cluster, path, disk, invalid)
  return { server, http, login, ownNamespace: '' }
}

/** The user's token file, or else the token, or else name and password. */
function userCredentials(user: Fields, tokenFile: string): Pick<HttpClientOptions, 'authorization' | 'basicAuth'> {
  const token = tokenFile === '' ? user.text('token') : ''
  if (token !== '' || tokenFile !== '')
    return { authorization: { type: 'Bearer', credentials: token, credentialsFile: tokenFile } }

  const username = user.text('username')
  if (username === '') return {}
  return { basicAuth: { username, usernameFile: '', password: user.text('password'), passwordFile: '' } }
}

/** How the user gets expiring credentials, from `exec` or `auth-provider`; null if the user has neither. */
function readLogin(
  user: Fields,
  cluster: Fields,
  path: string,
  disk: Disk,
  invalid: (why: string) => PromhiveError,
): Login | null {
  if (user.has('exec')) return readExecLogin(user.map('exec'), cluster, path, disk, invalid)
  if (!user.has('auth-provider')) return null

  const provider = user.map('auth-provider')
  const name = provider.text('name')
  const plugin = { gcp: 'gke-gcloud-auth-plugin', azure: 'kubelogin' }[name]
  if (plugin !== undefined)
    throw invalid(`auth-provider ${name} was removed from Kubernetes' clients: use ${plugin} by exec`)
  if (name !== 'oidc') throw invalid(`no auth-provider is called "${name}"`)

  const config = provider.map('config')
  const caData = config.text('idp-certificate-authority-data')
  return {
    kind: 'oidc',
    issuer: config.text('idp-issuer-url'),
    clientId: config.text('client-id'),
    clientSecret: config.text('client-secret'),
    idToken: config.text('id-token'),
    refreshToken: config.text('refresh-token'),
    tls: {
      ...defaultTlsOptions,
      ca: Buffer.from(caData, 'base64').toString(),
      caFile: caData === '' ? config.text('idp-certificate-authority') : '',
    },
  }
}

function readExecLogin(
  exec: Fields,
  cluster: Fields,
  path: string,
  disk: Disk,
  invalid: (why: string) => PromhiveError,
): Login {
  const apiVersion = exec.text('apiVersion')
  if (!/^client\.authentication\.k8s\.io\/v1(beta1)?$/.test(apiVersion)) {
    throw invalid(`exec.apiVersion is "${apiVersion}", not client.authentication.k8s.io/v1 or v1beta1`)
  }
  if (exec.text('interactiveMode') === 'Always')
    throw invalid('exec.interactiveMode is Always, and nobody is here to answer')
  const command = exec.text('command')
  if (command === '') throw invalid('exec has no command')

  return {
    kind: 'exec',
    // A name without a slash is searched in PATH
    command: command.includes('/') ? resolvePath(path, command) : command,
    args: exec.texts('args'),
    environment: Object.fromEntries(exec.list('env').map((item) => [item.text('name'), item.text('value')])),
    apiVersion,
    installHint: exec.text('installHint'),
    cluster: exec.text('provideClusterInfo') === 'true' ? describeCluster(cluster, path, disk) : null,
  }
}

/** What the program of an `exec` section is told about the cluster. */
function describeCluster(cluster: Fields, kubeconfigPath: string, disk: Disk): Record<string, unknown> {
  const caFile = cluster.text('certificate-authority')
  const caData =
    caFile === ''
      ? cluster.text('certificate-authority-data')
      : Buffer.from(disk.read(resolvePath(kubeconfigPath, caFile))).toString('base64')
  const extension = cluster.list('extensions').find((item) => item.text('name') === 'client.authentication.k8s.io/exec')
  return {
    server: cluster.text('server'),
    ...(cluster.has('tls-server-name') && { 'tls-server-name': cluster.text('tls-server-name') }),
    ...(cluster.text('insecure-skip-tls-verify') === 'true' && { 'insecure-skip-tls-verify': true }),
    'certificate-authority-data': caData,
    ...(cluster.has('proxy-url') && { 'proxy-url': cluster.text('proxy-url') }),
    ...(extension !== undefined && { config: extension.value('extension') }),
  }
}

/** Resolves paths in a kubeconfig, which are relative to its directory. */
function resolvePath(kubeconfig: string, path: string): string {
  return path.startsWith('/') ? path : `${kubeconfig.slice(0, kubeconfig.lastIndexOf('/') + 1)}${path}`
}

/** A map of a kubeconfig. Missing fields, and fields of a wrong type, are empty. */
class Fields {
  readonly #fields: { readonly [key: string]: Plain }
  constructor(value: Plain | undefined) {
    const isMap = typeof value === 'object' && value !== null && !Array.isArray(value)
    this.#fields = isMap ? (value as { readonly [key: string]: Plain }) : {}
  }
  has(key: string): boolean {
    return (this.#fields[key] ?? null) !== null
  }
  text(key: string): string {
    const value = this.#fields[key]
    return typeof value === 'string' ? value : ''
  }
  value(key: string): Plain {
    return this.#fields[key] ?? null
  }
  texts(key: string): string[] {
    const value = this.#fields[key]
    return Array.isArray(value) ? value.filter((item: Plain) => typeof item === 'string') : []
  }
  map(key: string): Fields {
    return new Fields(this.#fields[key])
  }
  list(key: string): Fields[] {
    const value = this.#fields[key]
    return Array.isArray(value) ? value.map((item: Plain) => new Fields(item)) : []
  }
}

function toPlain(node: YamlNode): Plain {
  if (isNull(node)) return null
  if (node.kind === 'scalar') return node.text
  if (node.kind === 'list') return node.items.map(toPlain)
  return Object.fromEntries(node.pairs.map(({ key, value }) => [key.text, toPlain(value)]))
}
