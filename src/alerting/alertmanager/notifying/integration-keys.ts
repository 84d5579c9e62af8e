// How an integration and its notifications are named in logs, in a notifier's state, and between peers.
import type { Receiver } from '../notification.ts'
import type { AlertGroup } from '../routing/alert-group.ts'
import type { NotifiedReceiver } from '../shared-state.ts'
import { destinationOf } from './undelivered.ts'

/** `team-a/webhook[0]` */
export function printReceiver({ groupName, integration, index }: NotifiedReceiver): string {
  return `${groupName}/${integration}[${index}]`
}

/** Identifies the notifications of one group to one destination, also after a reload has renumbered it. */
export function stateKey({ key, route }: AlertGroup, receiver: Receiver): string {
  return `${route.receiver}/${destinationOf(receiver)} ${key}`
}

/** Identifies the notifications of one group to one integration, for other peers. */
export function sendKey({ key }: AlertGroup, name: NotifiedReceiver): string {
  return `${printReceiver(name)} ${key}`
}
