// The file of --cluster.tls-config: certificates for both sides of connections between peers. Source: alertmanager
// cluster/tls_config.go.
import type { TlsOptions } from '../../core/model/http-options.ts'
import { parseYaml } from '../../core/yaml/tree.ts'
import { tlsConfig, toTlsOptions } from '../../core/schema/http-client.ts'
import type { ConfigProblem } from '../../core/schema/problem.ts'
import { baseDirectoryOf } from '../config-files.ts'
import { field, optional, Reader, struct } from '../../core/schema/schema.ts'
import { checkTls, tlsServerConfig, type WebConfigChecks } from '../web-config.ts'
import { rootPath, wholeSection } from '../places.ts'

const clusterTlsConfig = struct('cluster.TLSTransportConfig', {
  tls_server_config: field(optional(tlsServerConfig)),
  tls_client_config: field(optional(tlsConfig), tlsConfig.defaults()),
})

export type ClusterTls = Readonly<{ server: NonNullable<ReturnType<typeof checkTls>>; client: TlsOptions }>

/** Parses the text of the file. `checks` can read and verify the certificates that it names. */
export function parseClusterTls(
  source: string,
  path: string,
  checks: WebConfigChecks = {},
): Readonly<{ tls: ClusterTls; problems: readonly [] }> | Readonly<{ tls: null; problems: readonly ConfigProblem[] }> {
  const tree = parseYaml(source, path)
  if (tree.problems.length > 0) return { tls: null, problems: tree.problems }

  const reader = new Reader(tree, { file: path, directory: baseDirectoryOf(path) })
  const value = clusterTlsConfig.read(tree.root, reader, rootPath)
  if (value === undefined) return { tls: null, problems: reader.problems }

  const missingKeys = (['tls_server_config', 'tls_client_config'] as const).filter((key) => value[key] === null)
  for (const key of missingKeys)
    reader.problemIn(value, wholeSection, `missing '${key}' entry in the TLS configuration`)

  // `checkTls` reports problems, and converts the section to the server's options; null if the section is empty
  const server =
    value.tls_server_config === null
      ? null
      : checkTls(value.tls_server_config, checks, (where, message) => reader.problemIn(value, where, message))
  const hasOtherProblem = missingKeys.length > 0 || reader.problems.length > 0
  if (server === null && !hasOtherProblem) {
    reader.problemIn(value, 'tls_server_config', 'missing one of cert or cert_file')
  }

  if (reader.problems.length > 0 || server === null || value.tls_client_config === null)
    return { tls: null, problems: reader.problems }
  return { tls: Object.freeze({ server, client: toTlsOptions(value.tls_client_config) }), problems: [] }
}
