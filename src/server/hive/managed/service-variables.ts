// Finds the environment variables on which a service depends, for `promhive join`. They may come from a drop-in of its
// unit or from systemd's defaults, which are not among the files that `join` copies.
import type { ServiceFile, ServiceVariables } from '../../../../protocols/bus/member-messages.ts'

export const isProxyVariable = (name: string): boolean => /^(https?|no)_proxy$/i.test(name)

/** The variables that the server itself reads: for logins to clouds and discovery, certificates, and the time zone. */
const serverPrefixes = /^(AWS|AZURE|CONSUL|GCE|GOOGLE|LINODE|OCI|OS|OTEL|SSL_CERT|STACKIT)_/
const serverNames = ['NODE_EXTRA_CA_CERTS', 'NODE_USE_ENV_PROXY', 'TZ']
const isReadByServer = (name: string): boolean => serverPrefixes.test(name) || serverNames.includes(name)

/** Matches `${env:NAME}`, which a file may use anywhere, and `$NAME` or `${NAME}`, which external labels may use. */
const variableReference = /\$\{?(?:env:)?([A-Za-z_]\w*)/g

/**
 * Gives the proxy variables with their values, and only the names of the others. `files` are the service's
 * configuration.
 */
export function serviceVariablesOf(
  environment: Readonly<Record<string, string | undefined>>,
  files: readonly ServiceFile[],
): ServiceVariables {
  const yamlFiles = files.filter(({ path }) => /\.ya?ml$/.test(path))
  const referenced = new Set(yamlFiles.flatMap(referencedNames))

  const proxy: Record<string, string> = {}
  const otherNames: string[] = []
  for (const [name, value = ''] of Object.entries(environment)) {
    if (value === '') continue
    if (isProxyVariable(name)) proxy[name] = value
    else if (isReadByServer(name) || referenced.has(name)) otherNames.push(name)
  }
  return { proxy, otherNames }
}

function referencedNames({ base64 }: ServiceFile): string[] {
  const text = Buffer.from(base64, 'base64').toString()
  const withoutComments = text.replace(/^[ \t]*#.*/gm, '')
  return Array.from(withoutComments.matchAll(variableReference), ([, name]) => name!)
}
