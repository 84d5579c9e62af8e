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
const account = '/var/run/secrets/kubernetes.io/serviceaccount'

/** The files and variables that contain a service account or name a kubeconfig. */
type Surroundings = Readonly<{ disk: Disk; environment: Readonly<Record<string, string | undefined>> }>

/** Throws CONFIG_INVALID if no API server or credentials are found. */
export function kubernetesAccess(
  options: Pick<KubernetesDiscovery, 'apiServer' | 'kubeconfigFile' | 'http' | 'namespaces'>,
  ports: Surroundings,
): Access {
  const found =
    options.apiServer !== ''
      ? { server: options.apiServer, http: options.http, login: null, ownNamespace: '' }
      : options.kubeconfigFile !== ''
        ? fromKubeconfig(options.kubeconfigFile, ports.disk)
        : fromPod(options.namespaces.ownNamespace, ports)
  return { ...found, server: found.server.replace(/\/+$/, '') }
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
  const ownNamespace = wantsNamespace ? decodeText(disk.read(`${account}/namespace`)).trim() : ''
  if (wantsNamespace && ownNamespace === '')
    throw new PromhiveError('CONFIG_INVALID', 'could not read own namespace name (empty file)')
  return {
    server: `https://${printAddress({ host, port })}`,
    http: {
      ...defaultHttpClientOptions,
      authorization: { type: 'Bearer', credentials: '', credentialsFile: `${account}/token` },
      tls: { ...defaultTlsOptions, caFile: `${account}/ca.crt` },
    },
    login: null,
    ownNamespace,
  }
}

/** A YAML value without positions. All scalars are text, so booleans are compared with 'true'. */
type Plain = string | null | readonly Plain[] | { readonly [key: string]: Plain }

/** Reads the cluster and user of the current context. */
function fromKubeconfig(path: string, disk: Disk): Access {
  const wrong = (why: string): PromhiveError =>
    new PromhiveError('CONFIG_INVALID', `cannot use kubeconfig ${path}: ${why}`, { path })
  const { root, problems } = parseYaml(decodeText(disk.read(path)), path)
  if (problems[0] !== undefined) throw wrong(`line ${problems[0].line}: ${problems[0].message}`)
  const config = new Fields(plain(root))
  /** Finds the entry called `name` in a top-level list, such as `clusters`, and returns its map `field`. */
  const named = (list: string, field: string, name: string): Fields => {
    const found = config.list(list).find((one) => one.text('name') === name)
    if (found === undefined) throw wrong(`${field} "${name}" does not exist`)
    return found.map(field)
  }
  const current = config.text('current-context')
  if (current === '') throw wrong('it has no current-context')
  const context = named('contexts', 'context', current)
  const cluster = named('clusters', 'cluster', context.text('cluster'))
  const user = context.text('user') === '' ? new Fields(null) : named('users', 'user', context.text('user'))
  const server = cluster.text('server')
  if (server === '') throw wrong(`cluster "${context.text('cluster')}" has no server`)

  const file = (fields: Fields, key: string): string => {
    const name = fields.text(key)
    return name === '' ? '' : beside(path, name)
  }
  /** The key with the suffix `-data` contains the file's content and takes precedence over the path. */
  const either = (fields: Fields, key: string): [text: string, path: string] => {
    const data = fields.text(`${key}-data`)
    return data === '' ? ['', file(fields, key)] : [Buffer.from(data, 'base64').toString(), '']
  }
  const [ca, caFile] = either(cluster, 'certificate-authority')
  const [cert, certFile] = either(user, 'client-certificate')
  const [key, keyFile] = either(user, 'client-key')
  const tokenFile = file(user, 'tokenFile')
  const token = tokenFile === '' ? user.text('token') : ''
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
    ...(token + tokenFile !== ''
      ? { authorization: { type: 'Bearer', credentials: token, credentialsFile: tokenFile } }
      : user.text('username') !== '' && {
          basicAuth: {
            username: user.text('username'),
            usernameFile: '',
            password: user.text('password'),
            passwordFile: '',
          },
        }),
    // like kubectl
    ...(proxyUrl !== '' ? { proxyUrl } : { proxyFromEnvironment: true }),
  }
  // a token or a certificate in the kubeconfig takes precedence, as in client-go
  const isLoggedIn = http.authorization !== undefined || http.basicAuth !== undefined || cert + certFile !== ''
  return { server, http, login: isLoggedIn ? null : loginOf(user, cluster, path, disk, wrong), ownNamespace: '' }
}

/** How the user gets expiring credentials, from `exec` or `auth-provider`; null if the user has neither. */
function loginOf(
  user: Fields,
  cluster: Fields,
  path: string,
  disk: Disk,
  wrong: (why: string) => PromhiveError,
): Login | null {
  if (user.has('exec')) return execLogin(user.map('exec'), cluster, path, disk, wrong)
  if (!user.has('auth-provider')) return null
  const provider = user.map('auth-provider')
  const name = provider.text('name')
  const plugin = { gcp: 'gke-gcloud-auth-plugin', azure: 'kubelogin' }[name]
  if (plugin !== undefined)
    throw wrong(`auth-provider ${name} was removed from Kubernetes' clients: use ${plugin} by exec`)
  if (name !== 'oidc') throw wrong(`no auth-provider is called "${name}"`)
  const config = provider.map('config')
  const data = config.text('idp-certificate-authority-data')
  return {
    kind: 'oidc',
    issuer: config.text('idp-issuer-url'),
    clientId: config.text('client-id'),
    clientSecret: config.text('client-secret'),
    idToken: config.text('id-token'),
    refreshToken: config.text('refresh-token'),
    tls: {
      ...defaultTlsOptions,
      ca: Buffer.from(data, 'base64').toString(),
      caFile: data === '' ? config.text('idp-certificate-authority') : '',
    },
  }
}

function execLogin(
  exec: Fields,
  cluster: Fields,
  path: string,
  disk: Disk,
  wrong: (why: string) => PromhiveError,
): Login {
  const apiVersion = exec.text('apiVersion')
  if (!/^client\.authentication\.k8s\.io\/v1(beta1)?$/.test(apiVersion)) {
    throw wrong(`exec.apiVersion is "${apiVersion}", not client.authentication.k8s.io/v1 or v1beta1`)
  }
  if (exec.text('interactiveMode') === 'Always')
    throw wrong('exec.interactiveMode is Always, and nobody is here to answer')
  const command = exec.text('command')
  if (command === '') throw wrong('exec has no command')
  const authority = cluster.text('certificate-authority')
  const extension = cluster.list('extensions').find((one) => one.text('name') === 'client.authentication.k8s.io/exec')
  return {
    kind: 'exec',
    // a name without a slash is searched in PATH, a relative path starts from the kubeconfig's directory
    command: !command.includes('/') || command.startsWith('/') ? command : beside(path, command),
    args: exec.texts('args'),
    environment: Object.fromEntries(exec.list('env').map((one) => [one.text('name'), one.text('value')])),
    apiVersion,
    installHint: exec.text('installHint'),
    cluster:
      exec.text('provideClusterInfo') !== 'true'
        ? null
        : {
            server: cluster.text('server'),
            ...(cluster.has('tls-server-name') && { 'tls-server-name': cluster.text('tls-server-name') }),
            ...(cluster.text('insecure-skip-tls-verify') === 'true' && { 'insecure-skip-tls-verify': true }),
            'certificate-authority-data':
              authority === ''
                ? cluster.text('certificate-authority-data')
                : Buffer.from(disk.read(beside(path, authority))).toString('base64'),
            ...(cluster.has('proxy-url') && { 'proxy-url': cluster.text('proxy-url') }),
            ...(extension !== undefined && { config: extension.value('extension') }),
          },
  }
}

/** Resolves paths in a kubeconfig, which are relative to its directory. */
function beside(kubeconfig: string, path: string): string {
  return path.startsWith('/') ? path : `${kubeconfig.slice(0, kubeconfig.lastIndexOf('/') + 1)}${path}`
}

/** A map of a kubeconfig. Missing fields, and fields of a wrong type, are empty. */
class Fields {
  readonly #fields: { readonly [key: string]: Plain }
  constructor(value: Plain | undefined) {
    this.#fields =
      typeof value === 'object' && value !== null && !Array.isArray(value)
        ? (value as { readonly [key: string]: Plain })
        : {}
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
    return Array.isArray(value) ? value.filter((one: Plain) => typeof one === 'string') : []
  }
  map(key: string): Fields {
    return new Fields(this.#fields[key])
  }
  list(key: string): Fields[] {
    const value = this.#fields[key]
    return Array.isArray(value) ? value.map((one: Plain) => new Fields(one)) : []
  }
}

function plain(node: YamlNode): Plain {
  if (isNull(node)) return null
  if (node.kind === 'scalar') return node.text
  if (node.kind === 'list') return node.items.map(plain)
  return Object.fromEntries(node.pairs.map(({ key, value }) => [key.text, plain(value)]))
}
