// Shares the results of notifications between the nodes of a hive, so that each can explain a page, also after its
// sender has gone. All other decisions are made by every node itself.
import { encodeDelimited, splitDelimited } from '../../../../protocols/alertmanager/delimited.ts'
import type { AlertStore } from '../alerts/alert-store.ts'
import type { GossipedState } from '../state-options.ts'
import { decodeDecisions, encodeDecisions } from './decisions-file.ts'
import type { Decision, Decisions } from './decisions.ts'

/** How many results of each group a node gets that has missed them. */
const repeatedMax = 4

const isResult = ({ kind }: Decision): boolean => kind === 'sent' || kind === 'failed'
const encode = (groups: ReturnType<Decisions['groups']>): Uint8Array =>
  encodeDelimited(encodeDecisions({ groups: () => groups }))

/**
 * @param store shares the labels of its alerts, which every notification of a large group would otherwise hold again.
 */
export function sharedDecisions(decisions: Decisions, store: Pick<AlertStore, 'identityOf'>): GossipedState {
  const state: GossipedState = {
    key: 'dec',
    broadcast: () => {},
    encode: () =>
      encode(Array.from(decisions.groups(), ([group, all]) => [group, all.filter(isResult).slice(-repeatedMax)])),
    merge(data) {
      splitDelimited(data, ({ message }) => {
        for (const [group, results] of decodeDecisions(message, (labels) => store.identityOf(labels)))
          for (const result of results) decisions.merge(group, result)
      })
    },
  }
  decisions.onNote = (group, decision) => {
    // The count of failed attempts follows with the next exchange of the whole state
    if (decision.kind === 'sent' || (isResult(decision) && decision.times === 1))
      state.broadcast(encode([[group, [decision]]]))
  }
  return state
}
