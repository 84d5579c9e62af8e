// Restricts the I/O of receivers that users have saved, as opposed to those of the configuration file: they can read no
// files and no environment, and connect only to allowed destinations. The destination is checked for each request,
// because templates and redirects determine it only then.
import { PromhiveError } from '../../../core/base/errors.ts'
import { printAddress } from '../../../core/model/net/address.ts'
import type { ReceiverDependencies } from './dependencies.ts'
import type { Destinations } from './destinations.ts'

type Ports = Pick<ReceiverDependencies, 'http' | 'mail' | 'files' | 'clouds' | 'environment'>

export function confinedPorts({ http, mail }: Ports, destinations: Destinations): Ports {
  // `refusal` is the reason to refuse a destination, or null if it is allowed
  const throwIfRefused = (refusal: string | null): void => {
    if (refusal !== null) throw new PromhiveError('FORBIDDEN', refusal)
  }
  return {
    http: {
      client(options, name) {
        const checkUrl = ({ href }: URL): void => throwIfRefused(destinations.refusalOf(href))
        // Proxy variables are part of the server's environment, so even clients that use them by default must not
        return http.client({ ...options, proxyFromEnvironment: false, checkUrl }, name)
      },
    },
    mail: {
      async send(message, server, signal) {
        throwIfRefused(destinations.mailRefusalOf(printAddress(server)))
        return mail.send(message, server, signal)
      },
    },
    files: {
      exists: () => false,
      read() {
        throw new PromhiveError('FORBIDDEN', 'a saved configuration cannot read files')
      },
    },
    clouds: {
      aws: () => Promise.reject(new PromhiveError('FORBIDDEN', "a saved configuration cannot use the server's login")),
    },
    // An allowed destination may lead to the metadata service, which has the credentials of the server's machine
    environment: { AWS_EC2_METADATA_DISABLED: 'true' },
  }
}
