// Writes the configuration and certificates of this node's NATS server, before each start of that server. A generation
// is one set of nodes that run NATS for the hive, and has its own directory and storage:
//
//   ‹data›/cluster/nats/‹generation›/   nats.conf, ca.pem, cert.pem, key.pem, jetstream/
import { resolve } from 'node:path'
import { utf8Bytes } from '../../../src/core/base/bytes.ts'
import { isWildcard, printAddress, type Address } from '../../../src/core/model/net/address.ts'
import { makeDurableDirectory, type Disk } from '../../../src/core/ports/disk.ts'
import { clientAddress, routeAddress } from '../../generations/addresses.ts'
import type { ServerPlan } from '../../generations/ports.ts'
import { natsCredentials } from './certificates.ts'

export type ServerHost = Readonly<{
  /** Has the directories of all generations. */
  directory: string
  /** Where this node listens for other nodes. The next two ports are those of NATS, for clients and for routes. */
  listen: Address
  secret: string
  disk: Disk
}>

export const configFile = 'nats.conf'

/**
 * The share of the disk that JetStream may use. NATS' own default depends on the free space at its start, and so would
 * stay tiny after a start on a nearly full disk.
 */
const diskShare = 0.5
/** For a file system that reports no sizes, on which NATS would allow itself nothing. */
const assumedDiskBytes = 2 * 1024 ** 4
const handshakeSeconds = 5

/** Returns the directory in which the server must run. */
export function writeServerFiles(plan: ServerPlan, { directory, listen, secret, disk }: ServerHost): string {
  const serverDirectory = resolve(directory, plan.generationId)
  if (!disk.exists(`${serverDirectory}/${configFile}`)) {
    makeDurableDirectory(disk, serverDirectory)
    disk.makePrivate?.(serverDirectory)
  }

  // `plan.cluster` is null for a single server. Other servers check that the certificate names the host that they dial
  const certifiedHosts = plan.cluster === null ? [] : [plan.cluster.own.host]
  const credentials = natsCredentials(secret, plan.generationId, certifiedHosts)
  for (const [name, text] of Object.entries(credentials)) {
    disk.write(`${serverDirectory}/${name}.pem`, utf8Bytes(text))
    disk.makePrivate?.(`${serverDirectory}/${name}.pem`)
  }

  const diskBytes = disk.space(serverDirectory)?.totalBytes ?? assumedDiskBytes
  const config = natsConfig(plan, listen, Math.floor(diskBytes * diskShare))
  disk.write(`${serverDirectory}/${configFile}`, utf8Bytes(`${JSON.stringify(config, null, 2)}\n`))
  return serverDirectory
}

function natsConfig(
  { generationId, name, cluster }: ServerPlan,
  { host, port }: Address,
  storeBytesMax: number,
): object {
  const listen = { host: isWildcard(host) ? '0.0.0.0' : host, port }
  const tls = { ca_file: 'ca.pem', cert_file: 'cert.pem', key_file: 'key.pem', verify: true, timeout: handshakeSeconds }

  return {
    server_name: name,
    listen: printAddress(clientAddress(listen)),
    logtime: false,
    // Without `handshake_first`, the server would describe itself to clients that lack the secret
    tls: { ...tls, handshake_first: true },
    jetstream: { store_dir: '.', sync_interval: 'always', max_file_store: storeBytesMax },
    ...(cluster !== null && {
      cluster: {
        name: `promhive-${generationId}`,
        listen: printAddress(routeAddress(listen)),
        advertise: printAddress(routeAddress(cluster.own)),
        routes: cluster.others.map((other) => `nats://${printAddress(routeAddress(other))}`),
        no_advertise: true,
        tls,
      },
    }),
  }
}
