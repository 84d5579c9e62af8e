// `promhive cluster verify`: makes all nodes check their files and repair their replicas, and waits for them.
import type { Verification } from '../../../protocols/http/verification-responses.ts'
import type { ApiClient } from './api-client.ts'
import { sleep } from './tool-io.ts'

const verificationPath = '/api/promhive/verification'
const pollMs = 500

/** With `acceptsLosses`, the nodes give up the samples that they cannot repair. */
export async function verify(client: ApiClient, { acceptsLosses = false } = {}): Promise<Verification> {
  const parameters = acceptsLosses ? Object.entries({ accept_losses: 'true' }) : []
  let response = await client.request('POST', verificationPath, parameters)
  for (;;) {
    const nodes = response.data as Verification
    if (!nodes.some(({ isRunning }) => isRunning)) return nodes

    await sleep(pollMs)
    response = await client.request('GET', verificationPath)
  }
}

export function printVerification(nodes: Verification): string[] {
  const lines = nodes.flatMap(({ node, error, found, accepted, losses }) => {
    // `found` counts the time ranges in which the node lacked samples. `accepted` describes those that it has given up,
    // and `losses` those that remain. `node` is '' for the node at --url
    const repaired = found - accepted.length - losses.length
    const texts = [
      ...(error === '' ? [] : [`not verified: ${error}`]),
      ...(repaired > 0 ? [`repaired ${repaired} ${repaired === 1 ? 'range' : 'ranges'}`] : []),
      ...accepted.map((text) => `accepted that ${text}`),
      ...losses,
    ]
    return (texts.length === 0 ? ['intact'] : texts).map((text) => `${node || 'this node'}: ${text}`)
  })
  if (nodes.every(({ losses }) => losses.length === 0)) return lines

  const advice =
    nodes.length > 1
      ? 'Start the nodes that are down, or restore the blocks from a backup.'
      : 'Restore the blocks from a backup.'
  return [...lines, `${advice} To do without these samples, use --accept-losses.`]
}
