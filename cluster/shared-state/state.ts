/** A state that peers replicate, such as the silences, the records of rules or the incidents. */
export interface SharedState {
  readonly key: string
  /** Left out of the full state, in which Prometheus' Alertmanager would warn of a key that it does not know. */
  readonly isTransient?: boolean
  /** Set by the peer. */
  broadcast: (data: Uint8Array) => void
  /** @param sinceMs entries that have not changed since then may be left out. */
  encode(sinceMs?: number): Uint8Array
  merge(data: Uint8Array, passOn: boolean): void
  /**
   * Forgets all entries, also on the disk. For states whose deletions a hive remembers only for its members: `HivePeer`
   * calls it when this node has been drained, and again before it exchanges states as a member. That may be during its
   * construction.
   */
  discard?(): void
}
