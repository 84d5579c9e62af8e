// What a receiver of remote write or OTLP knows about the client of a request.

/** Names the process of a Promhive agent. Agents that share an address, a login or a proxy still differ in it. */
export const agentIdHeader = 'x-promhive-agent'

/** Names the connection on which a reverse proxy has received the request. */
export const connectionIdHeader = 'x-promhive-connection'

/** Something that carries the samples of only one agent: its process, a connection or a request. A string is an id. */
export type Channel = string | object

export type WriteClient = Readonly<{
  /** Stands for the client's login, tenant, address and product, which several agents may share. */
  sourceId: string
  channel: Channel
  /** Whether the channel is a process, and so the only one of its agent. */
  isProcess: boolean
  /** '' if it has not logged in. */
  login: string
  address: string
  /** The first word of its `User-Agent`, without the version. */
  product: string
}>
