// The ports of saved receivers. Destinations are checked for each request, because templates and redirects choose them
// only then.
import { PromhiveError } from '../../../core/base/errors.ts'
import { printAddress } from '../../../core/model/net/address.ts'
import type { ReceiverDependencies } from './dependencies.ts'
import type { Destinations } from './destinations.ts'

type Ports = Pick<ReceiverDependencies, 'http' | 'mail' | 'files' | 'environment'>

export function confinedPorts({ http, mail }: Ports, destinations: Destinations): Ports {
  const demand = (refusal: string | null): void => {
    if (refusal !== null) throw new PromhiveError('FORBIDDEN', refusal)
  }
  return {
    http: {
      client(options, name) {
        const checkUrl = ({ href }: URL): void => demand(destinations.refusalOf(href))
        // The server's proxy is part of its environment, also for the clients that use it by default
        return http.client({ ...options, proxyFromEnvironment: false, checkUrl }, name)
      },
    },
    mail: {
      async send(message, server, signal) {
        demand(destinations.mailRefusalOf(printAddress(server)))
        return mail.send(message, server, signal)
      },
    },
    files: {
      exists: () => false,
      read() {
        throw new PromhiveError('FORBIDDEN', 'a saved configuration cannot read files')
      },
    },
    environment: {},
  }
}
