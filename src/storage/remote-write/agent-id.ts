// Lets a Promhive server tell this agent from others at the same address, so that it notices when one of them dies.
import { agentIdHeader } from '../../../protocols/remote/write-client.ts'
import type { Http } from '../../core/ports/http.ts'

/**
 * The same port, whose requests of remote write name the agent. Those for credentials do not.
 * @param id is new for each process. A stored one would be the same on all machines that are cloned from one image.
 */
export function withAgentId(http: Http, id: string): Http {
  return {
    client(options, name) {
      const client = http.client(options, name)
      return {
        request(request) {
          const isWrite = request.headers?.['x-prometheus-remote-write-version'] !== undefined
          const headers = { ...request.headers, ...(isWrite && { [agentIdHeader]: id }) }
          return client.request({ ...request, headers })
        },
        close: () => client.close(),
      }
    },
  }
}
