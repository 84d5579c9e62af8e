// Reads the file of --cluster.tls-config, for connections between peers. Certificates are read again for each
// connection.
import type { GossipOptions } from '../../../cluster/gossip/options.ts'
import { clientAuthOf, clientProblem, secureContext } from '../../web/api/edge/web-security.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { decodeText } from '../../core/base/text-file.ts'
import { parseClusterTls } from '../../config/alertmanager/cluster-tls.ts'
import { printProblem } from '../../core/schema/problem.ts'
import type { TlsServing } from '../../core/ports/sockets.ts'
import { webFiles } from '../../config/node/web-files.ts'

/** @throws PromhiveError CONFIG_INVALID with the problems of the file */
export function readClusterTls(path: string): NonNullable<GossipOptions['tls']> {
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
