// Shares the `sent` and `failed` decisions between the nodes of a hive, so that every node can explain a notification,
// even if the node that sent it is gone. Each node makes all other kinds of decisions itself.
// A decision records why the alerts of a group were or were not notified.
import { encodeDelimited, splitDelimited } from '../../../../protocols/alertmanager/delimited.ts'
import type { AlertStore } from '../alerts/alert-store.ts'
import type { GossipedState } from '../state-options.ts'
import { decodeDecisions, encodeDecisions } from './decisions-file.ts'
import type { Decision, Decisions } from './decisions.ts'

/** The number of results per group in a full exchange of state, for nodes that have missed the broadcasts. */
const resultsPerGroupMax = 4

const isResult = ({ kind }: Decision): boolean => kind === 'sent' || kind === 'failed'
const latestResults = (history: readonly Decision[]): Decision[] => history.filter(isResult).slice(-resultsPerGroupMax)
const encodeGroups = (groups: ReturnType<Decisions['groups']>): Uint8Array =>
  encodeDelimited(encodeDecisions({ groups: () => groups }))

/**
 * Returns the state for the cluster, which sets its `broadcast`. Also subscribes to the new decisions of this node.
 * @param store lets decoded decisions share the labels of stored alerts. Otherwise every notification of a large group
 * would hold its own copy of them.
 */
export function sharedDecisions(decisions: Decisions, store: Pick<AlertStore, 'identityOf'>): GossipedState {
  const state: GossipedState = {
    key: 'dec',
    broadcast: () => {},
    encode: () => encodeGroups(Array.from(decisions.groups(), ([group, history]) => [group, latestResults(history)])),
    merge(data) {
      splitDelimited(data, ({ message }) => {
        const groups = decodeDecisions(message, (labels) => store.identityOf(labels))
        for (const [group, results] of groups) for (const result of results) decisions.merge(group, result)
      })
    },
  }
  decisions.onNote = (group, decision) => {
    // Only the first of repeated failures is broadcast. Their count follows with the next full exchange of state.
    const isFirstFailure = decision.kind === 'failed' && decision.times === 1
    if (decision.kind === 'sent' || isFirstFailure) state.broadcast(encodeGroups(new Map([[group, [decision]]])))
  }
  return state
}
