// The options of a gossip peer.
import type { TlsOptions } from '../../src/core/model/http-options.ts'
import type { TlsServing } from '../../src/core/ports/sockets.ts'

/** The values of Alertmanager's `--cluster.*` flags, whose docs explain them. Addresses are `host:port`. */
export type GossipOptions = Readonly<{
  listenAddress: string
  /** If this is '', the peer advertises the address that it listens on, or else a private one of this machine. */
  advertiseAddress: string
  /** Names are resolved again for every attempt. */
  peers: readonly string[]
  /** '' for a new random name at every start. */
  peerName: string
  /** Messages of peers with another label are ignored. */
  label: string
  peersResolveTimeoutMs: number
  gossipIntervalMs: number
  pushPullIntervalMs: number
  tcpTimeoutMs: number
  probeTimeoutMs: number
  probeIntervalMs: number
  settleTimeoutMs: number
  /** With 0, lost members are not tried again, but configured peers still are. */
  reconnectIntervalMs: number
  /** For how long to try to reconnect to a lost peer; 0 for no limit. */
  reconnectTimeoutMs: number
  /** The largest state that this peer accepts, and sends in one exchange. It is no flag: see `stateBytesMaxFor`. */
  stateBytesMax: number
  /** Advertises a public address if there is no private one. */
  allowPublicAdvertiseAddress: boolean
  /** The contents of `--cluster.tls-config`; null for plain TCP and UDP. `server` is called for every connection. */
  tls: Readonly<{ server: () => TlsServing; client: TlsOptions }> | null
}>
