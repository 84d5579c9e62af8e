/** A state that peers replicate, such as the silences, the records of rules or the incidents. */
export interface SharedState {
  /** Names the state in messages between peers. */
  readonly key: string
  /**
   * Leaves the state out of the periodic exchange of all states in Alertmanager's gossip protocol, where Prometheus'
   * Alertmanager would warn of a key that it does not know.
   */
  readonly isTransient?: boolean
  /** The state calls this to send a change to the other peers. The local peer sets it. */
  broadcast: (data: Uint8Array) => void
  /**
   * The entries, each after its length (`encodeDelimited`). Changes have the same form: a link drops other bytes.
   * @param sinceMs entries that have not changed since then may be left out.
   */
  encode(sinceMs?: number): Uint8Array
  /** Merges entries from another peer. @param passOn whether new entries are to be broadcast in turn. */
  merge(data: Uint8Array, passOn: boolean): void
  /**
   * Forgets all entries, also on the disk, so that a drained node cannot bring back entries that the hive has deleted
   * since. `HivePeer` calls it when this node has been drained, and again before the node exchanges states as a member.
   * The call may come from the constructor of `HivePeer`.
   */
  discard?(): void
}
