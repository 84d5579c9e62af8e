// Finds the environment variables on which a service depends, for `promhive join`. They may come from a drop-in of its
// unit or from systemd's defaults, which are not among the files that `join` copies.
import type { ServiceFile, ServiceVariables } from '../../../../protocols/bus/member-messages.ts'

export const isProxyVariable = (name: string): boolean => /^(https?|no)_proxy$/i.test(name)

/** The variables that the server itself reads: for logins to clouds and discovery, certificates, and the time zone. */
const isReadByServer = (name: string): boolean =>
  /^(AWS|AZURE|CONSUL|GCE|GOOGLE|LINODE|OCI|OS|OTEL|SSL_CERT|STACKIT)_|^(NODE_EXTRA_CA_CERTS|NODE_USE_ENV_PROXY|TZ)$/.test(
    name,
  )

/** `${env:NAME}` anywhere, and `$NAME` or `${NAME}` in external labels. */
const references = /\$\{?(?:env:)?([A-Za-z_]\w*)/g

/**
 * Gives the proxy variables with their values, and only the names of the others. `files` are the service's
 * configuration.
 */
export function serviceVariablesOf(
  environment: Readonly<Record<string, string | undefined>>,
  files: readonly ServiceFile[],
): ServiceVariables {
  const referenced = new Set(files.filter(({ path }) => /\.ya?ml$/.test(path)).flatMap(referencedNames))
  const variables = Object.entries(environment).flatMap(([name, value = '']) =>
    value === '' ? [] : [[name, value] as const],
  )

  return {
    proxy: Object.fromEntries(variables.filter(([name]) => isProxyVariable(name))),
    otherNames: variables
      .map(([name]) => name)
      .filter((name) => !isProxyVariable(name) && (isReadByServer(name) || referenced.has(name))),
  }
}

function referencedNames({ base64 }: ServiceFile): string[] {
  const withoutComments = String(Buffer.from(base64, 'base64')).replace(/^[ \t]*#.*/gm, '')
  return Array.from(withoutComments.matchAll(references), ([, name]) => name!)
}
