// What a receiver of remote write or OTLP knows about the client of a request.

/** Names the process of a Promhive agent. Agents that share an address, a login or a proxy still differ in it. */
export const agentIdHeader = 'x-promhive-agent'

/** Something that carries the samples of only one agent: the id of its process, or a connection or request. */
export type Channel = string | object

export type WriteClient = Readonly<{
  /** Stands for the client's login, tenant, address and product, which several agents may share. */
  sourceId: string
  channel: Channel
  /** '' if it has not logged in. */
  login: string
  address: string
  /** The first word of its `User-Agent`, without the version. */
  product: string
}>
