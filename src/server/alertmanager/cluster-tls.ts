// TLS for the connections between peers: by the file of --cluster.tls-config, whose certificates are read again for
// each connection, or with certificates that derive from --cluster.secret-file.
import type { GossipOptions } from '../../../cluster/gossip/options.ts'
import { clientAuthOf, clientProblem, secureContext } from '../../web/api/edge/web-security.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { decodeText } from '../../core/base/text-file.ts'
import { parseClusterTls } from '../../config/alertmanager/cluster-tls.ts'
import { printProblem } from '../../core/schema/problem.ts'
import type { TlsServing } from '../../core/ports/sockets.ts'
import { webFiles } from '../../config/node/web-files.ts'

type ClusterTls = NonNullable<GossipOptions['tls']>

/** Null if the connections are plain. Rejects with CONFIG_INVALID if a file cannot be used. */
export async function openClusterTls(configFile: string, secretFile: string): Promise<ClusterTls | null> {
  if (secretFile !== '') return deriveFromSecret(secretFile)
  return configFile === '' ? null : readConfig(configFile)
}

async function deriveFromSecret(path: string): Promise<ClusterTls> {
  const { readSecrets } = await import('../../../cluster/nats/managed/secret.ts')
  const { clientTls, gossipCredentials } = await import('../../../cluster/nats/managed/certificates.ts')
  const credentials = gossipCredentials(readSecrets(path))
  return {
    server: () => ({ ...credentials, requestCert: true, rejectUnauthorized: true, minVersion: 'TLSv1.3' }),
    client: clientTls(credentials),
  }
}

function readConfig(path: string): ClusterTls {
  const text = decodeText(webFiles.read(path))
  const { tls, problems } = parseClusterTls(text, path, { readFile: (file) => webFiles.read(file) })
  if (tls === null)
    throw new PromhiveError('CONFIG_INVALID', `cannot use ${path}:\n${problems.map(printProblem).join('\n')}`)

  return {
    // The settings for one incoming connection. `clientProblem` says why a peer's certificate is refused, if it is
    server: () =>
      ({
        ...secureContext(tls.server, webFiles),
        ...clientAuthOf(tls.server),
        clientProblem: (client) => clientProblem(tls.server, client),
      }) as TlsServing,
    client: tls.client,
  }
}
