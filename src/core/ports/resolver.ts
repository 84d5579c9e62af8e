/**
 * DNS lookups. Adapter: node/resolver.ts; tests use a table.
 * Throws PromhiveError DISCOVERY with the name if the servers do not answer, or answer with an error.
 */
export interface Resolver {
  /**
   * The records of a name; [] if it does not exist or has no such records. Search domains are used like in the system's
   * resolver.
   */
  resolve<T extends RecordType>(name: string, type: T): Promise<readonly RecordOf[T][]>
}
export type RecordType = keyof RecordOf
/** Names of targets end with a dot, as in DNS messages. */
export type RecordOf = {
  A: Readonly<{ address: string }>
  AAAA: Readonly<{ address: string }>
  SRV: Readonly<{ target: string; port: number }>
  MX: Readonly<{ target: string }>
  NS: Readonly<{ target: string }>
}
