// Fetches the state of a hive from one of its nodes.
import type { ClusterStatus } from '../../../../protocols/http/cluster-responses.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import type { ApiClient } from '../api-client.ts'

/** Throws NOT_FOUND for a single server. With `testsReceivers`, the nodes first test which receivers they reach. */
export async function readClusterStatus(client: ApiClient, { testsReceivers = false } = {}): Promise<ClusterStatus> {
  const parameters = testsReceivers ? Object.entries({ test_receivers: 'true' }) : []
  try {
    const { data } = await client.request('GET', '/api/v1/cluster', parameters)
    return data as ClusterStatus
  } catch (thrown) {
    if (!(thrown instanceof PromhiveError) || thrown.detail['httpStatus'] !== 404) throw thrown
    throw new PromhiveError(
      'NOT_FOUND',
      'this server is not a member of a hive: it runs without --cluster.nats or --cluster.secret-file',
      {},
      thrown,
    )
  }
}
